// Watches the init container that copies the data to Raft. Nothing here changes the cluster, so the copy and the
// server's start do not depend on it.
import { COPY_CONTAINER, copyStateOf, copyStatusOf } from "../../cluster/copyContainer.ts";
import { KubeError } from "../../cluster/kubeClient.ts";
import { podsPath } from "../../cluster/paths.ts";
import { parseFacts, ranOutOfMemory, showProgress, type JobResult } from "../../jobs/jobResult.ts";
import { logProgress, type StepContext } from "../../run/step.ts";
import { adviseOnTimeout } from "../../run/until.ts";
import { withServerLog } from "../../server/crashLog.ts";
import { lostNodeRemedy, type ServerPod } from "../../server/serverPods.ts";

/** How long the StatefulSet may take to create the pod. Its controller may be subject to stricter admission rules than the user. */
const CREATE_SECONDS = 30;

/** A pod that is evicted this often during the copy will hardly ever finish it. */
const MOST_PODS = 3;

type Pod = ServerPod | undefined;

/**
 * Waits until the copy has succeeded or failed. It follows the copy through a restart of the container or the pod.
 * @returns undefined if no copy will run, because the pod is not created, or lacks the container or its scripts
 * @throws KubeError with reason Timeout
 */
export async function watchCopy(ctx: StepContext): Promise<JobResult | undefined> {
  for (let attempt = 1; attempt <= MOST_PODS; attempt++) {
    const result = await watchOnePod(ctx);
    if (result !== "pod deleted") return result;
  }
  return undefined;
}

async function watchOnePod(ctx: StepContext): Promise<JobResult | "pod deleted" | undefined> {
  const { namespace, release, podTimeoutSeconds, copyTimeoutSeconds } = ctx.input;
  const name = `${release}-0`;
  let pod: Pod;
  let isRead = false;
  const waitFor = async (
    what: string,
    timeoutSeconds: number,
    done: (seen: Pod) => boolean,
  ): Promise<void> => {
    if (!isRead || !done(pod))
      pod = await ctx.kube.waitFor<ServerPod>(podsPath(namespace), name, done, { what, timeoutSeconds });
    isRead = true;
  };

  await waitFor(
    `the old ${name} to be gone`,
    podTimeoutSeconds,
    (seen) => seen === undefined || isLive(seen),
  ).catch(adviseOnTimeout(lostNodeRemedy([name])));
  try {
    await waitFor(`pod ${name} to be created`, Math.min(CREATE_SECONDS, podTimeoutSeconds), isLive);
  } catch (error) {
    if (error instanceof KubeError && error.reason === "Timeout") return undefined;
    throw error;
  }
  await withServerLog(ctx, name, () =>
    waitFor(`the copy in ${name} to start`, podTimeoutSeconds, hasStarted),
  );
  const ended = new AbortController();
  if (!hasEnded(pod)) void followProgress(ctx, name, ended.signal);
  try {
    await withServerLog(ctx, name, () => waitFor(`the copy in ${name} to end`, copyTimeoutSeconds, hasEnded));
  } finally {
    ended.abort();
  }
  return isLive(pod) ? resultOf(pod) : "pod deleted";
}

function isLive(pod: Pod): boolean {
  return pod !== undefined && pod.metadata?.deletionTimestamp === undefined && pod.status?.phase !== "Failed";
}

function hasStarted(pod: Pod): boolean {
  return !isLive(pod) || copyStateOf(pod) !== "running" || copyStatusOf(pod)?.state?.running !== undefined;
}

/** A first attempt that was interrupted or lacked memory does not count, because the second one works on the disk. */
function hasEnded(pod: Pod): boolean {
  if (!isLive(pod)) return true;
  if (copyStateOf(pod) === "running") return false;
  const result = resultOf(pod);
  if (result === undefined || result.exitCode === 0 || copyStatusOf(pod)?.restartCount !== 0) return true;
  return "problem" in result.facts && !ranOutOfMemory(result);
}

function resultOf(pod: Pod): JobResult | undefined {
  const { state, lastState } = copyStatusOf(pod) ?? {};
  const ended = state?.terminated ?? lastState?.terminated;
  if (ended === undefined || copyStateOf(pod) === undefined) return undefined;
  const { exitCode, finishedAt, message } = ended;
  return { exitCode, facts: { ...(exitCode === 0 && { finishedAt }), ...parseFacts(message) } };
}

/** Shows the progress for as long as the log can be read. The result does not depend on the log. */
async function followProgress(ctx: StepContext, pod: string, signal: AbortSignal): Promise<void> {
  const show = showProgress((line) => logProgress(ctx, line));
  const onLine = (line: string): boolean => {
    show(line);
    return true;
  };
  const log = `${podsPath(ctx.input.namespace)}/${pod}/log`;
  const limits = { timeoutSeconds: ctx.input.copyTimeoutSeconds, signal };
  await ctx.kube
    .lines(log, { container: COPY_CONTAINER, follow: "true" }, onLine, limits)
    .catch(() => undefined);
}
