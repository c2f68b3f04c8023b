// Decides how the storage block changes for a Raft cluster. raftConfig.ts writes that change as HCL or as a map.
import { field, type ConfigBlock, type ServerConfig } from "./configBlocks.ts";
import { hasStorage } from "./mergedConfig.ts";
import { joinHosts, joinTargets, leadsToFirst, storageTuning, type RaftConfigOptions } from "./retryJoin.ts";
import { sourceBlock, serverConfigError, storageBlock } from "./serverConfig.ts";
import { sourceKind } from "../../sources/sourceKinds.ts";
import { DATA_PATH } from "../../chart/defaults.ts";

/** The chart replaces this word with the name of the pod. */
const POD_NAME = "HOSTNAME";

export interface StorageChange {
  readonly block: ConfigBlock;
  /** The settings to add or replace. One without a value is removed. */
  readonly settings: Readonly<Record<string, string | undefined>>;
  /** The retry_join blocks to add, each as its fields. */
  readonly joins: readonly Readonly<Record<string, string>>[];
}

/**
 * A block for the old storage becomes one for Raft. A block for Raft only gets what it lacks, so a second call changes nothing.
 * @returns undefined if the server is on Raft, and its storage block cannot be edited
 * @throws ServerConfigError if the block cannot be converted
 */
export function storageChange(config: ServerConfig, options: RaftConfigOptions): StorageChange | undefined {
  if (options.keepsStore !== true) {
    const [joins, block] = [joinTargets(config, options), sourceBlock(config)];
    const mayBeInFolder = sourceKind(block.labels[0]!.toLowerCase())?.isDatabase === true;
    const path = options.dataPath ?? DATA_PATH;
    return { joins, block, settings: { ...(mayBeInFolder && { path }), ...storageTuning(options) } };
  }
  if (!hasEditableStorage(config)) return undefined;
  const block = storageBlock(config);
  const hosts = joinHosts(config);
  if (hosts === undefined)
    throw serverConfigError(
      `the storage (${block.where}) is of type ${JSON.stringify(block.labels[0])}, but the migration method none is for a server on Raft`,
      "Do not restart the server if it runs on Raft. Otherwise correct openbao-migration:carry",
    );
  // A host that a template provides may be the first server. Check raft-join looks at the rendered one.
  const canJoin = hosts.some((host) => host === "?" || leadsToFirst(host, options.release));
  const { performanceMultiplier } = options;
  const lacksTiming =
    performanceMultiplier !== undefined && field(block.fields, "performance_multiplier") === undefined;
  return {
    block,
    settings: {
      ...nodeIdChange(block, options.release),
      ...(lacksTiming && { performance_multiplier: String(performanceMultiplier) }),
    },
    joins: canJoin ? [] : joinTargets(config, options),
  };
}

/** Returns false if the storage block is in another config file, or if a Helm action produces some of its lines. */
export function hasEditableStorage(config: ServerConfig): boolean {
  return hasStorage(config) && storageBlock(config).body?.templated !== true;
}

/** Returns true if this `node_id` differs from pod to pod, because the chart puts the pod's name into it. */
export function dependsOnPod(nodeId: unknown): boolean {
  return typeof nodeId === "string" && nodeId.includes(POD_NAME);
}

/** Returns true for the form of an id that OpenBao has generated, and has saved on the volume itself. */
export function isGeneratedId(nodeId: string): boolean {
  return /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(nodeId);
}

/** Returns true if a node would lose the id that this `node_id` gives it, once all servers share its config. */
export function isFixedId(nodeId: unknown, release: string): boolean {
  return nodeId !== undefined && !dependsOnPod(nodeId) && nodeId !== `${release}-0`;
}

/**
 * All servers share the config, so it cannot name one node. Without a `node_id`, the first server reads its id from its
 * volume, where step prepare-node saves it, and each follower generates one.
 */
function nodeIdChange({ fields }: ConfigBlock, release: string): StorageChange["settings"] {
  const nodeId = field(fields, "node_id");
  if (nodeId === `${release}-0`) return { node_id: POD_NAME };
  return isFixedId(nodeId, release) ? { node_id: undefined } : {};
}
