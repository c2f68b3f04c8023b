import { configBlocks, parsedConfig, topLevel, type ServerConfig } from "./configBlocks.ts";
import { hclItems } from "./hclBlocks.ts";
import { keyName } from "./hclLiteral.ts";

export interface LoopbackOptions {
  /** The directory inside the pod that contains vault.db and raft/. */
  readonly path: string;
  readonly nodeId: string;
  /** The node's host:port, as recorded in the store's own Raft configuration. */
  readonly address: string;
  /** The port of the server's loopback listener. @default COPY_PORT */
  readonly port?: number;
}

export const COPY_PORT = 8200;

export interface TrialServer extends LoopbackOptions {
  /** The size in bytes of the largest entry that the store must accept. */
  readonly maxEntryBytes: number;
  /** Enables the raw storage endpoint (sys/raw). */
  readonly rawStorage: boolean;
  /** The storage type of the store in `path`, if that is not Raft. */
  readonly oldStorage?: string;
  /** True if the Job has downloaded the declared plugins, so that the server must not try that again. @default false */
  readonly hasPlugins?: boolean;
}

/**
 * Settings that the trial migration's server does not inherit from the real server's config: they contact
 * other machines, write where the real server writes, or are set by this program.
 */
const NOT_INHERITED_BY_TRIAL =
  /^(listener|storage|backend|ha_storage|service_registration|telemetry|audit|initialize|api_addr|cluster_addr|pid_file|log_.*|disable_clustering|raw_storage_endpoint|cache_size|disable_cache)$/;
/**
 * The cache size, in entries, of the trial migration's server. It can be small because each entry is read
 * only once.
 */
const TRIAL_CACHE = 1000;

/**
 * Returns the config of a server that runs on a copy of a Raft store and listens only on loopback. The audit
 * blocks are copied from the source config byte for byte, because the server compares them with the stored
 * audit devices and would remove a device that is not declared.
 * @throws ServerConfigError if the source config cannot be parsed
 */
export function loopbackConfig(source: ServerConfig, options: LoopbackOptions): string {
  return withSourceSettings(source, ownConfig(options), (key) => key === "audit");
}

/**
 * Returns the config of the trial migration's server: the real server's config without the settings that
 * contact other machines or write an audit log.
 * @throws ServerConfigError if the source config cannot be parsed
 */
export function trialConfig(source: ServerConfig, options: TrialServer): string {
  const { rawStorage, maxEntryBytes, oldStorage, hasPlugins, path } = options;
  const own = {
    // With the default timing, the single node would wait 5 to 10 s before it elects itself.
    ...ownConfig(options, { max_entry_size: String(maxEntryBytes), performance_multiplier: "1" }),
    ...(oldStorage !== undefined && { storage: { [oldStorage]: { path } } }),
    cache_size: TRIAL_CACHE,
    ...(rawStorage && { raw_storage_endpoint: true }),
  };
  const isSkipped = (key: string) => hasPlugins === true && key === "plugin_auto_download";
  return withSourceSettings(source, own, (key) => isInheritedByTrial(key) && !isSkipped(key));
}

/** Returns the config for `bao plugin init`, which rejects a config with any setting that it would warn of. */
export function pluginConfig(source: ServerConfig): string {
  return withSourceSettings(source, {}, (key) => key.startsWith("plugin"));
}

/**
 * Returns the config of an empty server that a snapshot is restored into. Its request limits allow a very
 * large or slow upload. Nothing is inherited from the real server's config.
 */
export function blankConfig(options: LoopbackOptions): string {
  const own = ownConfig(options, { performance_multiplier: "1" }) as { listener: { tcp: object } };
  const tcp = {
    ...own.listener.tcp,
    http_read_timeout: "24h",
    max_request_duration: "24h",
    max_request_size: -1,
  };
  return JSON.stringify({ ...own, listener: { tcp } });
}

/**
 * Returns the two configs of a test restore of a snapshot. The first is for the empty server that receives
 * the snapshot. The second is for the server that then unseals the restored data, and inherits the same
 * settings of the real server as the trial migration.
 */
export function drillConfigs(source: ServerConfig, port: number): [restoring: string, opening: string] {
  const node = { path: "/scratch/raft", nodeId: "drill", address: `127.0.0.1:${port + 1}`, port };
  const own = { ...ownConfig(node, { performance_multiplier: "1" }), cache_size: TRIAL_CACHE };
  return [blankConfig(node), withSourceSettings(source, own, isInheritedByTrial)];
}

/** Returns the settings that the trial migration's test server inherits from the real server's config. */
export function trialSettings(source: ServerConfig): string {
  return withSourceSettings(source, {}, isInheritedByTrial);
}

/** The settings of a storage block that say where a server is. */
const PLACE_OF_SERVER = /^(?:path|node_id|retry_join.*|.*_addr)$/i;

/**
 * Returns a config with those settings of a Raft server that OpenBao checks only when it starts, and that contact no
 * other machine: the listeners' TLS, Raft's tuning and the log level.
 * @param hasFile tells whether the pod has a file of the real server. A listener that needs any other is left out.
 * @throws ServerConfigError if the source config cannot be parsed
 */
export function dryStartConfig(source: ServerConfig, hasFile: (path: string) => boolean): string {
  const scalars = (fields: object = {}): [string, unknown][] =>
    Object.entries(fields).filter(([, value]) => typeof value !== "object");
  const secured = configBlocks(source, "listener")
    .map(({ fields }) => scalars(fields).filter(([name]) => /^tls_(?!acme)/.test(name)))
    .filter((tls) => tls.every(([name, path]) => !name.endsWith("_file") || hasFile(String(path))))
    .map((tls) => Object.fromEntries(tls))
    // Without a certificate, OpenBao would request one with ACME.
    .filter((tls) => "tls_cert_file" in tls && "tls_key_file" in tls);
  const tuning = scalars(configBlocks(source, "storage")[0]?.fields).filter(
    ([name]) => !PLACE_OF_SERVER.test(name),
  );
  return JSON.stringify({
    ...ownConfig(
      { path: "/scratch/dry-start", nodeId: "dry-start", address: "127.0.0.1:1" },
      Object.fromEntries(tuning),
    ),
    listener: [{ tls_disable: true }, ...secured].map((tls) => ({ tcp: { ...tls, address: "127.0.0.1:0" } })),
    log_level: topLevel(source, "log_level"),
  });
}

function isInheritedByTrial(key: string): boolean {
  return !NOT_INHERITED_BY_TRIAL.test(key);
}

function ownConfig(
  { path, nodeId, address, port = COPY_PORT }: LoopbackOptions,
  storage: object = {},
): object {
  return {
    listener: {
      tcp: { address: `127.0.0.1:${port}`, cluster_address: `127.0.0.1:${port + 1}`, tls_disable: true },
    },
    storage: { raft: { path, node_id: nodeId, ...storage } },
    api_addr: `http://127.0.0.1:${port}`,
    cluster_addr: `https://${address}`,
  };
}

/**
 * Combines `own` with the top-level items of the source config that `isKept` accepts. The result is HCL if
 * the source is HCL, and JSON otherwise.
 */
function withSourceSettings(source: ServerConfig, own: object, isKept: (key: string) => boolean): string {
  const config = parsedConfig(source);
  if (typeof config !== "string") {
    const kept = Object.entries(config).filter(([key]) => isKept(key.toLowerCase()));
    return JSON.stringify({ ...Object.fromEntries(kept), ...own });
  }
  const kept = hclItems(config)
    .filter((item) => isKept(keyName(config, item.keys[0]!).toLowerCase()))
    .map((item) => config.slice(item.start, item.end));
  return [...hclText(own), ...kept, ""].join("\n");
}

function hclText(own: object): string[] {
  return Object.entries(own).map(([key, value]) => {
    if (typeof value !== "object") return `${key} = ${JSON.stringify(value)}`;
    const [label, fields] = Object.entries(value as Record<string, object>)[0]!;
    const lines = Object.entries(fields).map(([name, one]) => `  ${name} = ${JSON.stringify(one)}`);
    return `${key} "${label}" {\n${lines.join("\n")}\n}`;
  });
}
