import type { KubeClient } from "../../cluster/kubeClient";
import type { KubeObject } from "../../cluster/kubeObject";
import type { Kustomization } from "./fluxObjects";

/** Where Flux takes files or a chart from. */
export interface FluxSource extends KubeObject {
  spec?: { suspend?: boolean };
  status?: {
    lastHandledReconcileAt?: string;
    artifact?: { revision?: string; metadata?: Record<string, string> };
  };
}

/** Names a source, as a Kustomization or a HelmRelease does. */
export interface SourceRef {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
}

const GROUP = "/apis/source.toolkit.fluxcd.io";
/** Flux has had v1 of an OCIRepository since 2.6, and the older version before that. */
const VERSIONS = ["v1", "v1beta2"] as const;
const PLURALS: Readonly<Record<string, string>> = {
  GitRepository: "gitrepositories",
  OCIRepository: "ocirepositories",
  Bucket: "buckets",
  ExternalArtifact: "externalartifacts",
  HelmChart: "helmcharts",
};
/** Where `flux push artifact` notes the commit that an artifact was made from. */
const ORIGIN = "org.opencontainers.image.revision";

/** The Kustomization's source; undefined for a kind that is not known here. */
export function sourceOf(owner: Kustomization, namespace: string): SourceRef | undefined {
  const { kind = "", name, namespace: elsewhere = namespace } = owner.spec?.sourceRef ?? {};
  return name === undefined || PLURALS[kind] === undefined ? undefined : { kind, namespace: elsewhere, name };
}

/** `gitrepositories`, as rights name the kind. */
export function pluralOf({ kind }: SourceRef): string {
  return PLURALS[kind] ?? kind.toLowerCase();
}

/** `gitrepositories/platform`, for messages. */
export function sourceWords(ref: SourceRef): string {
  return `${pluralOf(ref)}/${ref.name}`;
}

/** The source with its API path, at the first version that this cluster serves; undefined when there is none. */
export async function findSource(
  kube: KubeClient,
  ref: SourceRef,
): Promise<{ readonly path: string; readonly object: FluxSource } | undefined> {
  const place = `namespaces/${encodeURIComponent(ref.namespace)}/${pluralOf(ref)}/${encodeURIComponent(ref.name)}`;
  for (const version of VERSIONS) {
    const path = `${GROUP}/${version}/${place}`;
    const object = await kube.find<FluxSource>(path);
    if (object !== undefined) return { path, object };
  }
  return undefined;
}

/**
 * Pure: the Git commit that a source holds, or undefined where its revision names none. The digest of an OCI artifact
 * is as long as a commit's and is none: there only the noted origin counts.
 */
export function commitOf(source: FluxSource, { kind }: Pick<SourceRef, "kind">): string | undefined {
  const { revision, metadata } = source.status?.artifact ?? {};
  const said = kind === "GitRepository" ? revision : metadata?.[ORIGIN];
  return /(?:^|[@:/])([0-9a-f]{64}|[0-9a-f]{40})$/.exec(said ?? "")?.[1];
}
