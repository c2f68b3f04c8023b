import { cpSync, mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { run } from "../../../rehearsal/cluster/run";
import { FILLER } from "../../../rehearsal/cluster/healMachine";
import { fillFileSystem } from "./volumes";

/** Runs programs; a test brings its own, which mounts nothing. */
type Runner = (argv: readonly string[]) => Promise<unknown>;

const SIZE = "64m";

/** A folder on this machine that a run writes to comes to lie on a disk of its own, with all that is in it and no byte left. */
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

/** There is room again: what the run could still write stays. */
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
