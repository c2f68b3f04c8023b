import { parseAllDocuments } from "yaml";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { GO_YAML } from "../values/goYaml.ts";

/** Returns the parts of an object that a chart can change: all but its identity and its status. */
export function contentOf(object: KubeObject): Record<string, unknown> {
  const { metadata, status: _status, kind: _kind, apiVersion: _version, ...rest } = object as NamedObject;
  return { metadata: { labels: metadata?.labels ?? {}, annotations: metadata?.annotations ?? {} }, ...rest };
}

type NamedObject = KubeObject & { readonly status?: unknown };

/**
 * Parses a Helm manifest into its objects.
 * @throws Error if the manifest cannot be parsed, without quoting it.
 */
export function objectsOf(manifest: string): KubeObject[] {
  const documents = parseAllDocuments(manifest, GO_YAML);
  if (!Array.isArray(documents)) return [];
  if (documents.some(({ errors }) => errors.length > 0)) {
    throw new Error("the manifest in Helm's record cannot be read as YAML");
  }
  return documents
    .map((document) => document.toJS() as KubeObject | null)
    .filter((object): object is KubeObject => typeof object?.kind === "string");
}
