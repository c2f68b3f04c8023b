import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import type { Kustomization } from "./fluxObjects.ts";

/** A Flux source object, such as a GitRepository, from which Flux gets files or a chart. */
export interface FluxSource extends KubeObject {
  spec?: { suspend?: boolean };
  status?: {
    lastHandledReconcileAt?: string;
    artifact?: { revision?: string; metadata?: Record<string, string> };
  };
}

/** A reference to a Flux source, as it appears in a Kustomization or a HelmRelease. */
export interface SourceRef {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
}

const GROUP = "/apis/source.toolkit.fluxcd.io";
/** The API versions to try, in order. OCIRepository has v1 since Flux 2.6, and only v1beta2 before that. */
const VERSIONS = ["v1", "v1beta2"] as const;
const PLURALS: Readonly<Record<string, string>> = {
  GitRepository: "gitrepositories",
  OCIRepository: "ocirepositories",
  Bucket: "buckets",
  ExternalArtifact: "externalartifacts",
  HelmChart: "helmcharts",
};
/** The annotation in which `flux push artifact` records the commit that an artifact was built from. */
const ORIGIN = "org.opencontainers.image.revision";

/** Returns the Kustomization's source, or undefined if this program does not know its kind. */
export function sourceOf(owner: Kustomization, namespace: string): SourceRef | undefined {
  const { kind = "", name, namespace: elsewhere = namespace } = owner.spec?.sourceRef ?? {};
  return name === undefined || PLURALS[kind] === undefined ? undefined : { kind, namespace: elsewhere, name };
}

/** Returns the source's resource name as used in RBAC rules and API paths, such as `gitrepositories`. */
export function pluralOf({ kind }: SourceRef): string {
  return PLURALS[kind] ?? kind.toLowerCase();
}

/** Formats a source for messages, such as `gitrepositories/platform`. */
export function describeSource(ref: SourceRef): string {
  return `${pluralOf(ref)}/${ref.name}`;
}

/**
 * Reads the source and returns it with its API path, trying each API version in turn. Returns undefined if
 * the source does not exist.
 */
export async function findSource(
  kube: KubeReader,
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
 * Returns the Git commit of the source's artifact, or undefined if it names none. For any kind other than
 * GitRepository, only the recorded origin is used, because an OCI digest looks like a commit hash but is not
 * one.
 */
export function commitOf(source: FluxSource, { kind }: Pick<SourceRef, "kind">): string | undefined {
  const { revision, metadata } = source.status?.artifact ?? {};
  const origin = kind === "GitRepository" ? revision : metadata?.[ORIGIN];
  return /(?:^|[@:/])([0-9a-f]{64}|[0-9a-f]{40})$/.exec(origin ?? "")?.[1];
}
