// How a step reads the state of the migration.
import type { Journal, KnownStepId } from "../../cluster/journal.ts";
import { deriveState } from "./deriveState.ts";
import type { MigrationState } from "./migrationState.ts";
import { recordsOf, type StepEntry, type StepRecords } from "../../cluster/stepRecords.ts";
import type { SourceStore } from "../../sources/sourceKind.ts";
import { FILES_AT_ROOT } from "../../sources/fileStorage/fileStorage.ts";

type Reader = { readonly journal: Journal };

/** Returns the state that the journal has recorded. */
export async function readState({ journal }: Reader): Promise<MigrationState> {
  return deriveState(await journal.entries());
}

/** Returns what a step recorded when it last did its work in this attempt, or undefined if it has not done it. */
export async function resultOf<S extends string>(
  ctx: Reader,
  id: KnownStepId<S>,
): Promise<StepEntry<S> | undefined> {
  return recordsOf(await ctx.journal.entries()).step<S>(id).result;
}

/** Returns the records of all attempts, including those from before a rollback. */
export async function readAllAttempts({ journal }: Reader): Promise<StepRecords> {
  return recordsOf((await journal.run())?.entries ?? []);
}

/** Returns the old store of this attempt. Only a file storage is migrated without a backup copy, which records the store. */
export async function oldStoreOf(ctx: Reader): Promise<SourceStore> {
  return (await readState(ctx)).oldStore.source ?? FILES_AT_ROOT;
}
