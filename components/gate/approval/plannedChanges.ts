// Shows how a run will change the Helm values and the server config.
import { isDeepStrictEqual } from "node:util";
import { structuredPatch } from "diff";
import { at } from "../../cluster/fields.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import { clean } from "../../text/text.ts";
import { reaches, type MigrationConfig } from "../../config/configSchema.ts";
import { cacheSetting } from "../../openbao/config/cacheSetting.ts";
import { configBlocks, type ServerConfig } from "../../openbao/config/configBlocks.ts";
import { withoutInitialize } from "../../openbao/config/raftConfig.ts";
import { standbyReadsSetting } from "../../openbao/config/standbyReads.ts";
import { containsCredential, haRaftConfig } from "../../openbao/config/targetValues.ts";
import { effectiveValues, wantsRaft } from "../../release/release.ts";
import { deliveryInfo } from "../../release/deliveryInfo.ts";
import { readRelease } from "../../release/releaseReader.ts";
import { raftLayer, readSetNodeId } from "../../release/values/raftLayer.ts";
import { raftTarget, sourceConfig } from "../../release/values/raftTarget.ts";
import type { ClusterState } from "../read/clusterState.ts";
import { addedServiceValues } from "../../release/values/serviceValues.ts";
import { plannedServiceValues } from "../derived/servicePlan.ts";
import { getsClusterValues, isStandalone } from "../derived/raftSource.ts";
import { storeFactsIn } from "./raftDifferences.ts";
import { OWNED_VALUES } from "../../chart/modes.ts";
import { VALUES } from "../../chart/values.ts";
import { dueStages } from "./dueStages.ts";
import { migrationIn } from "../derived/progress.ts";

const STANDBY_READS_REASON = "    Without disable_standby_reads, clients of a standby can get old data.";
const INITIALIZE_REMOVED = [
  "  - every initialize block",
  "    They have done their work. Each new node would start a cluster of its own.",
];
const NODE_ID_REASON = "    A config that all servers share cannot name one. The node keeps its id.";
const CACHE_REASON = "    disable_cache keeps transit from losing keys, at several times the CPU.";
const BOTH_REASONS = "    The disable_ lines prevent old reads and lost transit keys, but cost CPU.";

/**
 * Returns the lines that show how the remaining stages of this run will change the Helm values and the server
 * config.
 */
export async function readChanges(
  kube: KubeReader,
  state: ClusterState,
  config: MigrationConfig,
): Promise<string[]> {
  const due = config.rollback ? [] : dueStages(state, config);
  const services = serviceChanges(state, config);
  if (!due.includes("cutover") && !due.includes("replicas") && services.length === 0) return [];
  const release = await readRelease(kube, config);
  const store = storeFactsIn(state);
  const { keepsStore } = state.method;
  const isFlipped = (keepsStore ? !getsClusterValues(state) : wantsRaft(release)) || !due.includes("cutover");
  const layer = raftLayer("", undefined, await readSetNodeId(kube, config, state.method));
  // Values that are reconstructed from a Raft config always select HA mode.
  const present =
    keepsStore && isStandalone(state, config) && wantsRaft(release) ? {} : effectiveValues(release);
  // Unless the delivery reads the user's values, those of the release are only reconstructed from the live objects.
  const { readsValues, userAppliesValues } = deliveryInfo(config);
  const values = OWNED_VALUES.filter((path) => path.join(".") !== VALUES.raftConfig).flatMap((path) => {
    const isCount = path.join(".") === VALUES.replicas;
    const first = isFlipped ? undefined : (at(layer, ...path) ?? (isCount ? 1 : undefined));
    const [from, to] = [at(present, ...path), isCount && due.includes("replicas") ? config.replicas : first];
    // The chart's default for setNodeId is false, so writing false is a change only if the user had set it to true.
    const isDefault = to === false && path.join(".") === VALUES.setNodeId && !(readsValues && from === true);
    if (to === undefined || to === from || isDefault) return [];
    // A user who applied the final count in stage cutover would start empty nodes.
    const isStaged = userAppliesValues && first !== undefined && first !== to;
    const before = isStaged ? `${JSON.stringify(first)} in stage cutover, then ` : "";
    const old = readsValues ? `${clean(JSON.stringify(from) ?? "not set")} -> ` : "";
    return `  ${path.join(".")}: ${old}${before}${JSON.stringify(to)}`;
  });
  const isOwnConfig = keepsStore && !isStandalone(state, config);
  const replaces = !isOwnConfig && (!readsValues || haRaftConfig(present) !== undefined);
  values.push(...services);
  const lines = values.length === 0 ? [] : ["Changes to the Helm values:", ...values];
  if (isFlipped) return lines;
  const [before, after] = await Promise.all([
    sourceConfig(kube, config, release, store),
    raftTarget(kube, config, release, store),
  ]);
  if (isDeepStrictEqual(before, after) && !replaces) return lines;
  const initializes = configBlocks(before, "initialize").length > 0;
  const reasons = [
    ...(standbyReadsSetting(before) === standbyReadsSetting(after) ? [] : [STANDBY_READS_REASON]),
    ...(cacheSetting(before) === cacheSetting(after) ? [] : [CACHE_REASON]),
  ];
  // An initialize block can have any secret, under any name.
  const diff = configDiff(initializes ? withoutInitialize(before) : before, after);
  return [
    ...lines,
    replaces
      ? `Changes to the server config, which replaces any ${VALUES.raftConfig}:`
      : `Changes to the server config (${VALUES.raftConfig}):`,
    ...diff,
    ...(diff.some((line) => /^ {2}- +"?node_id\b/.test(line)) ? [NODE_ID_REASON] : []),
    ...(reasons.length > 1 ? [BOTH_REASONS] : reasons),
    ...(initializes ? INITIALIZE_REMOVED : []),
  ];
}

/** These values are also added after stage replicas has passed, if something stood in their way until now. */
function serviceChanges(state: ClusterState, config: MigrationConfig): string[] {
  if (config.rollback || !reaches(config.stage, "replicas")) return [];
  const added = addedServiceValues(migrationIn(state));
  const lines = plannedServiceValues(state, config)
    .filter((value) => !added.includes(value))
    .map((value) => `  ${value}: true -> false in stage replicas`);
  if (lines.length === 0) return [];
  return [
    ...lines,
    "    Nobody can then unseal a server through a Service. If you depend on that,",
    "    set the config key keepServices to true.",
  ];
}

/**
 * Returns a unified diff of two server configs. If either config contains a credential, values are hidden on
 * all lines except those that cannot contain one.
 */
export function configDiff(before: ServerConfig, after: ServerConfig): string[] {
  const text = (config: ServerConfig) =>
    `${(typeof config === "string" ? config : JSON.stringify(config, undefined, 2)).trim()}\n`;
  const shown =
    containsCredential(before) || containsCredential(after) ? withoutValue : (line: string) => line;
  const { hunks } = structuredPatch("", "", text(before), text(after), "", "", { context: 1 });
  const diff = hunks.flatMap(({ lines }, index) => [
    ...(index === 0 ? [] : ["    ..."]),
    ...lines
      .filter((line) => !EMPTY_LINE.test(line))
      .map((line) => `  ${line[0]} ${clean(shown(line.slice(1)).replaceAll("\t", "  ").trimEnd(), 2000)}`),
  ]);
  return diff.join("\n").replace(ADDED_BLOCK, "$1 $2 }").split("\n").filter(Boolean);
}

/** A blank line, or an unchanged line that has only a closing brace or a comment. */
const EMPTY_LINE = /^(?:.\s*| \s*(?:\},?|#.*))$/;
/** An added block with a single attribute, which is shown on one line. */
const ADDED_BLOCK = /^( {2}\+ +\w+ \{)\n {2}\+ +(\w+ = .*)\n {2}\+ +\}$/gm;

const HARMLESS = [
  /^[\s{}[\],]*$/,
  /^\s*(?:\w+(?: "[\w-]+")?|"[\w-]+":) [{[]\s*\}?,?\s*$/,
  /^\s*"?(?:path|node_id|cluster_address|leader_api_addr|leader_ca_cert_file|leader_tls_servername|max_entry_size|performance_multiplier|disable_standby_reads|disable_cache|tls_disable)"?\s*[=:]\s*(?:"[^"@]*"|\w+),?\s*$/,
];

function withoutValue(line: string): string {
  if (HARMLESS.some((one) => one.test(line))) return line;
  const [, indent = "", key] = /^(\s*)("?[a-z_]+"?(?: *=|:) )?/.exec(line) ?? [];
  return `${indent}${key ?? ""}(hidden)`;
}
