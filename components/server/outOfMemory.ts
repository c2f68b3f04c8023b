import type { V1ContainerStatus } from "@kubernetes/client-node";
import { serverContainer } from "../cluster/serverContainer.ts";
import type { StepContext } from "../run/step.ts";
import { withRemedy } from "../config/remedy.ts";
import { findPod } from "./serverPods.ts";
import { VALUES } from "../chart/values.ts";

/** The message that a step logs before it reruns a Job that ran out of memory. */
export const AGAIN_ON_DISK =
  "the Job had too little memory for its temporary files. Running it again with those files on the node's disk";

/**
 * Runs `read` against a server, and explains the failure if the reading made the server run out of memory.
 * OpenBao caches the last 131,072 entries that were read (physical/cache.go in 2.4.0), so a memory limit that
 * is enough for normal clients may be too low for reading every entry.
 * @throws Error about the memory limit, in place of the error from `read`, if the server was OOMKilled in the
 * meantime
 */
export async function explainingOutOfMemory<T>(
  ctx: StepContext,
  pod: string,
  read: () => Promise<T>,
): Promise<T> {
  const before = await readServerContainer(ctx, pod);
  try {
    return await read();
  } catch (error) {
    // If the pod cannot be read either, fall back to its earlier state, so that the original error is thrown.
    const { status, limit } = await readServerContainer(ctx, pod).catch(() => before);
    const restarted = (status?.restartCount ?? 0) > (before.status?.restartCount ?? 0);
    if (!restarted || status?.lastState?.terminated?.reason !== "OOMKilled") throw error;
    const why = `${pod}: its server ran out of memory (OOMKilled, limit ${limit ?? "not set"}) while this program was reading its content. OpenBao caches the entries that are read`;
    throw withRemedy(
      new Error(why, { cause: error }),
      `Raise ${VALUES.memoryLimit} in the Helm values, and unseal the server if it is sealed.`,
    );
  }
}

async function readServerContainer(
  ctx: StepContext,
  name: string,
): Promise<{ readonly status?: V1ContainerStatus | undefined; readonly limit?: string | undefined }> {
  const pod = await findPod(ctx, name);
  const container = serverContainer(pod?.spec?.containers);
  return {
    status: pod?.status?.containerStatuses?.find((one) => one.name === container?.name),
    limit: container?.resources?.limits?.["memory"],
  };
}
