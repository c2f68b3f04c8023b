// Tells the user how to undo an edit by hand, because the API server would reject an apply of the chart on top of it.
import { at, isMap, nameOf } from "../../cluster/fields.ts";
import { kubectl } from "../../config/commands.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import { clean } from "../../text/text.ts";
import { hiddenTexts } from "./describeEdit.ts";
import { placeOf, type Edit } from "./edit.ts";
import { mayReplacePods } from "../../cluster/updateStrategy.ts";

const MAX_PATCH_LENGTH = 600;

export function howToUndo(edits: readonly Edit[]): RemedyPart[] {
  const remedies = edits.map((edit): RemedyPart[] => {
    const { object, rejection } = edit;
    if (rejection === undefined) return [];
    const target = [(object.kind ?? "").toLowerCase(), nameOf(object)];
    const patch = undoingPatch(edit, rejection.manifest);
    const restarts =
      at(object, "spec", "updateStrategy") !== undefined && mayReplacePods(object)
        ? " That restarts its pods."
        : "";
    return patch === undefined
      ? [
          `To undo the edit, give ${clean(placeOf(edit))} the value from the release's manifest again, and remove what was put in its place.${restarts}`,
          kubectl(["edit", ...target]),
        ]
      : [`To undo the edit:${restarts}`, kubectl(["patch", ...target, "--type=json", "-p", patch])];
  });
  return [...new Map(remedies.map((remedy) => [JSON.stringify(remedy), remedy])).values()].flat();
}

/**
 * Returns a JSON patch that gives the map around the edited field the chart's content, because the field that conflicts
 * with the chart's is usually its neighbour. Returns undefined if that content is large, or may be secret.
 */
function undoingPatch({ object, path }: Edit, manifest: unknown): string | undefined {
  let [live, wanted, pointer]: [unknown, unknown, string] = [object, manifest, ""];
  for (const step of path.slice(0, -1)) {
    const index = typeof step === "string" || !Array.isArray(live) ? -1 : indexOf(live, step.item);
    const key = typeof step === "string" ? step : index;
    const name = typeof step === "string" ? undefined : at(step.item, "name");
    wanted =
      name !== undefined && Array.isArray(wanted)
        ? wanted.find((one) => at(one, "name") === name)
        : Reflect.get(Object(wanted), key);
    live = Reflect.get(Object(live), key);
    pointer += `/${String(key).replaceAll("~", "~0").replaceAll("/", "~1")}`;
  }
  const patch = JSON.stringify([{ op: "replace", path: pointer, value: wanted }]);
  const isShown = isMap(wanted) && isMap(live) && hiddenTexts(path.slice(0, -1), wanted).length === 0;
  return isShown && path.length > 2 && patch.length <= MAX_PATCH_LENGTH ? patch : undefined;
}

function indexOf(list: readonly unknown[], item: unknown): number {
  return list.findIndex((one) => JSON.stringify(one) === JSON.stringify(item));
}
