import { linkSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { hasProc } from "./processTable.ts";

/**
 * Identifies the process that owns a lock. The start time distinguishes it from a later process that reuses
 * the pid.
 */
export interface Holder {
  readonly pid: number;
  readonly startTime: string;
}

/** Settings of the wait for a lock. */
export interface LockOptions {
  /** Called once with the lock's owner if another process owns the lock. */
  readonly onWait?: (holder: Holder) => void;
  /** Longest wait in milliseconds. @default 5400000 (a full build takes about an hour on two cores) */
  readonly timeoutMs?: number;
  /** The polling interval in milliseconds. @default 500 */
  readonly pollMs?: number;
}

/**
 * Acquires a lock file. If the current owner is alive, waits for it. If the owner has exited, takes over the
 * lock.
 * @returns a function that releases the lock
 * @throws Error if the lock is not released before the timeout
 */
export async function takeLock(path: string, options: LockOptions = {}): Promise<() => void> {
  const { onWait, timeoutMs = 5_400_000, pollMs = 500 } = options;
  const mine = JSON.stringify(thisProcess());
  const deadline = Date.now() + timeoutMs;
  let hasReportedWait = false;
  mkdirSync(dirname(path), { recursive: true });
  while (!tryLock(path, mine)) {
    const text = readIfThere(path);
    if (text === undefined) continue;
    const holder = parseHolder(text);
    if (!holder || !isAlive(holder)) {
      removeStaleLock(path, text);
      continue;
    }
    if (!hasReportedWait) onWait?.(holder);
    hasReportedWait = true;
    if (Date.now() > deadline) {
      const minutes = Math.round(timeoutMs / 60_000);
      throw new Error(
        `${path} has been locked by process ${holder.pid} for more than ${minutes} minutes; expected it to finish. ` +
          `Check what that process is doing, stop it if it hangs, and run this command again.`,
      );
    }
    await delay(pollMs);
  }
  return () => {
    if (readIfThere(path) === mine) rmSync(path, { force: true });
  };
}

/** Returns the pid and start time of this process. */
export function thisProcess(): Holder {
  return holderOf(process.pid);
}

/** Returns the pid and start time of a running process. */
export function holderOf(pid: number): Holder {
  return { pid, startTime: startTimeOf(pid) ?? "" };
}

/**
 * Tries to create the lock file. link() creates it atomically with its content, so no other process can read
 * a partly written file.
 */
function tryLock(path: string, mine: string): boolean {
  const own = `${path}.${process.pid}`;
  writeFileSync(own, mine);
  try {
    linkSync(own, path);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EEXIST") return false;
    throw error;
  } finally {
    rmSync(own, { force: true });
  }
}

/**
 * Removes the lock file of a process that has exited. Two runs may try this at once, so a run that finds it
 * has moved another run's new lock puts that lock back.
 */
function removeStaleLock(path: string, staleText: string): void {
  const grave = `${path}.stale-${process.pid}`;
  try {
    renameSync(path, grave);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return;
    throw error;
  }
  try {
    if (readIfThere(grave) !== staleText) linkSync(grave, path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
  } finally {
    rmSync(grave, { force: true });
  }
}

/**
 * Returns true if the recorded process is still running. A later process with the same pid does not count.
 */
export function isAlive(holder: Holder): boolean {
  const startTime = startTimeOf(holder.pid);
  if (startTime !== undefined) return startTime === holder.startTime;
  if (hasProc()) return false;
  try {
    process.kill(holder.pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EPERM";
  }
}

/**
 * Returns the start time of a process from field 22 of /proc/PID/stat. Fields are counted after the last ")",
 * because the command name may contain spaces. Returns undefined for a zombie, which a container's init
 * process may never reap.
 */
function startTimeOf(pid: number): string | undefined {
  const stat = readIfThere(`/proc/${pid}/stat`);
  const fields = stat?.slice(stat.lastIndexOf(")") + 2).split(" ");
  return fields?.[0] === "Z" ? undefined : fields?.[19];
}

/** Parses the text of a lock file. Returns undefined if the text does not identify a process. */
export function parseHolder(text: string): Holder | undefined {
  try {
    const value = JSON.parse(text) as Partial<Holder>;
    return typeof value.pid === "number" && typeof value.startTime === "string"
      ? { pid: value.pid, startTime: value.startTime }
      : undefined;
  } catch {
    return undefined;
  }
}

function readIfThere(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    if (["ENOENT", "ESRCH"].includes((error as NodeJS.ErrnoException).code ?? "")) return undefined;
    throw error;
  }
}
