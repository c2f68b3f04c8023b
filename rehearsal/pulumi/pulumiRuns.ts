import type { ChildProcess } from "node:child_process";
import { descendants } from "../tools/processTable.ts";
import { signalGroup } from "../../components/local/signalGroup.ts";

/**
 * The Pulumi processes that are running now. Each has its own process group, so Ctrl-C in the terminal does
 * not reach them.
 */
const running = new Set<ChildProcess>();
let ending = false;

/** Tracks a Pulumi process until it exits, so that `endRuns` can stop it. */
export function trackRun(child: ChildProcess): void {
  running.add(child);
  const forget = () => running.delete(child);
  child.once("close", forget).once("error", forget);
}

/**
 * Returns true once `endRuns` has been called. From then on, the exit of a Pulumi process does not mean that
 * a stage failed.
 */
export function runsAreEnding(): boolean {
  return ending;
}

/**
 * Sends SIGINT to every Pulumi process and waits up to `graceMs`. Then it kills the remaining processes and
 * their descendants.
 * @param hurry polled during the wait; returning true ends the wait at once
 */
export async function endRuns(graceMs: number, hurry: () => boolean = () => false): Promise<void> {
  ending = true;
  const children = [...running];
  const ends = children.map((child) => waitForExit(child));
  // SIGCONT follows because a process that a fault test has suspended handles SIGINT only after it resumes.
  for (const signal of ["SIGINT", "SIGCONT"] as const)
    for (const child of children) signalGroup(child, signal);
  let over = false;
  const all = Promise.all(ends).then(() => (over = true));
  const deadline = Date.now() + graceMs;
  while (!over && Date.now() < deadline && !hurry()) {
    await Promise.race([all, new Promise((resolve) => setTimeout(resolve, 50))]);
  }
  for (const child of running) killRun(child);
  await all;
}

/**
 * Waits for the "exit" event and not for "close", because a descendant process can keep the output pipes open
 * a little longer.
 */
function waitForExit(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return Promise.resolve();
  return new Promise((resolve) => child.once("exit", () => resolve()).once("error", () => resolve()));
}

/**
 * Kills `pulumi up`, its plugins and the running step with SIGKILL, to simulate the loss of the machine that
 * runs them. Plugins have their own process groups, so each process is signalled by its pid.
 */
export function killRun(child: ChildProcess): void {
  signalRun(child, "SIGKILL");
}

/**
 * Sends a signal to a Pulumi process and all its descendants. SIGSTOP and SIGCONT simulate a machine that
 * sleeps and wakes up.
 */
export function signalRun(child: ChildProcess, signal: NodeJS.Signals): void {
  if (child.pid === undefined) return;
  for (const pid of [child.pid, ...descendants(child.pid)]) {
    try {
      process.kill(pid, signal);
    } catch {
      // The process has already exited.
    }
  }
}
