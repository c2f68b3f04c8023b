import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { holderOf, isAlive, parseHolder } from "./lock.ts";

const POLL_MS = 50;

/** Records the pid of the running build, so that the next run can find the build if this run is killed. */
export function noteBuild(file: string, pid: number): void {
  writeFileSync(file, JSON.stringify(holderOf(pid)));
}

/**
 * Stops a build that a killed run left running. Its result would be discarded, and it would compete with the
 * new build for CPU and memory. Does nothing if the recorded process has exited or its pid has been reused.
 * The caller must own the tools lock.
 * @param graceMs the time between SIGTERM and SIGKILL, in milliseconds. @default 10000
 */
export async function endLeftBuild(
  file: string,
  log: (line: string) => void,
  graceMs = 10_000,
): Promise<void> {
  const left = parseHolder(readNote(file));
  if (left !== undefined && isAlive(left)) {
    log(`A run that was killed left its build (process ${left.pid}) running; stopping it ...`);
    process.kill(left.pid, "SIGTERM");
    const deadline = Date.now() + graceMs;
    while (isAlive(left) && Date.now() < deadline) await delay(POLL_MS);
    if (isAlive(left)) process.kill(left.pid, "SIGKILL");
  }
  rmSync(file, { force: true });
}

function readNote(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return "";
    throw error;
  }
}
