// Lets only one `stage` or `rollback` command run for a stack in a project's folder, because two would share their plan
// files and the stack's config file. The Lease in the cluster excludes runs from other folders.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { own, stackCommandLine } from "../../config/commands.ts";
import { createIgnoredFolder } from "../../local/gitIgnore.ts";
import { prose } from "../../text/prose.ts";
import { readStackFile, stackFile } from "../stackFile.ts";
import { PLANS, STAGE_EXIT, type StageIo } from "./stageRun.ts";

const SQLITE_BUSY = 5;

/**
 * Runs `work` unless another command holds the lock. An empty SQLite database is the lock, because that is Node's only
 * file lock, and the system releases it when its process dies.
 * @returns the exit code
 */
export async function withFolderLock(
  stack: string,
  io: Pick<StageIo, "folder" | "show">,
  work: () => Promise<number>,
): Promise<number> {
  const { folder } = io;
  if (!existsSync(stackFile(folder, stack))) return work();
  // This refuses a config file that is too large. Pulumi would load it.
  readStackFile(folder, stack);
  createIgnoredFolder(join(folder, PLANS));
  const lock = new DatabaseSync(join(folder, PLANS, `${stack.split("/").at(-1)}.lock`));
  try {
    if (tryLock(lock)) return await work();
  } finally {
    lock.close();
  }
  const text = `Nothing was done: another command is running for stack ${stack} in this folder. It goes on, and may be waiting for your answer in another terminal. To see what it is doing:`;
  io.show([...prose(text), `  ${stackCommandLine(own("status"), stack)}`].join("\n"));
  return STAGE_EXIT.refused;
}

/** Takes the lock. Returns false if another command has it. */
function tryLock(lock: DatabaseSync): boolean {
  try {
    lock.exec("PRAGMA journal_mode = OFF; BEGIN IMMEDIATE");
    return true;
  } catch (error) {
    if ((error as { errcode?: number }).errcode === SQLITE_BUSY) return false;
    throw error;
  }
}
