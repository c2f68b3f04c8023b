import type { V1ObjectMeta, V1PodTemplateSpec } from "@kubernetes/client-node";

export type MeshWords = Required<Pick<V1ObjectMeta, "labels" | "annotations">>;

/** Of Istio, Linkerd, Kuma and Consul: whether a pod gets a proxy beside it, and which ports go past that. */
const MESH = /(^|\.)(istio\.io|linkerd\.io|kuma\.io|consul\.hashicorp\.com)\//;

/** For a pod that talks to nobody. A proxy would run on when the pod's work is done, and hold its volume (hazard F37). */
export const OUTSIDE_MESH: MeshWords = {
  labels: { "sidecar.istio.io/inject": "false", "kuma.io/sidecar-injection": "disabled" },
  annotations: {
    "sidecar.istio.io/inject": "false",
    "linkerd.io/inject": "disabled",
    "consul.hashicorp.com/connect-inject": "false",
  },
};

/**
 * The labels and annotations that decide whether the server's pods get a service mesh's proxy. A pod that talks to them
 * needs the same.
 */
export function meshWords(template: V1PodTemplateSpec | undefined): MeshWords {
  const { labels, annotations } = template?.metadata ?? {};
  return { labels: ofMesh(labels), annotations: ofMesh(annotations) };
}

/** Lets a pod in Istio's mesh reach these addresses outside it, also where the mesh allows only what it knows. */
export function pastProxy({ labels, annotations }: MeshWords, addresses: readonly string[]): MeshWords {
  const key = "traffic.sidecar.istio.io/excludeOutboundIPRanges";
  const ranges = [...new Set(addresses)].map((one) => `${one}/${one.includes(":") ? 128 : 32}`);
  if (ranges.length === 0) return { labels, annotations };
  return {
    labels,
    annotations: { ...annotations, [key]: [annotations[key], ...ranges].filter(Boolean).join(",") },
  };
}

function ofMesh(words: Readonly<Record<string, string>> = {}): Record<string, string> {
  return Object.fromEntries(Object.entries(words).filter(([name]) => MESH.test(name)));
}
