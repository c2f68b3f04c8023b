import type { MigrationConfig } from "../../config/configSchema.ts";
import type { ClusterState } from "../read/clusterState.ts";
import { valueOr } from "../read/observed.ts";

/**
 * Returns true if the server's own Service is reachable from outside the cluster. The chart's Service for the leader would
 * then be a second way in, so the migration does without it if the user has disabled it.
 */
export function isServerExposed(
  { services }: Pick<ClusterState, "services">,
  { release }: Pick<MigrationConfig, "release">,
): boolean {
  return valueOr(services, []).some(({ name, isExposed }) => name === release && isExposed === true);
}
