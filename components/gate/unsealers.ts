// Says which Services have to keep sealed servers, because an unsealer reaches the servers through them.
import type { ClusterState } from "./read/clusterState";
import { valueOr } from "./read/observed";
import type { UnsealerView } from "./read/workloads/readUnsealers";
import { chartServices } from "./read/workloads/serverNames";

/**
 * Returns the names of the chart's non-headless Services through which an unsealer reaches the server. If the
 * search failed, it returns all of them, so that no unsealer is cut off. A missing permission is not a failure.
 */
export function servicesOfUnsealers(state: Pick<ClusterState, "unsealers" | "statefulSet">): string[] {
  const release = valueOr(state.statefulSet, undefined)?.serviceName.replace(/-internal$/, "");
  if (release === undefined) return [];
  if (!state.unsealers.known || state.unsealers.value.isIncomplete) return chartServices(release);
  const used = state.unsealers.value.found.flatMap((one) => neededServices(one, release));
  return chartServices(release).filter((name) => used.includes(name));
}

/** Returns the chart's Services that one unsealer needs. With an unknown address, it may need any of them. */
export function neededServices({ unseals, isRunOfCronJob, target }: UnsealerView, release: string): string[] {
  if (!unseals || isRunOfCronJob) return [];
  return chartServices(release).filter(
    (name) => target.kind === "unknown" || (target.kind === "services" && target.services.includes(name)),
  );
}
