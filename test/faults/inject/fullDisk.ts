import { cpSync, mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { run } from "../../../rehearsal/cluster/run.ts";
import { FILLER } from "../../../rehearsal/cluster/healMachine.ts";
import { fillFileSystem } from "./volumes.ts";

/** Runs a program. A test can replace it with one that mounts nothing. */
type Runner = (argv: readonly string[]) => Promise<unknown>;

const SIZE = "64m";

/** Mounts a full file system over a folder, with a copy of the folder's content. */
export async function fillDiskOf(
  folder: string,
  program: Runner = run,
  fill = fillFileSystem,
): Promise<void> {
  const disk = diskOf(folder);
  mkdirSync(disk, { mode: 0o700 });
  await program(["mount", "-t", "tmpfs", "-o", `size=${SIZE},mode=700`, "tmpfs", disk]);
  cpSync(folder, disk, { recursive: true });
  fill(disk);
  await program(["mount", "--bind", disk, folder]);
}

/** Removes the full file system, and keeps what the run was able to write to it. */
export async function freeDiskOf(folder: string, program: Runner = run): Promise<void> {
  const disk = diskOf(folder);
  await program(["umount", folder]);
  rmSync(join(disk, FILLER), { force: true });
  cpSync(disk, folder, { recursive: true });
  await program(["umount", disk]);
  rmSync(disk, { recursive: true });
}

function diskOf(folder: string): string {
  return `${folder}-disk`;
}
