import type { V1StatefulSet } from "@kubernetes/client-node";
import { chartIn } from "../chart/chartVersion.ts";
import { KubeError, type KubeReader } from "../cluster/kubeClient.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import { statefulSetsPath } from "../cluster/paths.ts";
import type { ServerConfig } from "../openbao/config/configBlocks.ts";
import { sourceStorage } from "../openbao/config/serverConfig.ts";
import { haRaftConfig } from "../openbao/config/targetValues.ts";
import { helmOwnerOf } from "./record/helmName.ts";
import type { ReleaseName, Release } from "./release.ts";
import { pauseSecretPath, storedState } from "./pause/pauseSecret.ts";
import { layerOf, layerPath } from "./values/layers.ts";
import { configValue } from "../openbao/config/configValue.ts";
import { raftValues, STANDALONE_VALUES } from "../chart/modes.ts";
import { CONFIG_KEY, configMapName } from "../chart/objects.ts";

/**
 * Reconstructs the release from its live objects. This is necessary because
 * the values of a chart that an external tool deploys cannot be read. Returns undefined if the StatefulSet or
 * the server's ConfigMap is missing.
 */
export async function liveRelease(
  kube: KubeReader,
  { namespace, release: name }: Pick<ReleaseName, "namespace" | "release">,
): Promise<Release | undefined> {
  const [set, config, pauseSecret, layer] = await Promise.all([
    kube.find<V1StatefulSet & KubeObject>(`${statefulSetsPath(namespace)}/${name}`),
    kube.find<KubeObject>(`/api/v1/namespaces/${namespace}/configmaps/${configMapName(name)}`),
    kube.find<KubeObject>(pauseSecretPath(namespace)),
    kube.find<KubeObject>(layerPath(namespace, "raft")),
  ]);
  if (set === undefined || config === undefined) return undefined;
  const rendered = renderedConfig(config);
  // A StatefulSet that is scaled to zero counts as one desired replica.
  const replicas = set.spec?.replicas || 1;
  const generation = set.metadata?.generation ?? 0;
  return {
    name,
    values:
      renderedStorage(config) === "raft"
        ? raftValues(haRaftConfig(layerOf(layer)) ?? configValue(rendered), replicas)
        : STANDALONE_VALUES,
    chart: chartIn(set) ?? { name, version: "" },
    ...storedState(pauseSecret, layer),
    lastApply: { ready: "True", hasAppliedObjects: true, generation, observedGeneration: generation },
    helmRecord: { name: helmOwnerOf(set) },
  };
}

/** Throws the error for a release that `liveRelease` did not find. */
export function noServer({ namespace, release }: Pick<ReleaseName, "namespace" | "release">): never {
  throw new KubeError(
    `namespace "${namespace}" has no StatefulSet "${release}" with a ConfigMap "${configMapName(release)}"`,
    404,
    "NotFound",
  );
}

/**
 * Returns the server config from the chart's ConfigMap, or only a line break if there is none. Unlike text
 * that is read for a report, it is never truncated.
 */
export function renderedConfig(config: KubeObject): string {
  const text = (config as { data?: Record<string, string> }).data?.[CONFIG_KEY];
  return `${(text ?? "").trim()}\n`;
}

/**
 * Returns the storage type in the server's ConfigMap, or undefined if the config cannot be parsed. The
 * preflight checks report such a config.
 */
export function renderedStorage(config: KubeObject): string | undefined {
  return storageTypeIn(renderedConfig(config));
}

export function storageTypeIn(config: ServerConfig): string | undefined {
  try {
    return sourceStorage(config).type;
  } catch {
    return undefined;
  }
}
