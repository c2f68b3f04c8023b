// Answers the gate's questions about a server that was one Raft node before the migration.
import { isRollbackStep } from "../../cluster/stepIds.ts";
import { activeService, standbyService } from "../../chart/objects.ts";
import { reaches, type MigrationConfig } from "../../config/configSchema.ts";
import { isFixedId, isGeneratedId } from "../../openbao/config/raftStorage.ts";
import { peerOf } from "../../openbao/openBaoStatus.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { areValuesAhead } from "../../run/raftSource.ts";
import { isOutdated } from "../diagnosis/replacePod.ts";
import type { ClusterState } from "../read/clusterState.ts";
import { valueOr } from "../read/observed.ts";
import { pod0, recordsIn } from "./progress.ts";

type Progress = Pick<ClusterState, "method" | "journal" | "statefulSet">;

/** Returns true if the server is one Raft node, and the cutover will still give it the values for a cluster. */
export function getsClusterValues({ method, journal, statefulSet }: Progress): boolean {
  const isAlone = (valueOr(statefulSet, undefined)?.replicas ?? 1) <= 1;
  return isAlone && areValuesAhead(method, recordsIn(journal));
}

/**
 * Returns true if no migration of this server is under way or complete. Users may delete the journal after stage land,
 * so a single node without one counts as migrated if the stack's config has reached that stage.
 */
export function awaitsMigration({ journal, statefulSet }: Progress, { stage }: MigrationConfig): boolean {
  const isAlone = (valueOr(statefulSet, undefined)?.replicas ?? 1) <= 1;
  const records = recordsIn(journal);
  const wasRolledBack = records.where(({ step }) => isRollbackStep(step)).count > 0;
  return isAlone && !records.hasAnyStep && (wasRolledBack || !reaches(stage, "land"));
}

/**
 * Returns true if the release is in standalone mode. If the Helm values cannot be
 * read, the mode is inferred from the two Services that the chart only creates in HA mode.
 */
export function isStandalone({ release, services }: ClusterState, config: MigrationConfig): boolean {
  if (deliveryOf(config).readsValues) return valueOr(release, undefined)?.mode === "standalone";
  const haServices = [activeService(config.release), standbyService(config.release)];
  return services.known && !services.value.some(({ name }) => haServices.includes(name));
}

/** Returns the node's id if the cutover has to save it on the volume with a Job (steps/cutover/prepareNode.ts). */
export function idToSave(state: ClusterState, release: string): string | undefined {
  if (!getsClusterValues(state) || valueOr(state.statefulSet, undefined)?.setsNodeId === true)
    return undefined;
  const named = valueOr(state.serverConfig, undefined)?.nodeId;
  if (named !== undefined) return isFixedId(named, release) ? named : undefined;
  const [pod, peers] = [pod0(state), valueOr(state.token, undefined)?.peers];
  const running = peers && peerOf(valueOr(peers, []), `${release}-0`)?.nodeId;
  if (pod === undefined || running === undefined || isGeneratedId(running)) return undefined;
  // The node may have started with a config that named it.
  const changedAt = valueOr(state.nextPod, undefined)?.configChangedAt ?? 0;
  return isOutdated(state, pod) || pod.createdAt < changedAt ? running : undefined;
}

/** Returns why the cutover restarts the node, or undefined if it keeps running (steps/cutover/prepareNode.ts). */
export function whyNodeRestarts(state: ClusterState): string | undefined {
  if (!getsClusterValues(state)) return undefined;
  if (valueOr(state.statefulSet, undefined)?.restartsWithConfig === true)
    return "its update strategy replaces the pod whenever the server config changes";
  const address = valueOr(state.serverConfig, undefined)?.closedClusterAddress;
  return address && `the other nodes could not reach its cluster_address ${address}`;
}
