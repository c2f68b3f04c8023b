import type { ChildProcess } from "node:child_process";

/** Signals the whole process group of a detached child, as a terminal does, because the child may be a wrapper script. */
export function signalGroup({ pid }: ChildProcess, signal: NodeJS.Signals): void {
  try {
    if (pid !== undefined) process.kill(-pid, signal);
  } catch {
    // The group has just ended.
  }
}
