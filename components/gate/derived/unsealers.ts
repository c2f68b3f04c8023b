// Says which Services have to keep sealed servers, because an unsealer reaches the servers through them.
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { ClusterState } from "../read/clusterState.ts";
import type { UnsealerView } from "../read/workloads/readUnsealers.ts";
import { waiverOf } from "../waivers.ts";
import { chartServices } from "../../chart/objects.ts";

export type UnsealerFacts = Pick<ClusterState, "unsealers" | "servers" | "takenAt">;

/** Returns true if the servers use auto-unseal, so that they need no unsealer. */
export function unsealsItself({ servers }: UnsealerFacts): boolean {
  const seals = Object.values(servers).flatMap((one) => (one.known ? [one.value.seal] : []));
  return (
    seals.length > 0 && seals.every(({ type, recoverySeal }) => recoverySeal === true || type !== "shamir")
  );
}

/**
 * Returns the names of the chart's non-headless Services through which an unsealer reaches the server. If the
 * search failed, it returns all of them, so that no unsealer is cut off. A missing permission is not a failure.
 * With a waiver of check unsealers, the user states that no unsealer needs a Service.
 */
export function servicesOfUnsealers(state: UnsealerFacts, { release, waivers }: MigrationConfig): string[] {
  const waiver = waiverOf({ id: "unsealers", waivable: true }, waivers, state.takenAt);
  if (waiver !== undefined || unsealsItself(state)) return [];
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
