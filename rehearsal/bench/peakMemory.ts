// Watches the memory of OpenBao's servers on the throw-away cluster, whose containers are processes of this machine.
import { readFileSync } from "node:fs";
import { commandOf, descendants } from "../tools/processTable.ts";

/** The chart starts the server with this config file. The test servers of the program's Jobs have other files. */
const SERVER = /^[^\0]*bao\0server\0-config=\/tmp\/storageconfig\.hcl/;
const INTERVAL_MS = 2000;

/**
 * Starts to watch. The returned function ends that, and returns the peak resident memory of each server process in MiB,
 * in the order in which the processes were first seen.
 */
export function watchPeakMemory(): () => number[] {
  const peaks = new Map<number, number>();
  const look = (): void => {
    for (const pid of descendants(1).filter((one) => SERVER.test(commandOf(one))))
      peaks.set(pid, readPeakMiB(pid) ?? peaks.get(pid) ?? 0);
  };
  const timer = setInterval(look, INTERVAL_MS).unref();
  return () => {
    clearInterval(timer);
    look();
    return [...peaks.values()];
  };
}

/** Returns undefined if the process has ended. */
function readPeakMiB(pid: number): number | undefined {
  try {
    const [, kiB] = /^VmHWM:\s*(\d+) kB/m.exec(readFileSync(`/proc/${pid}/status`, "utf8")) ?? [];
    return kiB === undefined ? undefined : Math.round(Number(kiB) / 1024);
  } catch {
    return undefined;
  }
}
