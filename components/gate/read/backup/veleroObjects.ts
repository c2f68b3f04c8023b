// Relates the objects that Velero writes to their Backup and to a PersistentVolumeClaim.
import { createHash } from "node:crypto";
import { nameOf, textAt, timeOf } from "../../../cluster/fields.ts";

const MAX_LABEL_LENGTH = 63;
const DIGEST_LENGTH = 6;

/** Returns the objects that Velero made for the given Backup. */
export type ObjectsOf = (backup: unknown) => readonly unknown[];

/** Groups objects by their Backup. A cluster can have hundreds of Backups, and thousands of such objects. */
export function groupByBackup(objects: readonly unknown[]): ObjectsOf {
  const groups = Map.groupBy(objects, (object) => labelOf(object, "backup-name"));
  // The UID tells Backups of the same name apart. Velero does not put it on a VolumeSnapshot.
  return (backup) =>
    (groups.get(asLabelValue(nameOf(backup))) ?? []).filter((object) =>
      [undefined, uidOf(backup)].includes(labelOf(object, "backup-uid")),
    );
}

/** Returns true if a PodVolumeBackup or DataUpload was made from this very claim, and not from one of the same name. */
export function isCopyOf(copy: unknown, claim: unknown): boolean {
  const uid = uidOf(claim);
  return uid !== undefined && labelOf(copy, "pvc-uid") === uid;
}

/** Returns the time at which a Backup began, or was created if it has not begun, in milliseconds since 1970. */
export function startOf(backup: unknown): number {
  return timeOf(textAt(backup, "status", "startTimestamp")) ?? createdAt(backup);
}

export function existedAtStart(object: unknown, backup: unknown): boolean {
  return createdAt(object) <= startOf(backup);
}

function createdAt(object: unknown): number {
  return timeOf(textAt(object, "metadata", "creationTimestamp")) ?? 0;
}

function uidOf(object: unknown): string | undefined {
  return textAt(object, "metadata", "uid");
}

function labelOf(object: unknown, name: string): string | undefined {
  return textAt(object, "metadata", "labels", `velero.io/${name}`);
}

/** Shortens a name as Velero does if it is too long for a label. */
function asLabelValue(name: string): string {
  if (name.length <= MAX_LABEL_LENGTH) return name;
  const digest = createHash("sha256").update(name).digest("hex");
  return name.slice(0, MAX_LABEL_LENGTH - DIGEST_LENGTH) + digest.slice(0, DIGEST_LENGTH);
}
