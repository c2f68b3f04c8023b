import { parsedConfig, type ServerConfig } from "./configBlocks";
import { hclItems } from "./hclBlocks";
import { keyName } from "./hclLiteral";

export interface LoopbackOptions {
  /** Folder with vault.db and raft/, inside the pod. */
  readonly path: string;
  readonly nodeId: string;
  /** host:port of the node as its own Raft configuration has it. */
  readonly address: string;
  /** Of its listener, on loopback. @default COPY_PORT */
  readonly port?: number;
}

export const COPY_PORT = 8200;

export interface TrialServer extends LoopbackOptions {
  /** Largest entry that the store has to take. */
  readonly maxEntryBytes: number;
  /** The server gives its storage away, entry by entry. */
  readonly rawStorage: boolean;
  /** The folder holds file storage, not Raft's files. @default false */
  readonly onFile?: boolean;
}

/** Settings that reach other machines, write where the real server writes, or are set by this program. */
const NOT_OF_A_TRIAL =
  /^(listener|storage|backend|ha_storage|service_registration|telemetry|audit|api_addr|cluster_addr|pid_file|log_.*|disable_clustering|raw_storage_endpoint|cache_size|disable_cache)$/;
/** Entries that a trial's server keeps in memory: it reads each once. */
const TRIAL_CACHE = 1000;

/**
 * The config of a server that nobody but the pod itself reaches, on a copy of a Raft store. The audit blocks are the
 * source's own, byte for byte: the server compares them with what is stored, and would drop a device that is not declared.
 * @throws ServerConfigError for a source config that is not understood.
 */
export function loopbackConfig(source: ServerConfig, options: LoopbackOptions): string {
  return withKept(source, ownConfig(options), (key) => key === "audit");
}

/**
 * The config of a trial: the source's own, but for what reaches others or writes an audit log.
 * @throws ServerConfigError for a source config that is not understood.
 */
export function trialConfig(source: ServerConfig, options: TrialServer): string {
  const { rawStorage, maxEntryBytes, onFile, path } = options;
  const own = {
    ...ownConfig(options, { max_entry_size: String(maxEntryBytes) }),
    ...(onFile === true && { storage: { file: { path } } }),
    cache_size: TRIAL_CACHE,
    ...(rawStorage && { raw_storage_endpoint: true }),
  };
  return withKept(source, own, isOfTrial);
}

/** The config of an empty server that takes a snapshot, however long that is on its way. It has nothing of the source's. */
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

/** The two configs of a drill: of the empty server that takes the snapshot, and of the one that opens it, as a trial's does. */
export function drillConfigs(source: ServerConfig, port: number): [restoring: string, opening: string] {
  const node = { path: "/scratch/raft", nodeId: "drill", address: `127.0.0.1:${port + 1}`, port };
  const own = { ...ownConfig(node, { performance_multiplier: "1" }), cache_size: TRIAL_CACHE };
  return [blankConfig(node), withKept(source, own, isOfTrial)];
}

/** The settings that a trial takes over from the source. */
export function trialSettings(source: ServerConfig): string {
  return withKept(source, {}, isOfTrial);
}

function isOfTrial(key: string): boolean {
  return !NOT_OF_A_TRIAL.test(key);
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

/** `own`, and the parts of the source's config that `isKept` accepts, in the form of the source. */
function withKept(source: ServerConfig, own: object, isKept: (key: string) => boolean): string {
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
