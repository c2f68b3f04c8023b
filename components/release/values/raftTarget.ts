import type { V1StatefulSet } from "@kubernetes/client-node";
import { statefulSetsPath } from "../../cluster/paths";
import { readPodProxy } from "../../cluster/podProxy";
import type { KubeClient } from "../../cluster/kubeClient";
import type { KubeObject } from "../../cluster/kubeObject";
import type { TlsConfig } from "../../config/platformConfig";
import { raftTiming } from "../../config/raftClusterConfig";
import { chartConfig } from "../../openbao/config/chartConfig";
import type { ServerConfig } from "../../openbao/config/configBlocks";
import { routeOf, routePast } from "../../openbao/config/joinRoute";
import { joinTrust, type JoinRoute } from "../../openbao/config/retryJoin";
import { haRaftConfig, standaloneConfig } from "../../openbao/config/targetValues";
import { entryLimit } from "../../run/entrySize";
import { askedValues, type HelmRelease, wantsRaft } from "../helmRelease";
import { renderedConfig } from "../external/liveRelease";

/** What the Raft config depends on besides the live one: of the config, or of a step's input. */
export interface RaftTarget {
  readonly namespace: string;
  readonly release: string;
  readonly replicas: number;
  readonly performanceMultiplier?: number | undefined;
  readonly tls?: TlsConfig | undefined;
}

/**
 * `server.ha.raft.config`, made from the live standalone config, which stays in the release beside it.
 * @param largest bytes of the largest file in the file storage
 * @throws ServerConfigError when the config is absent or not understood; KubeError when it cannot be read.
 */
export async function raftTarget(
  kube: KubeClient,
  { namespace, release, replicas, performanceMultiplier, tls }: RaftTarget,
  live: HelmRelease,
  largest: number,
): Promise<ServerConfig> {
  const route = await joinRoute(kube, { namespace, release, tls }, live);
  const raftOf = (source: ServerConfig) =>
    chartConfig(source, askedValues(live), {
      namespace,
      release,
      replicas,
      ...entryLimit(largest),
      ...raftTiming(performanceMultiplier),
      ...joinTrust(tls),
      ...route,
    });
  const standalone = standaloneConfig(askedValues(live));
  if (standalone !== undefined) return raftOf(standalone);
  return madeConfig(live) ?? raftOf(await defaultConfig(kube, namespace, release));
}

/** The config of the server on file storage: that of the values, or else the chart's default. */
export async function sourceConfig(
  kube: KubeClient,
  { namespace, release }: Pick<RaftTarget, "namespace" | "release">,
  live: HelmRelease,
): Promise<ServerConfig> {
  return standaloneConfig(askedValues(live)) ?? defaultConfig(kube, namespace, release);
}

/** How followers will reach the first server: as the Raft config says where there is one, else past the pods' proxy. */
export async function joinRoute(
  kube: KubeClient,
  server: Pick<RaftTarget, "namespace" | "release" | "tls">,
  live: HelmRelease,
): Promise<JoinRoute> {
  const { namespace, release } = server;
  const made = madeConfig(live);
  if (made !== undefined) return routeOf(made, release);
  const set = await kube.find<V1StatefulSet & KubeObject>(`${statefulSetsPath(namespace)}/${release}`);
  return set === undefined ? {} : routePast(await readPodProxy(kube, namespace, set), server);
}

/**
 * The config that was made from the chart's default. Once the release is on Raft, the chart no longer renders that
 * default.
 */
export function madeConfig(release: HelmRelease): ServerConfig | undefined {
  return wantsRaft(release) ? haRaftConfig(askedValues(release)) : undefined;
}

/**
 * The chart's own default, where the values do not set one. The chart renders it with an empty line before it and no line
 * break at its end; without both it is what a user copies into Git.
 */
async function defaultConfig(kube: KubeClient, namespace: string, release: string): Promise<ServerConfig> {
  return renderedConfig(
    await kube.get<KubeObject>(`/api/v1/namespaces/${namespace}/configmaps/${release}-config`),
  );
}
