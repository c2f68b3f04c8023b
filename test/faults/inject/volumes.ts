import { closeSync, existsSync, mkdirSync, openSync, renameSync, statfsSync, writeSync } from "node:fs";
import { join } from "node:path";
import { AUDIT_LOG, KEPT_LOG, KEEP, FILLER } from "../../../rehearsal/cluster/healMachine.ts";

const TMPFS = 0x01021994;
const MIB = 1024 * 1024;
/** A larger file system is not one of those that the rehearsal made to be filled. */
const MOST_BYTES = 1024 * MIB;

/**
 * Replaces the audit log with a folder, so that no server can open it. A server that already has it open
 * keeps writing. Changing the file's mode would not work, because the kubelet resets it at the next mount.
 */
export function breakAuditPath(volume: string): void {
  const [log, kept] = [join(volume, AUDIT_LOG), join(volume, KEPT_LOG)];
  if (existsSync(kept)) throw new Error(`${kept} is there already: an earlier fault was not healed`);
  if (existsSync(log)) renameSync(log, kept);
  else mkdirSync(kept);
  mkdirSync(log);
}

/**
 * Fills a data volume completely. @returns the bytes written
 * @throws Error if the volume is not a small file system of its own, so that the machine's disk is never
 * filled
 */
export function fillVolume(volume: string, statfs: typeof statfsSync = statfsSync): number {
  return fillFrom(join(volume, KEEP), volume, statfs);
}

/** Like `fillVolume`, for a volume whose content is not compared afterwards, such as an audit volume. */
export function fillFileSystem(volume: string, statfs: typeof statfsSync = statfsSync): number {
  return fillFrom(volume, volume, statfs);
}

function fillFrom(folder: string, volume: string, statfs: typeof statfsSync): number {
  const { type, blocks, bsize } = statfs(volume);
  const most = blocks * bsize;
  if (type !== TMPFS || most > MOST_BYTES)
    throw new Error(
      `${volume} is no small file system of its own; expected one of npm run faults -- --small-volumes`,
    );
  if (!existsSync(folder))
    throw new Error(`${folder} is not there yet: fill the volume after step file-copy`);
  const file = openSync(join(folder, FILLER), "wx", 0o600);
  let written = 0;
  try {
    for (const size of [MIB, 4096]) written += writeUntilFull(file, Buffer.alloc(size), most - written);
  } finally {
    closeSync(file);
  }
  return written;
}

/** Writes at most `most` bytes, so that a mistake about the file system cannot fill the machine's disk. */
function writeUntilFull(file: number, block: Buffer, most: number): number {
  let written = 0;
  while (written + block.length <= most) {
    try {
      written += writeSync(file, block);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "ENOSPC") break;
      throw error;
    }
  }
  return written;
}
