import type { TlsConfig } from "../../config/platformConfig.ts";
import { field, isPlainMap, type ServerConfig } from "./configBlocks.ts";
import { mixedTls } from "./forwardedListener.ts";
import { listenerTls, serverConfigError, storageBlock } from "./serverConfig.ts";
import { headlessService } from "../../chart/objects.ts";

/** How the nodes reach each other (joinRoute.ts). */
export interface JoinRoute {
  /**
   * The suffix that is appended to a pod's short name in retry_join, such as ".openbao.svc". @default no
   * suffix
   */
  readonly joinDomain?: string;
  /** Keeps a listener's cluster_address even if other nodes cannot reach it. @default false */
  readonly keepsClusterAddress?: boolean;
}

/** Describes the cluster that a Raft config is generated for. */
export interface RaftConfigOptions extends JoinRoute {
  /** The name of the Helm release, which is also the prefix of the pod names. */
  readonly release: string;
  /** The number of Raft nodes after the migration. */
  readonly replicas: number;
  /** Namespace of the pods. */
  readonly namespace: string;
  /** Raft's max_entry_size, in bytes. @default OpenBao's default, 1048576 */
  readonly maxEntrySize?: number;
  /** Raft's performance_multiplier, from 1 (shortest timeouts) to 10. @default OpenBao's default, 5 */
  readonly performanceMultiplier?: number;
  /**
   * The path in the pod of the CA certificate that signed the listener's certificate. @default the listener's
   * tls_client_ca_file
   */
  readonly leaderCaCertFile?: string;
  /**
   * The server name that a joining node expects in the leader's certificate. @default each node's own host
   * name
   */
  readonly leaderServerName?: string;
  /** Where the servers mount their data volume, at whose root Raft keeps its files. @default the chart's DATA_PATH */
  readonly dataPath?: string;
  /** Leaves out the setting disable_standby_reads (standbyReads.ts). @default false */
  readonly keepsStandbyReads?: boolean;
  /** Adds the setting disable_cache, unless the config has it (cacheSetting.ts). @default false */
  readonly disablesCache?: boolean;
  /** The server is one Raft node already, so its config only gets what a cluster needs (raftStorage.ts). @default false */
  readonly keepsStore?: boolean;
}

/** The Raft config options other than the release name, the namespace and the number of nodes. */
export type RaftTuning = Omit<RaftConfigOptions, "release" | "replicas" | "namespace">;

/**
 * Returns the Raft config options that follow from this program's `tls` setting: the CA file and the server
 * name that joining nodes verify.
 */
export function joinTrust(tls: TlsConfig | undefined): RaftTuning {
  return {
    ...(tls?.caFile !== undefined && { leaderCaCertFile: tls.caFile }),
    ...(tls?.serverName !== undefined && { leaderServerName: tls.serverName }),
  };
}

/** OpenBao's default max_transaction_size, in bytes. */
const DEFAULT_TRANSACTION = 8 * 1024 * 1024;

/** Returns the tuning options as settings of the storage stanza, in the order in which they are written. */
export function storageTuning(options: RaftConfigOptions): Record<string, string> {
  const { maxEntrySize, performanceMultiplier } = options;
  // A transaction must have room for the largest entry plus other entries, so allow twice the entry size.
  const transaction = 2 * (maxEntrySize ?? 0);
  return {
    ...(performanceMultiplier !== undefined && { performance_multiplier: String(performanceMultiplier) }),
    ...(maxEntrySize !== undefined && { max_entry_size: String(maxEntrySize) }),
    ...(transaction > DEFAULT_TRANSACTION && { max_transaction_size: String(transaction) }),
  };
}

const LABEL = /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/;

/** Returns the body of one retry_join block for each node. The blocks use TLS if the listener does. */
export function joinTargets(config: ServerConfig, options: RaftConfigOptions): Record<string, string>[] {
  validateOptions(options);
  const tls = listenerTls(config);
  const scheme = tls.enabled ? "https" : "http";
  const files = tls.enabled ? tlsFiles(config, options) : {};
  const { joinDomain = "" } = options;
  return Array.from({ length: options.replicas }, (_, ordinal) => {
    const host = podHost(options.release, ordinal);
    return {
      leader_api_addr: `${scheme}://${host}${joinDomain}:${tls.port}`,
      // Verify the certificate against the pod's short name even when a longer name is dialled. This
      // program's own connections verify the same name.
      ...(tls.enabled && joinDomain !== "" && { leader_tls_servername: host }),
      ...files,
    };
  });
}

/** Returns a pod's host name in the chart's headless Service. */
export function podHost(release: string, ordinal: number): string {
  return `${release}-${ordinal}.${headlessService(release)}`;
}

/**
 * The value that `joinHosts` returns for a retry_join block that names no host, but discovers hosts through
 * the Kubernetes API or another service.
 */
export const AUTO_JOIN = "auto_join";

/** Returns true if a follower reaches the first server through this result of `joinHosts`. */
export function leadsToFirst(host: string, release: string): boolean {
  return host === AUTO_JOIN || host.split(".")[0] === `${release}-0`;
}

/**
 * Returns the hosts in the retry_join blocks of a Raft config, with "?" for a host that cannot be read, such
 * as a template. Returns undefined if the storage is not Raft.
 */
export function joinHosts(config: ServerConfig): readonly string[] | undefined {
  const block = storageBlock(config);
  if (block.labels[0]!.toLowerCase() !== "raft") return undefined;
  return [field(block.fields, "retry_join") ?? []].flat().map((one) => {
    if (!isPlainMap(one)) return "?";
    if (field(one, AUTO_JOIN) !== undefined) return AUTO_JOIN;
    const address = field(one, "leader_api_addr");
    return (typeof address === "string" && /^https?:\/\/([^/:]+)/.exec(address)?.[1]) || "?";
  });
}

function tlsFiles(config: ServerConfig, options: RaftConfigOptions): Record<string, string> {
  const tls = listenerTls(config);
  const ca = options.leaderCaCertFile ?? tls.clientCaFile;
  if (ca === undefined) {
    // Without TLS on the loopback, the config key tls cannot be set. A single server joins nobody, and check
    // server-addresses refuses such listeners for more servers.
    if (mixedTls(config) !== undefined) return {};
    throw serverConfigError(
      "the listener has TLS and no tls_client_ca_file, so a new node could not check the leader's certificate, and would not join",
      'Set "openbao-migration:tls.caFile" to the CA that signed the certificate, or tls_client_ca_file in the listener',
    );
  }
  const name = options.leaderServerName;
  const leader = { leader_ca_cert_file: ca, ...(name !== undefined && { leader_tls_servername: name }) };
  if (!tls.requireClientCert) return validatePaths(leader);
  if (tls.certFile === undefined || tls.keyFile === undefined) {
    throw serverConfigError(
      "the listener demands client certificates, and does not name both tls_cert_file and tls_key_file, which a new node " +
        "must present to the leader",
      "Set both to literal paths in the listener",
    );
  }
  return validatePaths({
    ...leader,
    leader_client_cert_file: tls.certFile,
    leader_client_key_file: tls.keyFile,
  });
}

function validatePaths(files: Record<string, string>): Record<string, string> {
  const bad = Object.entries(files).find(([, path]) => /[\p{Cc}{}$]/u.test(path));
  if (bad === undefined) return files;
  throw serverConfigError(
    `the path for ${bad[0]} has control characters, "$" or braces, which have a special meaning in the config`,
    "Rename the file",
  );
}

function validateOptions(options: RaftConfigOptions): void {
  for (const key of ["release", "namespace"] as const) {
    if (!LABEL.test(options[key]))
      throw serverConfigError(
        `${key} ${JSON.stringify(options[key])} is not a valid DNS label`,
        `Correct openbao-migration:${key}`,
      );
  }
  const { replicas, maxEntrySize, performanceMultiplier: timing } = options;
  if (!Number.isInteger(replicas) || replicas < 1 || replicas > 99) {
    throw serverConfigError(
      `${replicas} replicas is not a whole number from 1 to 99`,
      "Correct openbao-migration:replicas",
    );
  }
  if (maxEntrySize !== undefined && (!Number.isSafeInteger(maxEntrySize) || maxEntrySize < 1)) {
    throw serverConfigError(`maxEntrySize ${maxEntrySize} is not a whole number of bytes`, "This is a bug");
  }
  if (timing !== undefined && (!Number.isInteger(timing) || timing < 1 || timing > 10)) {
    throw serverConfigError(
      `performanceMultiplier ${timing} is not a whole number from 1 to 10`,
      "Correct openbao-migration:performanceMultiplier",
    );
  }
}
