// Checks with a dry run that the server pod can be recreated, before the server is stopped. A running pod
// does not prove that, because an admission policy may have been added since it started.
import type { V1Pod, V1StatefulSet, V1Volume } from "@kubernetes/client-node";
import { dryRun, exceedsQuota, type DryRun } from "../cluster/dryRun.ts";
import type { KubeReader } from "../cluster/kubeClient.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import { Refused, type StepContext } from "../run/step.ts";
import { refuseStrayPods } from "./serverPods.ts";

export const NEXT_POD_REMEDY =
  "If the API server misses an object, such as a ServiceAccount or a PriorityClass, create it again. Otherwise change the Helm values so that the pod meets the admission rule that the API server names, and apply the values. Or exempt the server from that rule. Do not delete the running pod before the preview passes.";

/** Builds the pod that the StatefulSet controller would create for `ordinal`. */
export function podOfSet(set: V1StatefulSet, ordinal: number): V1Pod & KubeObject {
  const { template, serviceName, volumeClaimTemplates = [] } = set.spec ?? {};
  const { name: owner = "", namespace, uid } = set.metadata ?? {};
  const name = `${owner}-${ordinal}`;
  const claims = volumeClaimTemplates.map((one) => one.metadata?.name ?? "");
  const volumes: V1Volume[] = [
    ...claims.map((claim) => ({ name: claim, persistentVolumeClaim: { claimName: `${claim}-${name}` } })),
    ...(template?.spec?.volumes ?? []).filter((volume) => !claims.includes(volume.name)),
  ];
  const { labels, annotations } = template?.metadata ?? {};
  const revision = set.status?.updateRevision;
  const identity = {
    ...(revision !== undefined && { "controller-revision-hash": revision }),
    "statefulset.kubernetes.io/pod-name": name,
    "apps.kubernetes.io/pod-index": `${ordinal}`,
  };
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      name,
      ...(namespace !== undefined && { namespace }),
      labels: { ...labels, ...identity },
      ...(annotations && { annotations }),
      ...(uid !== undefined && {
        ownerReferences: [{ apiVersion: "apps/v1", kind: "StatefulSet", name: owner, uid, controller: true }],
      }),
    },
    spec: {
      ...template?.spec,
      containers: template?.spec?.containers ?? [],
      hostname: name,
      ...(serviceName !== undefined && { subdomain: serviceName }),
      volumes,
    },
  };
}

/** Admission control turns a PriorityClass into a number. Without a dry run, a running pod of that class shows it. */
export function withPriorityOf(running: V1Pod | undefined, pod: V1Pod): V1Pod {
  const { priority, preemptionPolicy, priorityClassName } = running?.spec ?? {};
  if (pod.spec === undefined || pod.spec.priorityClassName !== priorityClassName) return pod;
  return { ...pod, spec: { priority, preemptionPolicy, ...pod.spec } };
}

/**
 * Checks with a dry run whether openbao-0 could be recreated. An exceeded ResourceQuota is treated as
 * success: in the dry run the quota counts both the running pod and the new one, although they never exist at
 * the same time. The API server checks quotas last, so all other admission rules have passed then. This
 * rejection can only be recognised by its text.
 */
export async function nextPodDryRun(
  kube: KubeReader,
  namespace: string,
  set: V1StatefulSet,
): Promise<DryRun> {
  const answer = await dryRun(kube, namespace, { object: podOfSet(set, 0) });
  return exceedsQuota(answer) ? { what: answer.what, answer: "admitted", words: "" } : answer;
}

/**
 * Checks, just before the server is stopped, that its pod can be recreated. The preflight gate made the same
 * check, but minutes or days earlier, and on a pod template that it could only predict.
 * @throws Refused if the API server rejects the pod, unless the user has waived this check (F59)
 */
export async function refuseUnlessAdmitted(
  ctx: StepContext<"nextPodWaived">,
  set: V1StatefulSet,
): Promise<void> {
  if (ctx.input.nextPodWaived === true) return;
  const [{ answer, what, words }] = await Promise.all([
    nextPodDryRun(ctx.kube, ctx.input.namespace, set),
    refuseStrayPods(ctx),
  ]);
  // If an admission webhook is down, the API server would reject the real pod, too. A webhook that only lacks
  // support for dry runs gives another error, and is no reason to refuse.
  const isWebhookDown = words.includes("failed calling webhook");
  if (answer !== "refused" && !isWebhookDown) return;
  throw new Refused(
    `the server was not stopped, because it could not be started again. The API server refuses ${what}: ${words}`,
    "F59",
    isWebhookDown ? "Repair that webhook, and do not restart the server until then." : NEXT_POD_REMEDY,
  );
}
