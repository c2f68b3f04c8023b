import { chartConfig } from "../../../openbao/config/chartConfig.ts";
import { unreachableClusterAddress, unreachableListener } from "../../../openbao/config/clusterAddress.ts";
import {
  joinHosts,
  joinTargets,
  joinTrust,
  type RaftConfigOptions,
} from "../../../openbao/config/retryJoin.ts";
import type { TlsConfig } from "../../../config/platformConfig.ts";
import {
  NO_ADDITIONAL_CONFIG,
  type AdditionalConfig,
  type ConfigFile,
} from "../../../openbao/config/configFiles.ts";
import { ServerConfigError } from "../../../openbao/config/hclTokens.ts";
import { placeholderInAudit } from "../../../openbao/config/chartPlaceholders.ts";
import { hasStorage, mergedConfig } from "../../../openbao/config/mergedConfig.ts";
import { forwardedTls, mixedTls, type MixedTls } from "../../../openbao/config/forwardedListener.ts";
import { admittedPeers } from "../../../openbao/config/proxyProtocol.ts";
import {
  apiListener,
  auditDevices,
  listenerTls,
  assertRaftCompatible,
  sourceStorage,
  storageBlock,
} from "../../../openbao/config/serverConfig.ts";
import { configBlocks, field, type ServerConfig } from "../../../openbao/config/configBlocks.ts";
import { cacheSetting, type CacheSetting } from "../../../openbao/config/cacheSetting.ts";
import { standbyReadsSetting, type StandbyReadsSetting } from "../../../openbao/config/standbyReads.ts";
import { missingPaths, type VolumePath } from "../../../openbao/config/volumePaths.ts";
import { effectiveValues, type DesiredValues } from "../../../release/release.ts";
import { at, textAt } from "../../../cluster/fields.ts";
import { clean } from "../../../text/text.ts";
import { refuseJsonAfterAddedLine } from "../../../openbao/config/configValue.ts";
import { CONFIG_KEY } from "../../../chart/objects.ts";
import { enablesRaft } from "../../../chart/modes.ts";
import { hasEditableStorage } from "../../../openbao/config/raftStorage.ts";
import { valueIn, VALUES } from "../../../chart/values.ts";
import { classifyStorage } from "../../../sources/sourceKinds.ts";

/** A config file that the server reads in addition to the one in the chart's ConfigMap. */
export interface ConfigFileView {
  readonly path: string;
  readonly readable: boolean;
  readonly hasStorage: boolean;
}

/** The settings that an existing Raft config lacks before followers can join. */
export interface RaftLacks {
  /** The retry_join blocks that have to be added, each as its fields. */
  readonly joins: readonly Readonly<Record<string, string>>[];
  readonly registration: boolean;
}

/**
 * Facts about the server config. The config's text is not kept, because a seal or storage block can contain a
 * credential.
 */
export interface ServerConfigView {
  /** The additional config files with which the server is started. */
  readonly files: readonly ConfigFileView[];
  /** The container's environment variables that override settings of the Raft storage. */
  readonly variables: readonly string[];
  /**
   * Paths in the config that are on the first server's own volumes, and so would be missing on the other
   * servers.
   */
  readonly missing: readonly VolumePath[];
  readonly storage?: string;
  /** The path of the file or Raft storage with which the server is started. */
  readonly storePath?: string;
  /** The settings that are missing for followers. Present only if the config already uses Raft. */
  readonly raftLacks?: RaftLacks;
  /** True if this program can change the storage block of a server that is on Raft already. */
  readonly hasEditableStorage: boolean;
  readonly standbyReads: StandbyReadsSetting;
  readonly cache: CacheSetting;
  readonly tls?: boolean;
  /** True if the listener that this program reaches uses TLS. */
  readonly forwardedTls?: boolean;
  readonly mixedTls?: MixedTls;
  /** The only peers that the followers' listener admits, if it denies the others. */
  readonly admittedPeers?: readonly string[];
  /** True if the listener requires client certificates. */
  readonly clientCerts?: boolean;
  /** The path of the listener's TLS certificate file. */
  readonly certFile?: string;
  /** The CA file with which a follower will verify the leader's certificate. */
  readonly joinCa?: string;
  /**
   * A placeholder in an audit block of the rendered config, such as HOSTNAME, that the chart replaces with a
   * different text in each pod.
   */
  readonly podWord?: string;
  /** The audit devices that the server config declares, each as its type and path. */
  readonly auditDevices: readonly string[];
  /** The hosts in the retry_join blocks, if the rendered config uses Raft. */
  readonly joins?: readonly string[];
  /**
   * The `node_id` in the rendered Raft config. All pods get the same id, unless it contains HOSTNAME, which
   * the chart replaces in each pod.
   */
  readonly nodeId?: string;
  /** The reason why other pods will not be able to reach the server's listener on Raft, if there is one. */
  readonly unreachable?: string;
  /** The API listener's cluster_address in the rendered config, if other pods cannot reach it. */
  readonly closedClusterAddress?: string;
  /** The reason why the config cannot be converted to a Raft config, if there is one. */
  readonly fault?: string;
  /** The reason why a server cannot run on Raft with the rendered config, if there is one. */
  readonly renderedFault?: string;
}

const MAX_CONFIG = 1_000_000;

/**
 * Extracts the facts from the standalone config in the Helm values or, if the values have none, from the
 * rendered ConfigMap. Returns undefined if neither exists.
 */
export function serverConfigView(
  release: DesiredValues | undefined,
  configMap: unknown,
  options: {
    readonly release: string;
    readonly namespace: string;
    readonly replicas: number;
    readonly tls?: TlsConfig | undefined;
    /** True if the server is one Raft node, whose config this program completes. @default false */
    readonly keepsStore?: boolean;
  },
  { files, variables, volumes }: AdditionalConfig = NO_ADDITIONAL_CONFIG,
): ServerConfigView | undefined {
  const values = effectiveValues(release ?? { values: {} });
  const isInModeHa = options.keepsStore === true && enablesRaft(values);
  const source = sourceOf(
    valueIn(values, isInModeHa ? VALUES.raftConfig : VALUES.standaloneConfig),
    configMap,
  );
  if (source === undefined) return undefined;
  const texts = files.flatMap(({ text }) => text ?? []);
  const whole = attempt(() => mergedConfig([source, ...texts])).value ?? source;
  const rendered = renderedText(configMap) ?? "";
  const running = attempt(() => mergedConfig([rendered, ...texts])).value ?? rendered;
  const fault = attempt(() => {
    const raft = chartConfig(source, values, { ...options, ...joinTrust(options.tls) });
    refuseJsonAfterAddedLine(raft, rendered, textAt(configMap, "metadata", "labels", "helm.sh/chart"));
    assertRaftCompatible(mergedConfig([raft, ...texts]));
  }).fault;
  const renderedFault = attempt(() => assertRaftCompatible(running)).fault;
  const isOnRaft = attempt(() => sourceStorage(running).type).value === "raft";
  return {
    files: files.map(fileView),
    variables,
    // After the cutover, the Helm values may still have the standalone config, which no server uses.
    missing: attempt(() => missingPaths(isOnRaft ? running : whole, volumes)).value ?? [],
    storage: attempt(() => sourceStorage(whole).type.slice(0, 100)).value,
    storePath: attempt(() => {
      const { type, path } = sourceStorage(rendered === "" ? whole : running);
      return classifyStorage(type) === "foreign" ? undefined : path?.slice(0, 1000);
    }).value,
    raftLacks: attempt(() => raftLacks(whole, { ...options, ...joinTrust(options.tls) })).value,
    hasEditableStorage: attempt(() => hasEditableStorage(source) && !texts.some(hasStorage)).value === true,
    standbyReads: standbyReadsSetting(rendered === "" ? whole : running),
    cache: cacheSetting(rendered === "" ? whole : running),
    tls: attempt(() => listenerTls(whole).enabled).value,
    forwardedTls: attempt(() => forwardedTls(whole).enabled).value,
    mixedTls: attempt(() => mixedTls(rendered === "" ? whole : running)).value,
    admittedPeers: attempt(() => admittedPeers(apiListener(rendered === "" ? whole : running))).value,
    clientCerts: attempt(() => forwardedTls(whole).requireClientCert).value,
    certFile: attempt(() => listenerTls(whole).certFile).value,
    joinCa: attempt(() => {
      const listener = listenerTls(whole);
      return listener.enabled ? (options.tls?.caFile ?? listener.clientCaFile) : undefined;
    }).value,
    podWord: attempt(() => placeholderInAudit(rendered)).value,
    auditDevices: (attempt(() => auditDevices(whole)).value ?? []).map((one) =>
      clean(`${one.type} ${one.path}`),
    ),
    joins: attempt(() =>
      joinHosts(running)
        ?.slice(0, 20)
        .map((one) => clean(one, 260)),
    ).value,
    nodeId: attempt(() => {
      const id = field(storageBlock(running).fields, "node_id");
      return typeof id === "string" ? clean(id) : undefined;
    }).value,
    unreachable: attempt(() => {
      const isFinal = options.keepsStore !== true && attempt(() => joinHosts(running)).value !== undefined;
      const raft = () => chartConfig(source, values, { ...options, ...joinTrust(options.tls) });
      const why = unreachableListener(isFinal ? running : mergedConfig([raft(), ...texts]));
      return why === undefined ? undefined : clean(why);
    }).value,
    closedClusterAddress: attempt(() => clean(unreachableClusterAddress(running) ?? "") || undefined).value,
    ...(fault !== undefined && { fault }),
    ...(renderedFault !== undefined && { renderedFault }),
  };
}

function raftLacks(config: ServerConfig, options: RaftConfigOptions): RaftLacks | undefined {
  const hosts = joinHosts(config);
  if (hosts === undefined) return undefined;
  return {
    joins: hosts.length > 0 ? [] : (attempt(() => joinTargets(config, options)).value ?? []),
    registration: configBlocks(config, "service_registration").length === 0,
  };
}

function fileView({ path, text }: ConfigFile): ConfigFileView {
  const storage = attempt(() => text !== undefined && hasStorage(text)).value;
  return { path: clean(path), readable: text !== undefined, hasStorage: storage === true };
}

function sourceOf(value: unknown, configMap: unknown): ServerConfig | undefined {
  if (typeof value === "string" && value.trim() !== "") return value.slice(0, MAX_CONFIG);
  if (typeof value === "object" && value !== null && !Array.isArray(value)) return value as ServerConfig;
  return renderedText(configMap) ?? (textAt(configMap, "metadata", "name") === undefined ? undefined : "");
}

function renderedText(configMap: unknown): string | undefined {
  const text = at(configMap, "data", CONFIG_KEY);
  return typeof text === "string" ? text.slice(0, MAX_CONFIG) : undefined;
}

function attempt<T>(read: () => T): { readonly value?: T; readonly fault?: string } {
  try {
    return { value: read() };
  } catch (error) {
    // Only this program's own error messages are shown, because they name keys and never values. Other errors
    // may quote a line that contains a credential.
    return {
      fault:
        error instanceof ServerConfigError ? clean(error.message, 400) : "the server config cannot be parsed",
    };
  }
}
