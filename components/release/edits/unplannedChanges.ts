// Compares the server's objects before and after an apply whose manifest this program cannot see.
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { contentOf } from "../record/manifestObjects.ts";
import type { ReleaseName } from "../release.ts";
import { raftForm } from "../values/raftObjects.ts";
import { CONFIG_FIELD, editsBetween, isSetByHand, overlaps, wholeObject, type Edit } from "./edit.ts";
import { liveObject } from "./liveObject.ts";
import { record } from "../../openbao/openBaoStatus.ts";
import { merged } from "../values/mergeValues.ts";
import { nameOf } from "../../cluster/fields.ts";
import { nodeIdPatch } from "../../chart/raftRendering.ts";

/** Returns how the objects have changed since `before`, apart from what the migration's Helm values change. */
export async function unplannedChanges(
  kube: KubeReader,
  name: ReleaseName,
  before: readonly KubeObject[],
): Promise<Edit[]> {
  const changes = before.map(async (object): Promise<Edit[]> => {
    const now = await liveObject(kube, name.namespace, object);
    if (typeof now === "string") return now === "missing" ? [wholeObject(object, "added")] : [];
    return isOnlyEdited(object, now, name.release) ? [] : changesOf(object, now, name.release);
  });
  return (await Promise.all(changes)).flat();
}

/** Returns the objects from before an apply, with the edits that were made since in those that it has not reached. */
export function withLaterEdits(
  before: readonly KubeObject[],
  live: readonly KubeObject[],
  release: string,
): KubeObject[] {
  return before.map((object) => {
    const now = live.find((one) => one.kind === object.kind && nameOf(one) === nameOf(object));
    return now !== undefined && isOnlyEdited(object, now, release) ? now : object;
  });
}

function isOnlyEdited(before: KubeObject, now: KubeObject, release: string): boolean {
  const byHand = editsBetween(now, contentOf(before)).filter(isSetByHand);
  return changesOf(before, now, release).every(({ field }) => byHand.some((one) => one.field === field));
}

/** Returns the fields that have neither their value from before, nor the one that the chart gives them on Raft. */
function changesOf(before: KubeObject, now: KubeObject, release: string): Edit[] {
  const changesFrom = (object: KubeObject): Edit[] =>
    editsBetween(withoutNodeId(object), contentOf(withoutNodeId(now)));
  const changed = changesFrom(before);
  return changesFrom(raftForm(before, release)).filter(
    (edit) => changed.some((one) => overlaps(one, edit)) && !isSetByValues(edit) && !isRecordOfTool(edit),
  );
}

/** The chart puts the node id between the other variables, which matters if they are compared by their position. */
function withoutNodeId(object: KubeObject): KubeObject {
  return object.kind === "StatefulSet" ? merged(record(object), nodeIdPatch(record(object), false)) : object;
}

/** Returns true if the change comes from one of the migration's other Helm values, and not from the chart's switch to Raft. */
function isSetByValues(edit: Edit): boolean {
  const { field, wanted } = edit;
  if (field === "spec.publishNotReadyAddresses") return wanted !== true;
  // The chart computes the budget from the number of replicas.
  if (field === "spec.maxUnavailable") return !isSetByHand(edit);
  // The config for Raft is derived from the live one, so it has every edit.
  return field === CONFIG_FIELD;
}

/** Deployment tools and controllers write revisions, checksums and states into labels and annotations. */
function isRecordOfTool(edit: Edit): boolean {
  return /^(?:spec\.template\.)?metadata\./.test(edit.field) && !isSetByHand(edit);
}
