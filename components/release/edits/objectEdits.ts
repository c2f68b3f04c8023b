import { dryRun } from "../../cluster/dryRun.ts";
import { managersAt, managersOf } from "../../cluster/fieldOwners.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { record } from "../../openbao/openBaoStatus.ts";
import { contentOf } from "../record/manifestObjects.ts";
import { exactPatch } from "../values/originalValues.ts";
import { afterApply, type ApplyMethod } from "./afterApply.ts";
import { hiddenTexts } from "./describeEdit.ts";
import { editsBetween, isSetByHand, overlaps, type Edit } from "./edit.ts";

/** Shorter texts are too likely to be ordinary words of a message. */
const MIN_SECRET_LENGTH = 6;

/**
 * Returns the edits of one live object that applying `wanted` would undo. A dry run confirms them, because the API
 * server adds its defaults again, and a mutating webhook repeats its changes.
 */
export async function objectEdits(
  kube: KubeReader,
  namespace: string,
  wanted: KubeObject,
  live: KubeObject,
  method: ApplyMethod,
): Promise<Edit[]> {
  const predicted = record(afterApply(contentOf(wanted), contentOf(live), method, live.kind ?? ""));
  // A controller writes its own labels and annotations again if an apply removes them.
  const suspected = editsBetween(live, predicted).filter(
    (edit) => edit.how !== "extra" || !edit.path.includes("metadata") || isSetByHand(edit),
  );
  if (suspected.length === 0) return [];
  const patch = exactPatch(contentOf(live), predicted) ?? {};
  const { stored, answer, words, status } = await dryRun(kube, namespace, { object: live, patch });
  if (stored === undefined) {
    const edits = suspected.filter(hasOtherAuthor);
    // HTTP 403 is also the answer to a user who may not patch the object, which says nothing about the apply.
    const isRejected = answer === "refused" && (status !== 403 || / denied /.test(words));
    return isRejected ? withRejection(edits, words, wanted) : edits;
  }
  return editsBetween(live, contentOf(stored)).filter((edit) => suspected.some((one) => overlaps(one, edit)));
}

/** Marks the edits beside the field that the API server names, or all of them if it names none of those. */
function withRejection(edits: readonly Edit[], message: string, manifest: KubeObject): Edit[] {
  // The API server and its webhooks may quote the values that they reject.
  const words = edits
    .flatMap(({ path, live, wanted }) => [...hiddenTexts(path, live), ...hiddenTexts(path, wanted)])
    .filter((text) => text.length >= MIN_SECRET_LENGTH)
    .reduce((all, text) => all.replaceAll(text, "..."), message);
  const isNamed = ({ path }: Edit): boolean =>
    path.slice(-2).some((key) => typeof key === "string" && key !== "spec" && words.includes(`.${key}`));
  const causes = edits.some(isNamed) ? edits.filter(isNamed) : edits;
  return edits.map((edit) => (causes.includes(edit) ? { ...edit, rejection: { words, manifest } } : edit));
}

/**
 * Tells an edit from a default or a webhook's change when no dry run is possible. Such a change has either no field
 * manager, or the field manager of the tool that applied the chart.
 */
function hasOtherAuthor(edit: Edit): boolean {
  const { object, path, how, field } = edit;
  if (how === "extra") return isSetByHand(edit) && !field.endsWith(".protocol");
  if (how === "gone" || managersOf(object).length === 0) return true;
  return managersAt(object, path).some((manager) => !isChartApplier(manager));
}

export function isChartApplier(manager: string): boolean {
  return /helm|^argocd-(?:application-)?controller$/i.test(manager);
}
