// Chooses the resource requests and limits of this program's containers. A ResourceQuota on CPU or memory rejects
// a container without them, unless a LimitRange supplies defaults. The published Roles cannot read LimitRanges, so
// dry runs find out what is needed.
import type { V1StatefulSet } from "@kubernetes/client-node";
import { dryRun, exceedsQuota } from "../../cluster/dryRun.ts";
import { bytesOf, labelsAt } from "../../cluster/fields.ts";
import { KubeError, type KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { serverContainer } from "../../cluster/serverContainer.ts";
import type { StepInput } from "../../run/stepInput.ts";
import { withImageUser } from "../podSecurity.ts";
import { probeClient, type Resources } from "../probePods.ts";

type Settings = Pick<StepInput, "namespace" | "jobResources">;
type Amounts = Readonly<Record<string, string | undefined>>;

/** The requests are small, because a Job must fit on the server's node, beside the server. */
const REQUESTS = { cpu: "10m", memory: "32Mi" };
export const PROBE_LIMITS = { cpu: "200m", memory: "128Mi" };

/**
 * Returns the settings with `jobResources` completed as far as a quota requires it. The limits are the server's,
 * so the init container that copies the data adds nothing to the quota that the server's pod uses.
 * @param pendingSet may be a promise, so that reading the quotas adds no round trip to an outage
 */
export async function withJobResources<T extends Settings>(
  kube: KubeReader,
  settings: T,
  pendingSet: V1StatefulSet | Promise<V1StatefulSet>,
): Promise<T> {
  if (!(await hasComputeQuota(kube, settings))) return settings;
  const set = await pendingSet;
  const server = serverContainer(set.spec?.template.spec?.containers)?.resources;
  const configured = settings.jobResources;
  const limits = {
    ...(server?.limits && pick("largest", server.limits, configured?.requests)),
    ...configured?.limits,
  };
  const requests = { ...pick("smallest", REQUESTS, server?.requests, limits), ...configured?.requests };
  const candidates = [configured, { ...configured, requests }, { requests, limits }];
  const priorityClass = set.spec?.template.spec?.priorityClassName;
  return { ...settings, jobResources: await firstAdmitted(kube, settings, set, candidates, priorityClass) };
}

/**
 * Returns the resources of the probe pods. `jobResources` is sized for the copy of a whole store, and two probes run
 * on each node. So it is their upper bound, and they get all of it only if the cluster admits nothing smaller.
 */
export async function probeResources(
  kube: KubeReader,
  settings: Settings,
  set: V1StatefulSet,
): Promise<Resources> {
  const configured = settings.jobResources;
  if (configured === undefined && !(await hasComputeQuota(kube, settings))) return undefined;
  const limits = pick("smallest", PROBE_LIMITS, configured?.limits);
  const small = { requests: pick("smallest", REQUESTS, configured?.requests, limits), limits };
  return firstAdmitted(kube, settings, set, configured === undefined ? [undefined, small] : [small]);
}

async function hasComputeQuota(kube: KubeReader, { namespace }: Settings): Promise<boolean> {
  try {
    const quotas = await kube.list(`/api/v1/namespaces/${namespace}/resourcequotas`);
    const names = quotas.flatMap((quota) => Object.keys(labelsAt(quota, "status", "hard")));
    return names.some((name) => /^(?:requests\.|limits\.)?(?:cpu|memory)$/.test(name));
  } catch (error) {
    // The dry runs give the right answer without this permission, too.
    if (error instanceof KubeError && error.status === 403) return true;
    throw error;
  }
}

/**
 * Returns the first candidate with which the API server admits a pod, or else `jobResources`. A full quota does not
 * count against a candidate, so that the user learns how much is missing.
 */
async function firstAdmitted(
  kube: KubeReader,
  { namespace, jobResources }: Settings,
  set: V1StatefulSet,
  candidates: readonly Resources[],
  priorityClassName?: string,
): Promise<Resources> {
  const withUser = await withImageUser(kube, set);
  const answers = await Promise.all(
    candidates.map((resources) => {
      const pod = probeClient(withUser, 0, "any", { targets: [] }, resources);
      const object = { ...pod, spec: { ...pod.spec, priorityClassName } };
      return dryRun(kube, namespace, { object: object as KubeObject });
    }),
  );
  const first = answers.findIndex((one) => ["admitted", "exists"].includes(one.answer) || exceedsQuota(one));
  return first === -1 ? jobResources : candidates[first];
}

/** Returns the smallest or the largest of the given amounts of CPU and memory. It omits what `base` lacks. */
function pick(which: "smallest" | "largest", base: Amounts, ...others: (Amounts | undefined)[]): Amounts {
  const entries = ["cpu", "memory"]
    .filter((name) => name in base)
    .map((name) => {
      const sorted = [base, ...others]
        .flatMap((one) => one?.[name] ?? [])
        .sort((a, b) => (bytesOf(a) ?? 0) - (bytesOf(b) ?? 0));
      return [name, sorted.at(which === "smallest" ? 0 : -1)] as const;
    });
  return Object.fromEntries(entries);
}
