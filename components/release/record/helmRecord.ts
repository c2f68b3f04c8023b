import { gunzipSync, gzipSync } from "node:zlib";
import { at, listAt } from "../../cluster/fields.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { record } from "../../openbao/openBaoStatus.ts";
import type { HelmPlace } from "./helmName.ts";
import { secretsPath } from "../../cluster/paths.ts";

/**
 * The label that marks a Helm revision as created by this program. Helm copies labels to later revisions, so
 * the label's value names the one revision that it applies to.
 */
export const REVISION_LABEL = "openbao-raft-migration";

const MAX_BYTES = 64 << 20;

/**
 * A revision of a Helm release, as described by the labels of its Secret. The Secret's content is not
 * decoded.
 */
export interface HelmRevision {
  readonly revision: number;
  /** Helm's status, such as deployed, superseded, failed or pending-upgrade. */
  readonly status: string;
  /** True if this program created the revision. */
  readonly ours: boolean;
  readonly secret: ReleaseSecret;
}

interface ReleaseSecret extends KubeObject {
  type?: string;
  data?: Record<string, string>;
}

/** The parts of Helm's record of one revision that this program reads. The values may contain secrets. */
export interface HelmRecord {
  /** The values that the user gave. */
  readonly config: Readonly<Record<string, unknown>>;
  /** The chart as it was installed; without its subcharts, which Helm does not record. */
  readonly chart: Readonly<Record<string, unknown>>;
  /** What was applied, as YAML. */
  readonly manifest: string;
  /** The chart's hooks, each as YAML. They are not part of the manifest. */
  readonly hooks: readonly string[];
  /**
   * True if Helm 4 used server-side apply. It then does so for later upgrades too, and reports a conflict for
   * a field that has another manager.
   */
  readonly serverSide: boolean;
}

/**
 * Returns the revisions of a release, oldest first. The list is empty if Helm has no such release.
 * @param all true to include superseded revisions. @default false
 */
export async function helmRevisions(
  kube: KubeReader,
  { namespace, name }: HelmPlace,
  all = false,
): Promise<HelmRevision[]> {
  const selector = `owner=helm,name=${name}${all ? "" : ",status!=superseded"}`;
  const secrets = await kube.list<ReleaseSecret>(secretsPath(namespace), { labelSelector: selector });
  return secrets
    .flatMap((secret) => {
      const labels = secret.metadata?.labels ?? {};
      const revision = Number(labels["version"]);
      if (secret.type !== "helm.sh/release.v1" || !Number.isInteger(revision)) return [];
      const ours = labels[REVISION_LABEL] === labelFor(revision);
      return [{ revision, status: labels["status"] ?? "unknown", ours, secret }];
    })
    .sort((a, b) => a.revision - b.revision);
}

export function labelFor(revision: number): string {
  return `v${revision}`;
}

export function isPending({ status }: Pick<HelmRevision, "status">): boolean {
  return status.startsWith("pending-") || status === "uninstalling";
}

/**
 * Returns the revision whose values are in effect. As in Helm, that is the newest deployed revision, or the
 * newest revision if none is deployed.
 */
export function deployedOf(revisions: readonly HelmRevision[]): HelmRevision | undefined {
  return revisions.findLast(({ status }) => status === "deployed") ?? revisions.at(-1);
}

/**
 * Decodes Helm's record of a revision.
 * @throws Error if the record cannot be decoded. The message quotes nothing from the record.
 */
export function helmRecord({ secret }: HelmRevision): HelmRecord {
  const read = decodeRelease(secret);
  const { config, chart, manifest, apply_method: method } = read;
  return {
    config: record(config),
    chart: record(chart),
    manifest: typeof manifest === "string" ? manifest : "",
    hooks: listAt(read, "hooks")
      .map((hook) => at(hook, "manifest"))
      .filter((text) => typeof text === "string"),
    serverSide: method === "ssa",
  };
}

/** Returns a copy of the revision's Secret with a new status, encoded as Helm would write it. */
export function withStatus({ secret, revision }: HelmRevision, status: string, why: string): ReleaseSecret {
  const read = decodeRelease(secret);
  const info = { ...record(read["info"]), status, description: why };
  const text = gzipSync(JSON.stringify({ ...read, info })).toString("base64");
  return {
    ...secret,
    metadata: {
      ...secret.metadata,
      labels: { ...secret.metadata?.labels, status, version: String(revision) },
    },
    data: { ...secret.data, release: Buffer.from(text).toString("base64") },
  };
}

/**
 * Decodes a Helm release Secret. The record is JSON, which Helm gzips and base64-encodes, and Kubernetes
 * base64-encodes again.
 */
function decodeRelease(secret: ReleaseSecret): Record<string, unknown> {
  try {
    const helm = Buffer.from(secret.data?.["release"] ?? "", "base64").toString("latin1");
    const packed = Buffer.from(helm, "base64");
    const text = packed[0] === 0x1f ? gunzipSync(packed, { maxOutputLength: MAX_BYTES }) : packed;
    return record(JSON.parse(text.toString("utf8")));
  } catch {
    // Discard the parser's message, because it would quote the record, which may contain secrets.
    throw new Error(`Helm's record in Secret "${secret.metadata?.name}" cannot be read`);
  }
}
