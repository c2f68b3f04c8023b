// Decides which fields the rules in an Application's `ignoreDifferences` cover.
import { isDeepStrictEqual } from "node:util";
import { managersAt } from "../../cluster/fieldOwners.ts";
import { at, listAt, nameOf, textAt, textsAt } from "../../cluster/fields.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import type { Edit } from "../edits/edit.ts";

/** Returns the rules that apply to an object. A rule without a group is about the core API group. */
export function rulesFor(application: unknown, object: KubeObject): unknown[] {
  const [, group = ""] = (object.apiVersion ?? "").split("/").reverse();
  return listAt(application, "spec", "ignoreDifferences").filter(
    (rule) =>
      [group, "*"].includes(textAt(rule, "group") ?? "") &&
      [object.kind, "*"].includes(textAt(rule, "kind")) &&
      [nameOf(object), ""].includes(textAt(rule, "name") ?? "") &&
      [object.metadata?.namespace, ""].includes(textAt(rule, "namespace") ?? ""),
  );
}

export function mayCover(rule: unknown, edit: Edit): boolean {
  const ignoredManagers = textsAt(rule, "managedFieldsManagers");
  return (
    textsAt(rule, "jsonPointers").some((pointer) => pointsAt(pointer, edit)) ||
    textsAt(rule, "jqPathExpressions").some((expression) => maySelect(expression, edit)) ||
    managersAt(edit.object, edit.path).some((manager) => ignoredManagers.includes(manager))
  );
}

/** Returns true if a JSON pointer leads to the edited field, or to something that contains it. */
function pointsAt(pointer: string, { object, path }: Edit): boolean {
  const keys = pointer
    .split("/")
    .slice(1)
    .map((key) => key.replaceAll("~1", "/").replaceAll("~0", "~"));
  let value: unknown = object;
  return keys.every((key, n) => {
    const step = path[n];
    value = at(value, Array.isArray(value) ? Number(key) : key);
    // The edit of an item that was removed has no live item.
    return typeof step === "object"
      ? step.item === undefined || isDeepStrictEqual(step.item, value)
      : step === key;
  });
}

/**
 * A jq expression is not evaluated. It may select a field if all of its keys outside a `select` lead to that field,
 * through the items whose names it asks for.
 */
function maySelect(expression: string, { path }: Edit): boolean {
  const names = path.map((step) => (typeof step === "string" ? undefined : textAt(step.item, "name")));
  const simplified = expression
    .replace(/select\( ?\.name ?== ?"([^"]*)" ?\)/g, (_, name: string) =>
      names.includes(name) ? "" : ".otherItem",
    )
    .replace(/select\(.*\)|"[^"]*"/g, "");
  return simplified
    .split(",")
    .some((part) => (part.match(/(?<=\.)[A-Za-z]\w*/g) ?? []).every((key) => path.includes(key)));
}
