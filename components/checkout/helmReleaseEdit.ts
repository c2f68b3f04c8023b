import { isDeepStrictEqual } from "node:util";
import { chartConfig } from "../openbao/config/chartConfig.ts";
import { readJoinRoute } from "../openbao/config/joinRoute.ts";
import type { RaftTuning } from "../openbao/config/retryJoin.ts";
import { sourceStorage } from "../openbao/config/serverConfig.ts";
import { deployedOptions } from "../openbao/config/deployedOptions.ts";
import { containsCredential, haRaftConfig, standaloneConfig } from "../openbao/config/targetValues.ts";
import { isVariableName } from "./fluxSubstitute.ts";
import { record } from "../openbao/openBaoStatus.ts";
import { refusal } from "../run/landRefusal.ts";
import { readReleaseDocument, valuesPath, type KnownVariables } from "./releaseDocument.ts";
import { withClusterConfig, type ClusterValues, type ValuesInGit } from "./clusterEdits.ts";
import { yamlEdit, type YamlEdit } from "./yamlEdit.ts";
import { merged } from "../release/values/mergeValues.ts";
import { removeStandaloneConfig } from "./unusedConfig.ts";
import { enablesRaft } from "../chart/modes.ts";
import { pathOf, valueIn, VALUES } from "../chart/values.ts";

/** The Raft settings to write into the HelmRelease in Git. */
export interface HelmReleaseEditOptions extends RaftTuning, ClusterValues, KnownVariables {
  /** Path of the file, for messages. */
  readonly file: string;
  readonly replicas: number;
  /**
   * The live release's server config for Raft. It is written if the file relies on the chart's default
   * config. @default such a file is refused
   */
  readonly runningConfig?: string | object | undefined;
  /** The names of the Helm values for the Services that are written as false. @default none */
  readonly serviceValues?: readonly string[] | undefined;
  /** Whether each node gets its pod's name as its id. @default true */
  readonly setNodeId?: boolean;
  /** The Flux variable that contains the replica count. @default none: the number itself is written */
  readonly replicasVariable?: string;
}

/**
 * Returns the file's content with the Helm values switched to Raft. The rest of the file is preserved byte
 * for byte. If the file already has the Raft config with which the servers run, only the values of stage replicas change.
 * @throws LandRefusal or ServerConfigError, with file and line, if the file's structure is not supported.
 */
export function helmReleaseEdit(source: string, options: HelmReleaseEditOptions): string {
  const document = readReleaseDocument(source, options.file, options);
  const { index, values, location } = document;
  const valuesPrefix = valuesPath(options);
  const edits = raftEdits({ values, edited: document }, options, location);
  const placed = edits.map((edit) => ({ ...edit, path: [...valuesPrefix, ...edit.path] }));
  const edited = yamlEdit(source, options.file, index, placed);
  return keepsValues(values, options)
    ? edited
    : removeStandaloneConfig(edited, options.file, index, valuesPrefix);
}

/**
 * Returns the edits that switch these Helm values to Raft.
 * @param location the file and line that a refusal names
 */
export function raftEdits(git: ValuesInGit, options: HelmReleaseEditOptions, location: string): YamlEdit[] {
  const edits = withClusterConfig(git, options, (values) => editsFor(values, options, location));
  return edits.map(({ path, value }) => ({ path, value }));
}

function editsFor(
  values: Record<string, unknown>,
  options: HelmReleaseEditOptions,
  location: string,
): YamlEdit[] {
  const services = (options.serviceValues ?? []).map((name) => scalarEdit(name, false));
  const isRaftAlready = keepsValues(values, options);
  // A patch selects Raft even if the base does, because an earlier patch may have kept this server on the old storage.
  if (isRaftAlready && options.patch === undefined) return [...replicaEdits(values, options), ...services];
  return [
    scalarEdit(VALUES.standaloneEnabled, false),
    scalarEdit(VALUES.haEnabled, true),
    ...replicaEdits(values, options),
    scalarEdit(VALUES.raftEnabled, true),
    ...(isRaftAlready
      ? []
      : [scalarEdit(VALUES.setNodeId, options.setNodeId ?? true), ...configEdits(values, options, location)]),
    ...services,
  ];
}

function scalarEdit(name: string, value: boolean | number | string): YamlEdit {
  return { path: pathOf(name), value };
}

/**
 * Returns the edit that sets the replica count, to a number or to a Flux variable. The variable is written
 * without quotes, because the chart only accepts a number.
 */
function replicaEdits(values: object, options: HelmReleaseEditOptions): YamlEdit[] {
  const name = options.replicasVariable;
  if (name === undefined) return [scalarEdit(VALUES.replicas, options.replicas)];
  if (!isVariableName(name)) {
    throw refusal(
      `replicasVariable ${JSON.stringify(name)}`,
      "this is not a valid name for a Flux variable, so Flux would not substitute the replica count",
      'Use only letters, digits and _ in "openbao-migration:git.replicasVariable"',
    );
  }
  const present = valueIn(values, VALUES.replicas);
  const refers = typeof present === "string" && new RegExp(`^\\$\\{${name}(:[=-]\\d+)?\\}$`).test(present);
  return refers ? [] : [scalarEdit(VALUES.replicas, `\${${name}:=1}`)];
}

function configEdits(values: object, options: HelmReleaseEditOptions, line: string): YamlEdit[] {
  const present = valueIn(values, VALUES.raftConfig);
  const { runningConfig, keepsStore = false, referred } = options;
  const isInModeHa = keepsStore && enablesRaft(merged(record(referred), record(values)));
  const source = isInModeHa ? haRaftConfig(values) : standaloneConfig(values);
  if (source === undefined && isRaft(present) && !keepsStore) return [];
  if (isInModeHa && isDeepStrictEqual(source, runningConfig)) return [];
  const asRunning = {
    ...options,
    ...readJoinRoute(runningConfig, options.release),
    ...(runningConfig !== undefined && deployedOptions(runningConfig)),
  };
  const value =
    source === undefined ? requireRunningConfig(options, line) : chartConfig(source, values, asRunning);
  return [{ path: pathOf(VALUES.raftConfig), value }];
}

/**
 * Returns the Raft config of the live release, unless it contains a credential. The cutover derived that
 * config from what the chart had rendered, which may have come from a Secret in `spec.valuesFrom`.
 */
function requireRunningConfig({ runningConfig }: HelmReleaseEditOptions, line: string): string | object {
  if (runningConfig === undefined) {
    throw refusal(
      line,
      "the server's config is neither in this file nor in the live release, so there is nothing to write for Raft",
      `Write the server's config into this file as ${VALUES.standaloneConfig}, and commit it`,
    );
  }
  if (!containsCredential(runningConfig)) return runningConfig;
  throw refusal(
    line,
    "the server's config is not in this file, and the running config contains a credential, which must not get into Git",
    'Put the credential into a Secret that is passed to the pods, and refer to it in the server config as "env://NAME" or "file:///PATH"',
  );
}

/** Returns true if the file needs only the values of stage replicas. A single Raft node also needs those for a cluster. */
function keepsValues(own: Record<string, unknown>, options: HelmReleaseEditOptions): boolean {
  const values = merged(record(options.referred), own);
  return options.keepsStore !== true && enablesRaft(values) && isRaft(valueIn(values, VALUES.raftConfig));
}

function isRaft(config: unknown): boolean {
  const given =
    (typeof config === "string" && config.trim() !== "") || (typeof config === "object" && config !== null);
  return given && sourceStorage(config as string | object).type === "raft";
}
