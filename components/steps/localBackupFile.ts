// Writes a backup file on the machine that runs this program. The file gets its final name only after it is
// verified, and an existing backup is never overwritten.
import { existsSync } from "node:fs";
import { access, constants, rename, stat } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import type { JournalEntry } from "../cluster/journal.ts";
import { mutating } from "../cluster/failpoint.ts";
import { digestOf, syncFolderOf } from "../openbao/snapshot/snapshotTransfer.ts";
import { Refused, type Facts, type Observation, type StepContext } from "../run/step.ts";
import type { MigrationConfig } from "../config/configSchema.ts";
import { recordsOf } from "../cluster/stepRecords.ts";
import { resultOf, readAllAttempts } from "../run/state/readState.ts";

const BACKUP_STEPS = ["backup-file", "snapshot-drill", "snapshot-command"] as const;
type BackupStep = (typeof BACKUP_STEPS)[number];

const WRITERS = { file: ["backup-file"], snapshotFile: ["snapshot-drill", "snapshot-command"] } as const;
export type BackupKey = keyof typeof WRITERS;

/**
 * Returns the keys of `backup` whose file exists, although no such backup of this server was ever written. It reads
 * no file, so that a preview stays quick. The step itself compares the digests.
 */
export function foreignBackups({ backup }: MigrationConfig, history: readonly JournalEntry[]): BackupKey[] {
  const wasWritten = (steps: readonly BackupStep[]): boolean =>
    recordsOf(history)
      .step(steps)
      .all.some(({ observed }) => observed.sha256 !== undefined);
  return (["file", "snapshotFile"] as const).filter(
    (key) => existsSync(backup?.[key] ?? "") && !wasWritten(WRITERS[key]),
  );
}

/**
 * Reports a backup step as done if the journal shows that it wrote the file that the config names now, even
 * if that was on another machine.
 */
export async function observeBackupFile(
  ctx: StepContext,
  step: BackupStep,
  file: string | undefined,
): Promise<Observation<BackupStep>> {
  const done = await resultOf(ctx, step);
  return done !== undefined && done.observed.file === file
    ? { state: "done", observed: done.observed }
    : { state: "todo", observed: {} };
}

/**
 * Calls `write` to create and verify a temporary file, and then renames that file to the configured name. If
 * this program has written an earlier backup under that name, the earlier backup is renamed and kept.
 * @throws Refused before `write` is called, if the folder is not writable (F65) or an unknown file has that
 * name (F87)
 */
export async function writeBackupFile<F extends { readonly sha256: string }>(
  ctx: StepContext,
  name: string | undefined,
  write: (draft: string) => Promise<F>,
): Promise<F & { readonly file: string }> {
  if (name === undefined) throw new Error(`step "${ctx.input.step}" has no file; this is a bug`);
  const file = resolve(name);
  await assertWritableFolder(dirname(file));
  await earlierBackup(ctx, file);
  const draft = `${file}.unproved`;
  const facts = await write(draft);
  // Record the digest before the rename, so that the next run recognises the file if this run dies before the
  // step is done.
  const observed: Facts<BackupStep> = { sha256: facts.sha256 };
  await ctx.journal.append({ step: ctx.input.step, beat: "act", observed });
  const earlier = await earlierBackup(ctx, file);
  if (earlier !== undefined && earlier !== facts.sha256) await keepEarlierBackup(ctx, file, earlier);
  await mutating(`write ${file}`, () => rename(draft, file));
  await syncFolderOf(file);
  return { ...facts, file: name };
}

/** Renames an earlier backup of this program, so that a new one can have its name. */
export async function keepEarlierBackup(ctx: StepContext, file: string, sha256: string): Promise<void> {
  const aside = `${file}.before-${sha256.slice(0, 8)}`;
  await rename(file, aside);
  ctx.log(`the earlier backup of this name is now "${aside}"`);
}

async function assertWritableFolder(folder: string): Promise<void> {
  try {
    await access(`${folder}/.`, constants.W_OK);
  } catch (error) {
    throw new Refused(
      `no file can be written in the folder "${folder}" (${(error as NodeJS.ErrnoException).code}). Create the folder, give your user permission to write to it, or name another file`,
      "F65",
    );
  }
}

/**
 * Returns the digest of an earlier backup at `file`, or undefined if the file does not exist.
 * @throws Refused if the journal has no record of the file
 */
async function earlierBackup(ctx: StepContext, file: string): Promise<string | undefined> {
  if (!existsSync(file)) return undefined;
  const sha256 = (await stat(file)).isFile() ? await digestOf(file) : "";
  const { all } = (await readAllAttempts(ctx)).step(BACKUP_STEPS);
  if (all.some(({ observed }) => observed.sha256 === sha256)) return sha256;
  throw new Refused(
    `"${file}" exists already, and is not a backup that this program has made of this server. Move it away, or name another file`,
    "F87",
  );
}
