import { spawn, type ChildProcess } from "node:child_process";
import { closeSync, mkdirSync, openSync, readFileSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { noteBuild } from "./leftBuild.ts";

/** Describes a command whose output is written to a log file. */
export interface LoggedCommand {
  readonly command: string;
  readonly args: readonly string[];
  readonly cwd?: string;
  readonly env: NodeJS.ProcessEnv;
  /** The file to which standard output and standard error are appended. */
  readonly logFile: string;
  /** Called every 30 seconds while the command runs, with the seconds since its start. */
  readonly onHeartbeat?: (seconds: number) => void;
  /**
   * A file that records the command's pid while it runs, so that `endLeftBuild` can stop the command if this
   * run is killed. @default none
   */
  readonly note?: string;
  /**
   * Whether the command must be allowed to shut down by itself. It then runs detached from the terminal, and
   * is stopped with SIGINT and waited for. apt needs this, because an interrupted dpkg leaves packages half
   * configured. @default false
   */
  readonly gentle?: boolean;
  /** Called with the command's process as soon as it has started. */
  readonly onStart?: (child: ChildProcess) => void;
}

const running = new Map<ChildProcess, { readonly gentle: boolean }>();
let stopping = false;
const POLL_MS = 50;

/**
 * Runs a command and appends its output to a log file. `stopRunning` stops the command if this process
 * receives SIGINT or SIGTERM.
 * @throws Error with the last lines of the output if the command fails
 */
export async function runLogged(step: LoggedCommand): Promise<void> {
  mkdirSync(dirname(step.logFile), { recursive: true });
  const log = openSync(step.logFile, "a");
  const gentle = step.gentle === true;
  const child = spawn(step.command, step.args, {
    cwd: step.cwd,
    env: step.env,
    stdio: ["ignore", log, log],
    detached: gentle,
  });
  closeSync(log);
  running.set(child, { gentle });
  step.onStart?.(child);
  if (step.note !== undefined && child.pid !== undefined) noteBuild(step.note, child.pid);
  const started = Date.now();
  const heartbeat = setInterval(() => step.onHeartbeat?.(Math.round((Date.now() - started) / 1000)), 30_000);
  try {
    const outcome = await new Promise<string>((resolve) => {
      child.once("error", (error) => resolve(error.message));
      child.once("exit", (code, signal) => resolve(signal ?? `exit code ${code}`));
    });
    // The signal handler that stopped the command is about to exit this process. Wait forever, so that the
    // caller does not handle the stop as a failure and continue.
    if (stopping) await new Promise(() => undefined);
    if (outcome === "exit code 0") return;
    throw new Error(
      `"${step.command} ${step.args[0] ?? ""}" ended with ${outcome}; expected exit code 0. ` +
        `The whole output is in ${step.logFile}; its last lines:\n${lastLines(step.logFile, 15)}`,
    );
  } finally {
    clearInterval(heartbeat);
    running.delete(child);
    if (step.note !== undefined) rmSync(step.note, { force: true });
  }
}

/** Returns true if a `gentle` command is running, which `stopRunning` would wait for. */
export function runsGently(): boolean {
  return [...running.values()].some(({ gentle }) => gentle);
}

/**
 * Stops the running commands so that none outlives this process, and waits for the `gentle` commands to exit.
 * @param hurry polled during the wait. If it returns true, the wait ends immediately.
 * @returns the pids of the `gentle` commands that are still running after the wait
 */
export async function stopRunning(graceMs: number, hurry: () => boolean): Promise<number[]> {
  stopping = true;
  const left = new Set<ChildProcess>();
  for (const [child, { gentle }] of running) {
    if (gentle) left.add(child);
    child.kill(gentle ? "SIGINT" : "SIGTERM");
  }
  const deadline = Date.now() + graceMs;
  const hasExited = (child: ChildProcess) => child.exitCode !== null || child.signalCode !== null;
  while ([...left].some((child) => !hasExited(child)) && Date.now() < deadline && !hurry())
    await delay(POLL_MS);
  return [...left].filter((child) => !hasExited(child)).map(({ pid }) => pid ?? 0);
}

function lastLines(path: string, count: number): string {
  const lines = readFileSync(path, "utf8").trimEnd().split("\n").slice(-count);
  return lines.map((line) => `  ${line}`).join("\n");
}
