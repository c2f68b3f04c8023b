import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import type { FakeVolume, Job } from "./fakeVolume.ts";
import { LoopDisk } from "./loopDisk.ts";
import { distinct, putState } from "./killedJob.ts";

export type Checks = Readonly<Record<string, () => void>>;

/**
 * Runs the Job, and returns each distinct disk that a power failure could leave, in order.
 * @param writeUnsynced makes the old server's writes that are only in the page cache
 */
export function recordFailures(
  volume: FakeVolume,
  disk: LoopDisk,
  job: Job,
  writeUnsynced?: () => void,
): string[] {
  disk.sync();
  writeUnsynced?.();
  const { code, output } = volume.job(job, undefined, { fakes: disk.recordingTools() });
  assert.equal(code, 0, output);
  // The recording tools need the disk, so the scripts that run after the power failure must not find them.
  rmSync(join(volume.dir, "bin"), { recursive: true });
  const states = disk.cutPower();
  assert.ok(states.length > 1, "no power failure was recorded");
  return [...distinct(states.slice(0, -1)), states.at(-1)!];
}

/** Runs each check on its own copy of each disk. */
export function checkEachDisk(volume: FakeVolume, states: readonly string[], checks: Checks): void {
  for (const [at, state] of states.entries())
    for (const [name, check] of Object.entries(checks)) {
      putState(volume, state);
      try {
        check();
      } catch (error) {
        const where = `power failure ${at + 1} of ${states.length}, then ${name}`;
        throw new Error(`${where}: ${(error as Error).message}`, { cause: error });
      }
    }
}
