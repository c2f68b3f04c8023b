// Reads the Kustomize patches in a HelmRelease's post-renderers. Flux applies them after the Helm values, so they win.
import { parseAllDocuments } from "yaml";
import { at, labelsAt, listAt, nameOf, textAt } from "../../cluster/fields.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { selectorMatchesLabels } from "../../cluster/selector.ts";
import type { FixedField } from "../delivery.ts";
import { GO_YAML } from "../values/goYaml.ts";
import type { HelmRelease } from "./helmRelease.ts";

/**
 * Returns the value that the last patch gives to a field of this object, if any patch sets it.
 * @param path the keys that lead to the field. A strategic merge patch does not replace a list, so it never matches an index.
 */
export function fixedByPostRenderer(
  { spec }: HelmRelease,
  object: KubeObject,
  path: readonly (string | number)[],
): FixedField | undefined {
  const patches = listAt(spec, "postRenderers").flatMap((renderer, n) =>
    listAt(renderer, "kustomize", "patches").map((patch, m) => ({
      patch,
      by: `spec.postRenderers[${n}].kustomize.patches[${m}] of the HelmRelease`,
    })),
  );
  return patches
    .flatMap(({ patch, by }) => valuesSetBy(patch, object, path).map((value) => ({ by, value })))
    .findLast(({ value }) => value !== undefined && value !== null);
}

function valuesSetBy(entry: unknown, object: KubeObject, path: readonly (string | number)[]): unknown[] {
  const target = at(entry, "target");
  const documents = parseAllDocuments(
    textAt(entry, "patch") === undefined ? "" : String(at(entry, "patch")),
    GO_YAML,
  );
  return documents.flatMap((document): unknown[] => {
    const patch: unknown = document.errors.length > 0 ? undefined : document.toJS();
    const isSelected =
      target === undefined
        ? at(patch, "kind") === object.kind && nameOf(patch) === nameOf(object)
        : selects(target, object);
    if (!isSelected) return [];
    if (Array.isArray(patch)) return patch.map((operation) => valueOfOperation(operation, path));
    return path.some((key) => typeof key === "number") ? [] : [at(patch, ...path)];
  });
}

/** Returns the value that an operation of a JSON patch gives to the field, by setting it or a map around it. */
function valueOfOperation(operation: unknown, path: readonly (string | number)[]): unknown {
  const keys = (textAt(operation, "path") ?? "").split("/").slice(1);
  const isSet = /^(?:add|replace)$/.test(textAt(operation, "op") ?? "");
  // Adding at an index inserts an item, and leaves the chart's items as they are.
  const inserts = at(operation, "op") === "add" && typeof path[keys.length - 1] === "number";
  return isSet && !inserts && keys.every((key, n) => key === String(path[n]))
    ? at(operation, "value", ...path.slice(keys.length))
    : undefined;
}

/** The names in a target are regular expressions. One that JavaScript cannot compile selects nothing. */
function selects(target: unknown, object: KubeObject): boolean {
  const [version = "", group = ""] = (object.apiVersion ?? "").split("/").reverse();
  const { kind = "", metadata } = object;
  const names = { group, version, kind, name: nameOf(object), namespace: metadata?.namespace ?? "" };
  return (
    Object.entries(names).every(([key, name]) => matches(textAt(target, key), name)) &&
    hasAll(textAt(target, "labelSelector"), labelsAt(object, "metadata", "labels")) &&
    hasAll(textAt(target, "annotationSelector"), labelsAt(object, "metadata", "annotations"))
  );
}

function matches(pattern: string | undefined, name: string): boolean {
  try {
    return !pattern || new RegExp(`^(?:${pattern})$`).test(name);
  } catch {
    return false;
  }
}

/** Evaluates a selector in the syntax of kubectl, such as `app=bao,tier in (a,b)`. */
function hasAll(selector: string | undefined, labels: Readonly<Record<string, string>>): boolean {
  const terms = (selector ?? "").match(/(?:[^,(]|\([^)]*\))+/g) ?? [];
  const matchExpressions = terms.map((term) => {
    const [, not, key, sign, rest = ""] = /^ *(!?)([\w./-]+) *(!=|==?|notin|in)?(.*)$/.exec(term) ?? [];
    const isNegated = not === "!" || sign === "!=" || sign === "notin";
    const [present, absent] = sign === undefined ? ["Exists", "DoesNotExist"] : ["In", "NotIn"];
    return { key, operator: isNegated ? absent : present, values: rest.match(/[\w.-]+/g) ?? [""] };
  });
  return selectorMatchesLabels({ matchExpressions }, labels);
}
