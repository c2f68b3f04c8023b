// Waits for the Lease of a run that has died on another machine, so that nobody has to repeat a command for it.
import { timeOf } from "../cluster/fields.ts";
import { KubeError, type KubeReader } from "../cluster/kubeClient.ts";
import { leasePath } from "../cluster/lease.ts";
import { until } from "../run/until.ts";
import type { ClusterState } from "./read/clusterState.ts";
import { valueOr } from "./read/observed.ts";
import { isHeld, leaseView } from "./read/cluster/readLease.ts";

/** No release of this program holds the Lease for longer without renewing it. */
const MAX_WAIT_SECONDS = 60;
const POLL_MS = 500;

/**
 * If another run holds the Lease, waits until that run renews it or it expires.
 * @returns true if it has expired. The state is then out of date.
 */
export async function outlastLease(
  kube: KubeReader,
  namespace: string,
  state: Pick<ClusterState, "lease" | "serverTime" | "takenAt">,
): Promise<boolean> {
  const held = valueOr(state.lease, undefined);
  const readAt = timeOf(valueOr(state.serverTime, undefined)) ?? Date.parse(state.takenAt);
  if (held === undefined || !isHeld(held, readAt) || isHeld(held, readAt + MAX_WAIT_SECONDS * 1000))
    return false;
  const started = performance.now();
  const poll = async (): Promise<{ value: boolean } | { seen: string }> => {
    const lease = await kube.find(leasePath(namespace));
    if (lease === undefined) return { value: true };
    if (leaseView(lease, () => false).renewTime !== held.renewTime) return { value: false };
    // The API server's timestamps have whole seconds, so the next check may see a time that is a second behind.
    const now = readAt + performance.now() - started - 1000;
    return isHeld(held, now) ? { seen: `held by ${held.holder}` } : { value: true };
  };
  return until("the Lease to expire", MAX_WAIT_SECONDS, poll, POLL_MS).catch((error: unknown) => {
    // The check no-other-run then reports the Lease as it was read.
    if (error instanceof KubeError) return false;
    throw error;
  });
}
