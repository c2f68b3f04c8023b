// Compares the live objects with the chart for stage land, by the same rules as check live-edits: a difference counts only
// if the next upgrade would undo it, and the user has not given it up.
import { describeOwner, managersAt, managersOf, toFieldOwner } from "../../cluster/fieldOwners.ts";
import { nameOf, numberAt } from "../../cluster/fields.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { titleOf, type Edit } from "../../release/edits/edit.ts";
import { isGivenUp } from "../../release/edits/lostEdits.ts";
import { isChartApplier } from "../../release/edits/objectEdits.ts";
import type { Drift } from "../../release/landing.ts";
import { objectsOf } from "../../release/record/manifestObjects.ts";
import type { Release } from "../../release/release.ts";
import type { StepContext } from "../../run/step.ts";

export interface ObjectComparison {
  readonly drift: readonly Drift[];
  readonly compared: readonly string[];
  readonly left: readonly string[];
}

/** @param manifest the manifest of Helm's newest revision */
export async function compareObjects(
  { kube, input }: StepContext<"discardEdits">,
  release: Release,
  manifest: string,
): Promise<ObjectComparison> {
  const objects = objectsOf(manifest);
  const { edits, compared, left, whyNot } = await deliveryOf(input).undoneEdits(kube, input, release);
  if (whyNot !== undefined) return { drift: [], compared: [], left: objects.map(titleOf) };
  const drift = edits.filter((edit) => !isGivenUp(edit, input)).map(driftOf);
  // The number of replicas is no edit while the migration sets it. From now on, the next upgrade does.
  const set = objects.find((one) => one.kind === "StatefulSet" && nameOf(one) === input.release);
  if (set !== undefined && (numberAt(set, "spec", "replicas") ?? input.replicas) !== input.replicas)
    drift.unshift({ part: "objects", object: titleOf(set), field: "spec.replicas", how: "different" });
  return { drift, compared, left };
}

/** Names only the managers of the field itself. A field that was removed has none. */
function driftOf({ object, field, path, how }: Edit): Drift {
  const names = how === "gone" ? [] : managersAt(object, path).filter((name) => !isChartApplier(name));
  const writers = managersOf(object)
    .map(toFieldOwner)
    .filter(({ manager }) => names.includes(manager));
  return {
    part: "objects",
    object: titleOf(object),
    field: field === "" ? "(all)" : field,
    how: how === "extra" ? "added" : how,
    ...(writers.length > 0 && { by: writers.map(describeOwner).join(", ") }),
  };
}
