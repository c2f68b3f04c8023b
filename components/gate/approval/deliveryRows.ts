// The rows of the summary that depend on the tool that applies the Helm chart.
import type { MigrationConfig, Stage } from "../../config/configSchema.ts";
import { deliveryInfo } from "../../release/deliveryInfo.ts";
import type { ClusterState } from "../read/clusterState.ts";
import type { ArgoView } from "../deliveries/argocd/readArgo.ts";
import { valueOr } from "../read/observed.ts";
import { VALUES } from "../../chart/values.ts";
import { getsClusterValues } from "../derived/raftSource.ts";
import { briefingRow } from "./briefingRow.ts";

/** Says what the user has to do during the run if their own tool applies the chart, and what happens to Argo CD. */
export function valuesRows(due: readonly Stage[], state: ClusterState, config: MigrationConfig): string[] {
  if (!deliveryInfo(config).userAppliesValues) return applicationRow(due, state);
  const switchesToRaft = due.includes("cutover") && state.method.copiesEntries;
  const lacksRaft =
    (switchesToRaft && valueOr(state.release, undefined)?.mode !== "raft") ||
    (due.includes("cutover") && getsClusterValues(state));
  const lacksNodes =
    due.includes("replicas") && valueOr(state.statefulSet, undefined)?.replicas !== config.replicas;
  const stages = [...(lacksRaft ? ["in stage cutover"] : []), ...(lacksNodes ? ["in stage replicas"] : [])];
  const syncing = serverApplications(state).flatMap(({ name, automated }) => (automated ? name : []));
  return [
    ...briefingRow(
      "Your part",
      stages.length === 0
        ? undefined
        : `${applyVerb(state)} Helm values ${stages.join(" and ")}, but only when the run asks for them`,
    ),
    ...briefingRow(
      "Argo CD",
      switchesToRaft && syncing.length > 0
        ? `the automatic sync of ${syncing.join(", ")} is switched off before the stop, and on again in stage replicas`
        : undefined,
    ),
  ];
}

function applicationRow(due: readonly Stage[], { application }: ClusterState): string[] {
  if (!due.includes("cutover") || valueOr(application, undefined) === undefined) return [];
  return briefingRow(
    "Argo CD",
    "syncs are blocked until stage land. The Application shows OutOfSync and Syncing, and nobody may terminate that operation",
  );
}

export function rollbackValuesRow(state: ClusterState, config: MigrationConfig): string[] {
  const isOnRaft = valueOr(state.release, undefined)?.mode === "raft";
  if (!deliveryInfo(config).userAppliesValues || !isOnRaft) return [];
  const values =
    config.rollback === "one-node" && !state.method.keepsStore
      ? `${VALUES.replicas}: 1`
      : "your old Helm values";
  return briefingRow("Your part", `${applyVerb(state)} ${values}, but only when the run asks for it`);
}

function serverApplications({ argo }: ClusterState): readonly ArgoView[] {
  return (valueOr(argo, undefined) ?? []).filter(({ appliesServer }) => appliesServer);
}

function applyVerb(state: ClusterState): string {
  return serverApplications(state).length > 0 ? "commit and merge" : "apply";
}
