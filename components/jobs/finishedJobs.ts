// Removes a Job whose script has reported its result to this process. An ordinary deletion takes one or two seconds,
// because the kubelet and the Job controller each look at the pod only once a second. Nothing depends on that wait if
// the pod's only container has done its work.
import { nameOf } from "../cluster/fields.ts";
import { removeIfExists, type KubeClient } from "../cluster/kubeClient.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import { podsPath } from "../cluster/paths.ts";
import type { StepContext } from "../run/step.ts";
import { podSelector } from "./start/podStart.ts";

const GONE_SECONDS = 120;

/** The finished Jobs by their names. All contexts of one process share the set `startedJobs`, which is the key. */
const finishedJobs = new WeakMap<StepContext["startedJobs"], Map<string, KubeObject>>();

/** Records that the script of a Job without a sidecar has reported its result. */
export function recordFinished({ startedJobs }: StepContext, job: KubeObject): void {
  finishedJobs.getOrInsert(startedJobs, new Map()).set(nameOf(job), job);
}

/**
 * Deletes the Job of this name and its pod without a grace period, if `recordFinished` was called for it.
 * @returns false if the caller has to remove the Job in the ordinary way
 */
export async function removeIfFinished(ctx: StepContext, kube: KubeClient, name: string): Promise<boolean> {
  const { namespace } = ctx.input;
  const job = finishedJobs.get(ctx.startedJobs)?.get(name);
  if (job === undefined) return false;
  finishedJobs.get(ctx.startedJobs)?.delete(name);
  const pods = podsPath(namespace);
  const path = `/apis/batch/v1/namespaces/${namespace}/jobs/${name}`;
  // If this process dies between the two deletions, Kubernetes' garbage collector removes the pod.
  await removeIfExists(kube, path, { propagationPolicy: "Background" });
  for (const pod of await kube.list(pods, podSelector(job))) {
    await removeIfExists(kube, `${pods}/${nameOf(pod)}`, { gracePeriodSeconds: 0 });
    const wait = { what: `the pod of the finished Job ${name} to be gone`, timeoutSeconds: GONE_SECONDS };
    await kube.waitFor(pods, nameOf(pod), (seen) => seen === undefined, wait);
  }
  return true;
}
