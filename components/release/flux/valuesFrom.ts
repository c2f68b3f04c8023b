import { parse } from "yaml";
import { at, booleanAt, listAt, textAt, isMap } from "../../cluster/fields.ts";
import { KubeError, type KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { clean } from "../../text/text.ts";
import { GO_YAML } from "../values/goYaml.ts";
import type { HelmRelease } from "./helmRelease.ts";

type Values = Record<string, unknown>;

/** The values that one ConfigMap or Secret in `spec.valuesFrom` contributes. */
interface Referred {
  readonly name: string;
  /**
   * The reference's `targetPath`. It is set if the object provides a single value and not a map of values.
   */
  readonly path?: readonly (string | number)[];
  readonly value?: unknown;
  /** The reason why the object could not be used, although Flux requires it. */
  readonly why?: string;
}

/**
 * Returns the HelmRelease with the field `merged` added. The values are merged as in Flux's helm-controller:
 * each object in `spec.valuesFrom` overrides the previous objects, and `spec.values` overrides them all.
 * @param namespace the HelmRelease's namespace, from which Flux reads the objects
 */
export async function withValuesFrom(
  kube: KubeReader,
  release: HelmRelease,
  namespace: string,
): Promise<HelmRelease> {
  const references = listAt(release, "spec", "valuesFrom");
  if (references.length === 0) return release;
  const found = await Promise.all(references.map((one) => readReference(kube, one, namespace)));
  const merged = {
    values: mergeReferences(found, release.spec?.values ?? {}),
    referred: mergeReferences(found, {}),
    unread: found.flatMap(({ name, why }) => (why === undefined ? [] : [clean(`${name} (${why})`)])),
    placed: found.flatMap(({ name, path, value }) =>
      path === undefined || value === undefined ? [] : [{ by: clean(name), path }],
    ),
  };
  return { ...release, merged };
}

function mergeReferences(all: readonly Referred[], own: Values): Values {
  // Flux writes a `targetPath` value into maps that may be shared with `spec.values`, so that value can
  // override `spec.values`. To reproduce this, work on a copy that may be modified.
  const inline = structuredClone(own);
  let values: Values = {};
  for (const { path, value, why } of all) {
    if (why !== undefined || value === undefined) continue;
    if (path === undefined) values = mergeMaps(values, structuredClone(value) as Values);
    else {
      values = mergeMaps(values, inline);
      putAt(values, path, value);
    }
  }
  return mergeMaps(values, inline);
}

/** Formats a `spec.valuesFrom` entry for messages, such as `ConfigMap/values-7b9f2`. */
export function referenceName(reference: unknown): string {
  return `${textAt(reference, "kind") ?? "?"}/${textAt(reference, "name") ?? "?"}`;
}

/** Splits a path such as `a.b[0].c` into its keys. `\.` is a literal dot inside a key. */
export function pathParts(path: string): (string | number)[] {
  return path
    .split(/(?<!\\)\./)
    .flatMap((part) => [
      part.replace(/(\[\d+\])+$/, "").replaceAll("\\.", "."),
      ...[...part.matchAll(/\[(\d+)\]/g)].map(([, index]) => Number(index)),
    ])
    .filter((part) => part !== "");
}

async function readReference(kube: KubeReader, reference: unknown, namespace: string): Promise<Referred> {
  const name = referenceName(reference);
  const found = await readReferenceText(kube, reference, namespace);
  if (found.text === undefined) return { name, ...found };
  const target = textAt(reference, "targetPath") ?? "";
  if (target !== "") {
    const isLiteral = booleanAt(reference, "literal") === true;
    return { name, path: pathParts(target), value: isLiteral ? found.text : typedText(found.text) };
  }
  const value = parseValuesMap(found.text);
  return value === undefined ? { name, why: "no map of values" } : { name, value };
}

/**
 * Reads the text that a `spec.valuesFrom` entry refers to. Returns `why` instead if Flux would fail on the
 * entry or this user may not read the object. Returns neither field if an optional object or key is missing.
 */
async function readReferenceText(
  kube: KubeReader,
  reference: unknown,
  namespace: string,
): Promise<{ readonly text?: string; readonly why?: string }> {
  const [kind, name] = [textAt(reference, "kind"), textAt(reference, "name") ?? ""];
  const key = textAt(reference, "valuesKey") ?? "values.yaml";
  const missing = (why: string) => (booleanAt(reference, "optional") === true ? {} : { why });
  if (kind !== "ConfigMap" && kind !== "Secret") return { why: "unknown kind" };
  const path = `/api/v1/namespaces/${namespace}/${kind.toLowerCase()}s/${encodeURIComponent(name)}`;
  try {
    const object = await kube.find<KubeObject>(path);
    if (object === undefined) return missing("missing");
    const text = at(object, "data", key);
    if (typeof text !== "string") return missing(`no key ${key}`);
    return { text: kind === "Secret" ? Buffer.from(text, "base64").toString("utf8") : text };
  } catch (error) {
    if (error instanceof KubeError && error.status === 403) return { why: "you may not read it" };
    throw error;
  }
}

/**
 * Parses YAML values, and returns undefined if they are not a valid map. The parser's error is discarded,
 * because it would quote the text, which may come from a Secret.
 */
function parseValuesMap(text: string): Values | undefined {
  try {
    const read: unknown = parse(text, GO_YAML);
    return read === null ? {} : isMap(read) ? read : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Merges two maps as Flux's MergeMaps does. A nested map is copied only if both sides have it; otherwise the
 * result shares it with the input.
 */
function mergeMaps(under: Values, over: Values): Values {
  const merged = { ...under };
  for (const [key, value] of Object.entries(over)) {
    const below = merged[key];
    merged[key] = isMap(below) && isMap(value) ? mergeMaps(below, value) : value;
  }
  return merged;
}

function putAt(into: Values | unknown[], [key, ...rest]: readonly (string | number)[], value: unknown): void {
  if (key === undefined) return;
  const node = into as Values;
  // Read only own properties, because a path may contain __proto__.
  const old = Object.hasOwn(node, key) ? node[key] : undefined;
  const next = typeof rest[0] === "number" ? (Array.isArray(old) ? old : []) : isMap(old) ? old : {};
  if (rest.length > 0) putAt(next as Values, rest, value);
  node[key] = rest.length > 0 ? next : value;
}

/** Converts text to a boolean, null or number as Helm's --set does. Quoted text stays a string. */
function typedText(text: string): unknown {
  const quoted = /^(["'])(.*)\1$/s.exec(text);
  if (quoted !== null) return quoted[2];
  if (text === "true" || text === "false") return text === "true";
  if (text === "null") return null;
  return /^(0|-?[1-9]\d*)$/.test(text) ? Number(text) : text;
}
