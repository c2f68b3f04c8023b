// The reasons for which a rollback is refused. The gate and the steps give the same ones.
import { docsPath } from "../config/commands.ts";
import type { MigrationMethod } from "../config/migrationMethod.ts";
import type { OldStore, MigrationState } from "./state/migrationState.ts";
import { isSource } from "../sources/sourceKinds.ts";
import { amount } from "../text/text.ts";

/**
 * Formats a time with its age, such as "2026-11-24T12:00:00Z, 3.5 hours ago". Returns "an unknown time" if
 * the time is missing or invalid.
 */
export function formatAge(time: string | undefined, now: Date): string {
  const ms = Date.parse(time ?? "");
  if (time === undefined || Number.isNaN(ms)) return "an unknown time";
  const minutes = Math.max(0, (now.getTime() - ms) / 60_000);
  const age = minutes < 120 ? amount(Math.round(minutes), "minute") : `${(minutes / 60).toFixed(1)} hours`;
  return `${time}, ${age} ago`;
}

/**
 * The message for a key Secret whose key has changed, which is checked before a rollback stops the server. It
 * follows the name of the key Secret or the key file.
 */
export const OTHER_KEY =
  "contains an unseal key that differs from the key of the old store. Save a copy of the current key, because Raft needs it, and then put the old store's key in its place. Nothing was stopped";

/**
 * Returns the reason why a migration on this migration method cannot be rolled back, or undefined if it can.
 * A rollback needs the old server's store, which the migration keeps on the volume.
 * @param source the server's storage type. It is used only as long as the old store has not been moved to
 * another folder.
 */
export function methodRefusal(
  method: MigrationMethod,
  oldStore: OldStore,
  source: string | undefined,
): string | undefined {
  if (method.copiesEntries) return oldStore.isReplaced ? OTHER_METHOD : undefined;
  const from = oldStore.isReplaced ? oldStore.setAsideFrom : source;
  return method.startsEmpty && isSource(from) ? undefined : OTHER_METHOD;
}

/**
 * The message of `methodRefusal`. It is true for every kind of source, and makes clear that the old store still
 * exists.
 */
const OTHER_METHOD = `a rollback works only for a migration from a storage other than Raft, and only if the config key carry has the same value as during the migration. The old store is still complete on the volume of the first server: a Raft store is in .openbao-raft-migration/old-raft (with carry none, it is still in its original place), and any other store is where it was. Do not delete it. ${docsPath("data-paths.md#rolling-back")} describes how to roll back by hand`;

/**
 * The advice for a server that runs on Raft, although neither a suspended release nor the journal shows that
 * this program has copied it from the old storage.
 */
export const ALREADY_MIGRATED =
  "if stage land has completed, the migration is finished, and must not be begun again. If the source was on Raft from the start, set openbao-migration:carry to none or restore";

/**
 * Returns the message that refuses a rollback after the migration was made permanent (stage land). It says
 * which writes would be lost.
 */
export function landedRefusal({ phase, oldStore }: MigrationState, now: Date): string {
  const since = phase.name === "landed" ? ` at ${phase.at}` : "";
  return `the migration was made permanent by stage land${since}, so it can no longer be rolled back: the old store was last written at ${formatAge(oldStore.lastWrittenAt, now)}, and every write since then would be lost`;
}

/** Returns true if a claim was created after the cutover had stopped the old server, and so cannot have its store. */
export function isNewerThanOldStore(createdAt: string | undefined, { oldStore }: MigrationState): boolean {
  return Date.parse(createdAt ?? "") > Date.parse(oldStore.lastWrittenAt ?? "");
}
