import type { V1StatefulSet } from "@kubernetes/client-node";
import { statefulSetsPath } from "../../cluster/paths.ts";
import { readPodProxy } from "../../cluster/podProxy.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import type { TlsConfig } from "../../config/platformConfig.ts";
import { raftTiming } from "../../config/raftClusterConfig.ts";
import { cacheSetting } from "../../openbao/config/cacheSetting.ts";
import { chartConfig } from "../../openbao/config/chartConfig.ts";
import type { ServerConfig } from "../../openbao/config/configBlocks.ts";
import { readAdditionalConfig } from "../../openbao/config/configFiles.ts";
import { deployedOptions } from "../../openbao/config/deployedOptions.ts";
import { readJoinRoute, routeBypassingProxy } from "../../openbao/config/joinRoute.ts";
import {
  joinTrust,
  type JoinRoute,
  type RaftConfigOptions,
  type RaftTuning,
} from "../../openbao/config/retryJoin.ts";
import { standbyReadsSetting } from "../../openbao/config/standbyReads.ts";
import { haRaftConfig, singleServerConfig, standaloneConfig } from "../../openbao/config/targetValues.ts";
import { retunedConfig } from "../../openbao/config/raftConfig.ts";
import { DEFAULT_MAX_ENTRY_BYTES, entryBytes, entryLimit } from "../../run/entrySize.ts";
import type { StoreFacts } from "../../run/storeFacts.ts";
import { effectiveValues, wantsRaft, type DesiredValues } from "../release.ts";
import { renderedConfig, storageTypeIn } from "../liveRelease.ts";
import { configValue } from "../../openbao/config/configValue.ts";
import { configMapName } from "../../chart/objects.ts";
import { ownVolumes } from "../../openbao/config/volumePaths.ts";
import { DATA_PATH } from "../../chart/defaults.ts";

/**
 * The settings that determine the Raft config, in addition to the live server config. They come from the
 * program's config or from a step's input.
 */
export interface RaftTarget {
  readonly namespace: string;
  readonly release: string;
  readonly replicas: number;
  readonly performanceMultiplier?: number | undefined;
  readonly standbyReads?: boolean | undefined;
  readonly keepCache?: boolean | undefined;
  readonly tls?: TlsConfig | undefined;
}

/**
 * Builds the config for the Raft cluster from the live config of the single server. A standalone config itself stays in
 * the release until stage land.
 * @throws ServerConfigError if the config is missing or not supported; KubeError if it cannot be read.
 */
export async function raftTarget(
  kube: KubeReader,
  target: RaftTarget,
  live: DesiredValues,
  store: StoreFacts,
): Promise<ServerConfig> {
  const options = await raftOptions(kube, target, live, store);
  if (store.keepsStore === true)
    return chartConfig(await sourceConfig(kube, target, live, store), effectiveValues(live), options);
  const source =
    standaloneConfig(effectiveValues(live)) ??
    existingRaftConfig(live) ??
    (await defaultConfig(kube, target.namespace, target.release));
  // The ConfigMap also selects Raft if a run has died while it took the values for Raft back.
  if (source !== existingRaftConfig(live) && storageTypeIn(source) !== "raft")
    return chartConfig(source, effectiveValues(live), options);
  return store.isBeforeCopy === true ? retunedConfig(source, options) : source;
}

/**
 * Returns the text that the chart is expected to render from the result of `raftTarget`.
 * @param rendered what the chart has rendered for the old storage, with its own additions and the results of templates
 */
export async function expectedRendering(
  kube: KubeReader,
  target: RaftTarget,
  live: DesiredValues,
  store: StoreFacts,
  rendered: string,
): Promise<string> {
  // Without Helm values, the result for a text is a text.
  return chartConfig(rendered, {}, await raftOptions(kube, target, live, store)) as string;
}

async function raftOptions(
  kube: KubeReader,
  target: RaftTarget,
  live: DesiredValues,
  store: StoreFacts,
): Promise<RaftConfigOptions> {
  const { namespace, release, replicas, performanceMultiplier, tls } = target;
  const { keepsStore = false } = store;
  // The Raft config of a single node was not written by this program, so its options are still to be chosen.
  const own = keepsStore ? { values: {} } : live;
  const deployed = existingRaftConfig(own);
  const [route, optional] = await Promise.all([
    joinRoute(kube, { namespace, release, tls }, own),
    deployed === undefined ? chooseOptions(kube, target, store) : keptOptions(kube, target, store, deployed),
  ]);
  return {
    namespace,
    release,
    replicas,
    ...raftTiming(performanceMultiplier),
    ...joinTrust(tls),
    ...route,
    ...optional,
    keepsStore,
  };
}

/** Returns the options of an existing Raft config. Before the copy, they are raised to what the store needs by now. */
async function keptOptions(
  kube: KubeReader,
  target: RaftTarget,
  store: StoreFacts,
  deployed: ServerConfig,
): Promise<RaftTuning> {
  const kept = deployedOptions(deployed);
  if (store.isBeforeCopy !== true) return kept;
  const { maxEntrySize = 0, disablesCache = false } = await chooseOptions(kube, target, store);
  const isTooSmall = entryBytes(store.largestFile ?? 0) > (kept.maxEntrySize ?? DEFAULT_MAX_ENTRY_BYTES);
  return { ...kept, ...(isTooSmall && { maxEntrySize }), ...(disablesCache && { disablesCache }) };
}

/** Chooses the optional settings of a new Raft config. A setting that another config file of the user has is left out. */
async function chooseOptions(
  kube: KubeReader,
  { namespace, release, standbyReads = false, keepCache = false }: RaftTarget,
  { largestFile = 0, risksTransitKeys = false }: StoreFacts,
): Promise<RaftTuning> {
  const set = await kube.find(`${statefulSetsPath(namespace)}/${release}`);
  const { files } = await readAdditionalConfig(kube, namespace, set);
  const isInFiles = (setting: (text: string) => string): boolean =>
    files.some(({ text = "" }) => setting(text) !== "not-set");
  const dataPath = ownVolumes(set).find(({ name }) => name === "data")?.at ?? DATA_PATH;
  return {
    ...entryLimit(largestFile),
    ...(dataPath !== DATA_PATH && { dataPath }),
    keepsStandbyReads: standbyReads || isInFiles(standbyReadsSetting),
    disablesCache: risksTransitKeys && !keepCache && !isInFiles(cacheSetting),
  };
}

/**
 * Returns the config of the single server: the one from the Helm values, or the chart's default if that is not set.
 */
export async function sourceConfig(
  kube: KubeReader,
  { namespace, release }: Pick<RaftTarget, "namespace" | "release">,
  live: DesiredValues,
  { keepsStore = false }: StoreFacts = {},
): Promise<ServerConfig> {
  return singleServerConfig(effectiveValues(live), keepsStore) ?? defaultConfig(kube, namespace, release);
}

/**
 * Determines how followers will reach the first server. If a Raft config exists, the route is read from it.
 * Otherwise a route is chosen that bypasses the pods' HTTP proxy.
 */
export async function joinRoute(
  kube: KubeReader,
  server: Pick<RaftTarget, "namespace" | "release" | "tls">,
  live: DesiredValues,
): Promise<JoinRoute> {
  const { namespace, release } = server;
  const made = existingRaftConfig(live);
  if (made !== undefined) return readJoinRoute(made, release);
  const set = await kube.find<V1StatefulSet & KubeObject>(`${statefulSetsPath(namespace)}/${release}`);
  return set === undefined ? {} : routeBypassingProxy(await readPodProxy(kube, namespace, set), server);
}

/**
 * Returns the release's Raft config if its values already select Raft. A config that was derived from the
 * chart's default cannot be derived again, because the chart no longer renders that default.
 */
export function existingRaftConfig(release: DesiredValues): ServerConfig | undefined {
  return wantsRaft(release) ? haRaftConfig(effectiveValues(release)) : undefined;
}

/**
 * Reads the chart's default server config from the live ConfigMap. The chart renders it with a leading empty
 * line and no final line break. Both are normalised, so that the text is what a user would copy into Git.
 */
async function defaultConfig(kube: KubeReader, namespace: string, release: string): Promise<ServerConfig> {
  return configValue(
    renderedConfig(
      await kube.get<KubeObject>(`/api/v1/namespaces/${namespace}/configmaps/${configMapName(release)}`),
    ),
  );
}
