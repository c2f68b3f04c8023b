// The part of the proof of a server's next pod that changes nothing, so that a preview can run it, too.
import type { V1Pod, V1StatefulSet } from "@kubernetes/client-node";
import { dryRun } from "../../cluster/dryRun.ts";
import { nameOf } from "../../cluster/fields.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import { podNeeds, quotaView, shortages, type QuotaView } from "../../cluster/quota.ts";
import { helperContainers } from "../../jobs/trialContainers.ts";
import { kubectl } from "../../config/commands.ts";
import { ifForbidden } from "../../release/ifForbidden.ts";
import { podOfSet, withPriorityOf } from "../nextPod.ts";
import { combine, problem, PROVEN, type Findings } from "./findings.ts";
import { readPlacement, readSurroundings, type Placement } from "./placement.ts";
import { lookUpReferences, referencesOf } from "./references.ts";

/** The pod that will take the place of a running server's pod, and what is known about its start. */
export interface Successor extends Placement {
  /** The pod with the defaults and injections of admission control, as far as a dry run shows them. */
  readonly pod: V1Pod;
  readonly running: V1Pod | undefined;
  /** The server pods that will be gone when the next pod is scheduled. */
  readonly replaced: readonly V1Pod[];
  readonly hasQuota: boolean;
}

/** @param alsoStopped the servers that are stopped at the same time */
export async function examineSuccessor(
  kube: KubeReader,
  namespace: string,
  set: V1StatefulSet,
  ordinal: number,
  running: V1Pod | undefined,
  alsoStopped: readonly string[] = [],
): Promise<Successor> {
  const planned = podOfSet(set, ordinal);
  // Under the name of the running pod, the API server would answer with a conflict, and not with the pod.
  const object = { ...planned, metadata: { ...planned.metadata, name: `${planned.metadata?.name}-next` } };
  const [{ stored }, quotas, { nodes, pods }] = await Promise.all([
    dryRun(kube, namespace, { object }),
    kube.list(`/api/v1/namespaces/${namespace}/resourcequotas`).catch(ifForbidden([])),
    readSurroundings(kube, namespace),
  ]);
  const pod = withPriorityOf(running, {
    ...planned,
    spec: (stored as V1Pod | undefined)?.spec ?? planned.spec,
  });
  // A webhook may refer to an object that it creates for each pod, but not in a dry run.
  const lasting = new Set(
    [planned, running].flatMap((one) => referencesOf(one?.spec)).map(({ name }) => name),
  );
  const references = referencesOf(pod.spec).filter(({ name }) => lasting.has(name));
  const found = await lookUpReferences(kube, namespace, references);
  const replaced = pods.filter((one) => [nameOf(pod), ...alsoStopped].includes(nameOf(one)));
  const around = { nodes, pods: pods.filter((one) => !replaced.includes(one)) };
  const placement = await readPlacement(kube, pod, around, running?.spec?.nodeName, found.volumes);
  const room = judgeQuotas(quotas.map(quotaView), pod, running);
  return {
    ...placement,
    ...combine([found, placement, room]),
    pod,
    running,
    replaced,
    hasQuota: quotas.length > 0,
  };
}

/** Names the containers of which the proof shows only that Kubernetes can create them. */
export function untriedContainers({ pod }: Successor): string[] {
  const { inits, sidecars } = helperContainers(pod.spec);
  const names = [...inits, ...sidecars].map(({ name }) => name);
  if (names.length === 0) return [];
  return [
    `that your init containers and sidecars (${names.join(", ")}) work in the next pod, because the test of that pod does not run them`,
  ];
}

/** A dry run counts both pods against a quota, although they never exist at the same time. */
function judgeQuotas(quotas: readonly QuotaView[], pod: V1Pod, running: V1Pod | undefined): Findings {
  const freed = running === undefined ? {} : podNeeds(running).amounts;
  const afterDeletion = quotas.map((quota) => ({
    ...quota,
    left: Object.fromEntries(
      Object.entries(quota.left).map(([key, left]) => [key, left + (freed[key] ?? 0)]),
    ),
  }));
  // If the quota has refused the dry run, only the running pod shows the defaults of a LimitRange.
  const needs = podNeeds(pod);
  const missing = shortages(afterDeletion, [{ ...needs, amounts: { ...freed, ...needs.amounts } }]);
  if (missing.length === 0) return PROVEN;
  const why = missing.map((shortage) => `quota ${shortage}`).join(", ");
  return problem(why, "Raise that quota. This shows it:", kubectl(["describe", "resourcequota"]));
}
