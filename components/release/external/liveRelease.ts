import type { V1StatefulSet } from "@kubernetes/client-node";
import { labelsAt, textAt } from "../../cluster/fields";
import type { KubeClient } from "../../cluster/kubeClient";
import type { KubeObject } from "../../cluster/kubeObject";
import { statefulSetsPath } from "../../cluster/paths";
import { sourceStorage } from "../../openbao/config/serverConfig";
import { haRaftConfig } from "../../openbao/config/targetValues";
import { heldPath, layerOf, layerPath } from "../helm/heldRelease";
import { helmOwnerOf } from "../helm/helmName";
import type { HelmRelease, ReleaseName } from "../helmRelease";

/**
 * The release as its live objects tell it, for whoever knows a HelmRelease: nobody hands over the values of a chart that
 * another tool applies. Undefined without the StatefulSet and the server's ConfigMap.
 */
export async function liveRelease(
  kube: KubeClient,
  { namespace, release: name }: Pick<ReleaseName, "namespace" | "release">,
): Promise<HelmRelease | undefined> {
  const [set, config, held, layer] = await Promise.all([
    kube.find<V1StatefulSet & KubeObject>(`${statefulSetsPath(namespace)}/${name}`),
    kube.find<KubeObject>(`/api/v1/namespaces/${namespace}/configmaps/${name}-config`),
    kube.find<KubeObject>(heldPath(namespace)),
    kube.find<KubeObject>(layerPath(namespace, "raft")),
  ]);
  if (set === undefined || config === undefined) return undefined;
  const rendered = renderedConfig(config);
  const generation = set.metadata?.generation ?? 0;
  const helmName = helmOwnerOf(set);
  return {
    metadata: {
      name,
      namespace,
      generation,
      annotations: held?.metadata?.annotations ?? {},
      // Who wrote the layer tells whether Raft came by this program.
      ...(layer?.metadata?.managedFields && { managedFields: layer.metadata.managedFields }),
    },
    spec: {
      ...(held !== undefined && { suspend: true }),
      values:
        renderedStorage(config) === "raft"
          ? raftValues(set, haRaftConfig(layerOf(layer)) ?? rendered)
          : { server: { standalone: { enabled: true } } },
      chart: { spec: chartOf(set) },
    },
    status: {
      // Helm's own name of the release, by which its record is found.
      ...(helmName !== undefined && { history: [{ name: helmName }] }),
      observedGeneration: generation,
      conditions: [{ type: "Ready", status: "True" }],
    },
  };
}

/** The text of the server's ConfigMap; empty when it has none. Never cut, unlike what is read for a report. */
export function renderedConfig(config: KubeObject): string {
  const text = (config as { data?: Record<string, string> }).data?.["extraconfig-from-values.hcl"];
  return `${(text ?? "").trim()}\n`;
}

/** While it is stopped it is one node that is asked for. */
function raftValues(set: V1StatefulSet, config: string | object): Record<string, unknown> {
  const ha = {
    enabled: true,
    replicas: set.spec?.replicas || 1,
    raft: { enabled: true, setNodeId: true, config },
  };
  return { server: { standalone: { enabled: false }, ha } };
}

/** The storage in the server's ConfigMap; undefined for a config that is not understood, which the gate judges. */
export function renderedStorage(config: KubeObject): string | undefined {
  try {
    return sourceStorage(renderedConfig(config)).type;
  } catch {
    return undefined;
  }
}

/** `openbao-0.29.2`, by which the chart marks its pods. */
function chartOf(set: V1StatefulSet): object {
  const label = labelsAt(set, "spec", "template", "metadata", "labels")["helm.sh/chart"];
  const [, chart, version] = /^(.+?)-(v?\d+\..*)$/.exec(label ?? "") ?? [];
  return { chart: chart ?? textAt(set, "metadata", "name") ?? "", version: version ?? "" };
}
