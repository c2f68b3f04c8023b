import type { V1ObjectMeta, V1PodTemplateSpec } from "@kubernetes/client-node";
import type { PodIdentity } from "../cluster/networkPolicies.ts";

export type MeshMetadata = Required<Pick<V1ObjectMeta, "labels" | "annotations">>;

/**
 * Matches the labels and annotations of Istio, Linkerd, Kuma and Consul. They decide whether a pod gets a
 * proxy sidecar, and which ports bypass it.
 */
const MESH = /(^|\.)(istio\.io|linkerd\.io|kuma\.io|consul\.hashicorp\.com)\//;

/**
 * Labels and annotations that keep a pod out of every service mesh. A proxy sidecar would keep running after
 * the pod's work is done, and keep its volume attached (hazard F37).
 */
export const OUTSIDE_MESH: MeshMetadata = {
  labels: { "sidecar.istio.io/inject": "false", "kuma.io/sidecar-injection": "disabled" },
  annotations: {
    "sidecar.istio.io/inject": "false",
    "linkerd.io/inject": "disabled",
    "consul.hashicorp.com/connect-inject": "false",
  },
};

/**
 * Returns the service mesh labels and annotations of the server's pods. A pod that connects to the servers
 * needs the same ones, so that it gets the same proxy.
 */
export function meshMetadata(template: V1PodTemplateSpec | undefined): MeshMetadata {
  const { labels, annotations } = template?.metadata ?? {};
  return { labels: pickMeshKeys(labels), annotations: pickMeshKeys(annotations) };
}

/**
 * Adds an annotation with which an Istio pod bypasses its proxy for these addresses. It can then reach them
 * even if the mesh allows only registered destinations.
 */
export function bypassProxyFor(
  { labels, annotations }: MeshMetadata,
  addresses: readonly string[],
): MeshMetadata {
  const key = "traffic.sidecar.istio.io/excludeOutboundIPRanges";
  const ranges = [...new Set(addresses)].map((one) => `${one}/${one.includes(":") ? 128 : 32}`);
  if (ranges.length === 0) return { labels, annotations };
  return {
    labels,
    annotations: { ...annotations, [key]: [annotations[key], ...ranges].filter(Boolean).join(",") },
  };
}

/** Returns true if the pod is in Istio's ambient mode. The pod's label takes precedence over its namespace's. */
export function isAmbient({ labels, namespaceLabels }: PodIdentity): boolean {
  const key = "istio.io/dataplane-mode";
  return (labels[key] ?? namespaceLabels[key]) === "ambient";
}

function pickMeshKeys(metadata: Readonly<Record<string, string>> = {}): Record<string, string> {
  return Object.fromEntries(Object.entries(metadata).filter(([name]) => MESH.test(name)));
}
