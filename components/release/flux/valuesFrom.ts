import { parse } from "yaml";
import { at, booleanAt, listAt, textAt, isMap } from "../../cluster/fields";
import { KubeError, type KubeClient } from "../../cluster/kubeClient";
import type { KubeObject } from "../../cluster/kubeObject";
import { clean } from "../../cluster/text";
import { GO_YAML } from "../values/goYaml";
import type { HelmRelease } from "../helmRelease";

type Values = Record<string, unknown>;

/** What one object of `spec.valuesFrom` adds. */
interface Referred {
  readonly name: string;
  /** Where its text is one value. */
  readonly path?: readonly (string | number)[];
  readonly value?: unknown;
  /** Why it adds nothing, though Flux asks for it. */
  readonly why?: string;
}

/**
 * The HelmRelease with `merged`, made as Flux's helm-controller makes it: each object of `spec.valuesFrom` over the one
 * before, and `spec.values` over all.
 * @param namespace of the HelmRelease: Flux reads the objects there
 */
export async function withValuesFrom(
  kube: KubeClient,
  release: HelmRelease,
  namespace: string,
): Promise<HelmRelease> {
  const references = listAt(release, "spec", "valuesFrom");
  if (references.length === 0) return release;
  const found = await Promise.all(references.map((one) => readReference(kube, one, namespace)));
  const merged = {
    values: composed(found, release.spec?.values ?? {}),
    referred: composed(found, {}),
    unread: found.flatMap(({ name, why }) => (why === undefined ? [] : [clean(`${name} (${why})`)])),
    placed: found.flatMap(({ name, path, value }) =>
      path === undefined || value === undefined ? [] : [{ by: clean(name), path }],
    ),
  };
  return { ...release, merged };
}

function composed(all: readonly Referred[], own: Values): Values {
  // Flux writes a single value into maps that may be those of `spec.values`: so it can win over them. This copy may be
  // written to.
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

/** `ConfigMap/values-7b9f2`. */
export function referenceName(reference: unknown): string {
  return `${textAt(reference, "kind") ?? "?"}/${textAt(reference, "name") ?? "?"}`;
}

/** The keys of a path such as `a.b[0].c`, in which `\.` is a dot inside a name. */
export function pathParts(path: string): (string | number)[] {
  return path
    .split(/(?<!\\)\./)
    .flatMap((part) => [
      part.replace(/(\[\d+\])+$/, "").replaceAll("\\.", "."),
      ...[...part.matchAll(/\[(\d+)\]/g)].map(([, index]) => Number(index)),
    ])
    .filter((part) => part !== "");
}

async function readReference(kube: KubeClient, reference: unknown, namespace: string): Promise<Referred> {
  const name = referenceName(reference);
  const found = await textOf(kube, reference, namespace);
  if (found.text === undefined) return { name, ...found };
  const target = textAt(reference, "targetPath") ?? "";
  if (target !== "") {
    const isLiteral = booleanAt(reference, "literal") === true;
    return { name, path: pathParts(target), value: isLiteral ? found.text : typedText(found.text) };
  }
  const value = mapIn(found.text);
  return value === undefined ? { name, why: "no map of values" } : { name, value };
}

/** `why` where Flux could not go on, or this user may not look; neither where there is nothing, and need not be. */
async function textOf(
  kube: KubeClient,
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

/** A parser's message would quote the text, which may be a Secret's. */
function mapIn(text: string): Values | undefined {
  try {
    const read: unknown = parse(text, GO_YAML);
    return read === null ? {} : isMap(read) ? read : undefined;
  } catch {
    return undefined;
  }
}

/** As Flux's MergeMaps: only maps that both have are made anew. */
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
  // Not what every object inherits: a path may name __proto__.
  const old = Object.hasOwn(node, key) ? node[key] : undefined;
  const next = typeof rest[0] === "number" ? (Array.isArray(old) ? old : []) : isMap(old) ? old : {};
  if (rest.length > 0) putAt(next as Values, rest, value);
  node[key] = rest.length > 0 ? next : value;
}

/** The type that Helm's --set gives a text: one in quotes stays text. */
function typedText(text: string): unknown {
  const quoted = /^(["'])(.*)\1$/s.exec(text);
  if (quoted !== null) return quoted[2];
  if (text === "true" || text === "false") return text === "true";
  if (text === "null") return null;
  return /^(0|-?[1-9]\d*)$/.test(text) ? Number(text) : text;
}
