// The Helm values that select the chart's modes: standalone for file storage, and HA with Raft.
import { helmValues, pathOf, valueIn, VALUES, type HelmValues } from "./values.ts";

export type ChartMode = "standalone" | "raft" | "ha-without-raft" | "dev" | "off";

/** The sentence that goes with the Helm values for Raft wherever they are handed to the user. */
export const ONLY_FOR_MIGRATED_SERVERS =
  "The values for Raft must not reach another server that has not been migrated, because it would start empty.";

/** The sections of the values that configure the two modes. */
export const MODE_SECTIONS: readonly string[] = [VALUES.standalone, VALUES.ha];

/** The values that must all be true for Raft. */
export const RAFT_SWITCHES: readonly string[] = [VALUES.haEnabled, VALUES.raftEnabled];

/** The paths of the values that the migration sets, and that this program therefore owns. */
export const OWNED_VALUES: readonly (readonly string[])[] = [
  VALUES.standaloneEnabled,
  VALUES.haEnabled,
  VALUES.replicas,
  VALUES.raftEnabled,
  VALUES.setNodeId,
  VALUES.raftConfig,
].map(pathOf);

/** The Helm values that correspond to a live server on file storage. */
export const STANDALONE_VALUES: HelmValues = helmValues({ [VALUES.standaloneEnabled]: true });

/** The chart's defaults for the switches that `raftValues` changes. */
export const MODE_DEFAULTS: HelmValues = helmValues({
  [VALUES.standaloneEnabled]: "-",
  [VALUES.haEnabled]: false,
  [VALUES.raftEnabled]: false,
  [VALUES.setNodeId]: false,
});

/**
 * Returns the Helm values that switch the chart to Raft.
 * @param config the server config, which may be a Pulumi output
 * @param replicas left out of the values if it is undefined
 * @param setNodeId whether each node gets its pod's name as its id
 */
export function raftValues(config: unknown, replicas?: number, setNodeId = true): HelmValues {
  return helmValues({
    [VALUES.standaloneEnabled]: false,
    [VALUES.haEnabled]: true,
    ...(replicas !== undefined && { [VALUES.replicas]: replicas }),
    [VALUES.raftEnabled]: true,
    [VALUES.setNodeId]: setNodeId,
    [VALUES.raftConfig]: config,
  });
}

/** Returns the Helm values that set the number of servers on Raft. */
export function replicaValues(replicas: number): HelmValues {
  return helmValues({ [VALUES.replicas]: replicas });
}

export function enablesRaft(values: unknown): boolean {
  return RAFT_SWITCHES.every((name) => valueIn(values, name) === true);
}

/**
 * Returns the server's mode with the chart's own precedence: dev overrides HA, HA overrides standalone, and
 * standalone is enabled by default.
 */
export function modeOf(values: unknown): ChartMode {
  if (valueIn(values, VALUES.devEnabled) === true) return "dev";
  if (valueIn(values, VALUES.haEnabled) === true) return enablesRaft(values) ? "raft" : "ha-without-raft";
  const standalone = valueIn(values, VALUES.standaloneEnabled);
  return standalone === false || standalone === "false" ? "off" : "standalone";
}

/**
 * Returns true if the chart expects the server config for Raft as a map instead of text. The chart decides by the
 * type of the config for HA without Raft. Its default is text, and the value null removes that default.
 */
export function takesConfigAsMap(values: unknown): boolean {
  const config = valueIn(values, VALUES.haConfig);
  return config !== undefined && typeof config !== "string";
}
