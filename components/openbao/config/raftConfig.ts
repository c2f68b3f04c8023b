import {
  configBlocks,
  parsedConfig,
  type ConfigBlock,
  type ServerConfig,
  field,
  isPlainMap,
} from "./configBlocks.ts";
import { hclItems, type HclItem } from "./hclBlocks.ts";
import {
  appendToBlock,
  applyEdits,
  attributeEdit,
  itemsNamed,
  newlineOf,
  quoteHcl,
  removalEdit,
  type Edit,
} from "./hclEdits.ts";
import { cacheSetting, DISABLE_CACHE, DISABLE_CACHE_LINE } from "./cacheSetting.ts";
import { clusterListeners } from "./clusterAddress.ts";
import { refusePlaceholders, withPodNameInAudit } from "./chartPlaceholders.ts";
import { storageChange, type StorageChange } from "./raftStorage.ts";
import { storageTuning, type RaftConfigOptions } from "./retryJoin.ts";
import { assertRaftCompatible, storageBlock } from "./serverConfig.ts";
import { DISABLE_STANDBY_READS, DISABLE_STANDBY_READS_LINE, standbyReadsSetting } from "./standbyReads.ts";

/**
 * Converts the config of a single server into the config of the same server in a Raft cluster.
 * Everything that the conversion does not need to change is kept byte for byte, in its original order. This
 * matters for the audit blocks, because the server compares them with the stored audit devices. For the same
 * reason, HOSTNAME in an audit block is replaced by the first pod's name.
 * @throws ServerConfigError if the config cannot be parsed or cannot run on Raft
 */
export function raftConfig(source: ServerConfig, options: RaftConfigOptions): string | object {
  const config = withPodNameInAudit(withoutInitialize(source), `${options.release}-0`);
  assertRaftCompatible(config);
  refusePlaceholders(config);
  const change = storageChange(config, options);
  if (typeof config !== "string") {
    const map = raftConfigMap(config, change, options);
    return typeof source === "string" ? `${JSON.stringify(map, null, 2)}\n` : map;
  }
  const text = change === undefined ? config : withStorageChange(config, change);
  return addTopLevelItems(config, applyEdits(text, listenerEdits(text, options)), options);
}

/**
 * Removes the initialize blocks. They have done their work on an initialised store, and each follower would use them to
 * start a cluster of its own.
 */
export function withoutInitialize(source: ServerConfig): string | Record<string, unknown> {
  const config = parsedConfig(source);
  if (typeof config !== "string")
    return Object.fromEntries(Object.entries(config).filter(([key]) => key.toLowerCase() !== "initialize"));
  const blocks = itemsNamed(config, hclItems(config), "initialize");
  return applyEdits(
    config,
    blocks.map((item) => removalEdit(config, item)),
  );
}

/**
 * Adds the settings that depend on the store's content to a config that already selects Raft. It returns the same config
 * if that has them.
 */
export function retunedConfig(source: ServerConfig, options: RaftConfigOptions): ServerConfig {
  const config = parsedConfig(source);
  const block = storageBlock(config);
  const limits = Object.entries(storageTuning({ ...options, performanceMultiplier: undefined })).filter(
    ([key, value]) => Number(field(block.fields, key) ?? 0) < Number(value),
  );
  const addsCache = disablesCache(config, options);
  if (limits.length === 0 && !addsCache) return source;
  if (typeof config !== "string") {
    const storage = { raft: { ...block.fields, ...Object.fromEntries(limits) } };
    const entries = Object.entries(config).map(([key, value]) => [key, isStorageKey(key) ? storage : value]);
    const map = { ...(Object.fromEntries(entries) as object), ...(addsCache && { [DISABLE_CACHE]: true }) };
    return typeof source === "string" ? `${JSON.stringify(map, null, 2)}\n` : map;
  }
  const text = limits.reduce(
    (all, [key, value]) => applyEdits(all, [attributeEdit(all, storageBlock(all), key, value)]),
    config,
  );
  return addsCache ? [text.trimEnd(), DISABLE_CACHE_LINE, ""].join(newlineOf(text)) : text;
}

function withStorageChange(source: string, { block, settings, joins }: StorageChange): string {
  const label = findItem(source, block).keys[1]!;
  const edits: Edit[] = [{ start: label.start, end: label.end, text: '"raft"' }];
  const lines: string[] = [];
  for (const [key, value] of Object.entries(settings)) {
    const present = itemsNamed(source, block.body!.items, key);
    if (value === undefined) edits.push(...present.map((item) => removalEdit(source, item)));
    else if (present.length > 0) edits.push(attributeEdit(source, block, key, value));
    else lines.push(`${key} = ${quoteHcl(value)}`);
  }
  for (const join of joins) {
    const fields = Object.entries(join).map(([key, value]) => `  ${key} = ${quoteHcl(value)}`);
    lines.push("retry_join {", ...fields, "}");
  }
  const edited = applyEdits(source, edits);
  if (lines.length === 0) return edited;
  return applyEdits(edited, [appendToBlock(edited, storageBlock(edited).body!, lines)]);
}

function listenerEdits(source: string, { keepsClusterAddress }: RaftConfigOptions): Edit[] {
  return clusterListeners(source, keepsClusterAddress).map(({ block, address }) =>
    attributeEdit(source, block, "cluster_address", address),
  );
}

function addTopLevelItems(source: string, result: string, options: RaftConfigOptions): string {
  const newline = newlineOf(source);
  // Always end the text with a line break. YAML parsers disagree on whether to add one to a text value at the
  // very end of a file in Git.
  const ended = result.endsWith("\n") ? result : `${result}${newline}`;
  const lines = [
    ...(configBlocks(source, "service_registration").length > 0
      ? []
      : ['service_registration "kubernetes" {}']),
    ...(disablesStandbyReads(source, options) ? [DISABLE_STANDBY_READS_LINE] : []),
    ...(disablesCache(source, options) ? [DISABLE_CACHE_LINE] : []),
  ];
  return lines.length === 0 ? ended : [ended, ...lines, ""].join(newline);
}

function disablesStandbyReads(source: ServerConfig, { keepsStandbyReads }: RaftConfigOptions): boolean {
  return keepsStandbyReads !== true && standbyReadsSetting(source) === "not-set";
}

function disablesCache(source: ServerConfig, options: RaftConfigOptions): boolean {
  return options.disablesCache === true && cacheSetting(source) === "not-set";
}

function findItem(source: string, block: ConfigBlock): HclItem {
  return hclItems(source).find((item) => item.value.start === block.body!.start)!;
}

/**
 * Does the conversion of `raftConfig` for a config that is a map. Keys keep their order, and unchanged
 * entries keep their values.
 */
function raftConfigMap(
  config: Readonly<Record<string, unknown>>,
  change: StorageChange | undefined,
  options: RaftConfigOptions,
): Record<string, unknown> {
  const addresses = new Map(
    clusterListeners(config, options.keepsClusterAddress).map(({ block, address }) => [
      block.fields,
      address,
    ]),
  );
  const entries = Object.entries(config).map(([key, value]): [string, unknown] => {
    if (isStorageKey(key) && change !== undefined) return [key, { raft: changedFields(change) }];
    return key.toLowerCase() === "listener" ? [key, withAddresses(value, addresses)] : [key, value];
  });
  if (field(config, "service_registration") === undefined)
    entries.push(["service_registration", { kubernetes: {} }]);
  if (disablesStandbyReads(config, options)) entries.push([DISABLE_STANDBY_READS, true]);
  if (disablesCache(config, options)) entries.push([DISABLE_CACHE, true]);
  return Object.fromEntries(entries);
}

function isStorageKey(key: string): boolean {
  return ["storage", "backend"].includes(key.toLowerCase());
}

function changedFields({ block, settings, joins }: StorageChange): Record<string, unknown> {
  const present = [field(block.fields, "retry_join") ?? []].flat();
  const changes = { ...settings, ...(joins.length > 0 && { retry_join: [...present, ...joins] }) };
  const kept = Object.entries(block.fields).filter(([key]) => !(key.toLowerCase() in changes));
  return Object.fromEntries([...kept, ...Object.entries(changes).filter(([, value]) => value !== undefined)]);
}

function withAddresses(value: unknown, addresses: ReadonlyMap<unknown, string>): unknown {
  const address = addresses.get(value);
  if (address !== undefined) return { ...(value as object), cluster_address: address };
  if (Array.isArray(value)) return value.map((each) => withAddresses(each, addresses));
  if (!isPlainMap(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, each]) => [key, withAddresses(each, addresses)]),
  );
}
