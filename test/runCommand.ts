import { spawn } from "node:child_process";
import { signalGroup } from "../components/local/signalGroup.ts";
import { countOf, type Count } from "./mochaCount.ts";
import { quickStartEnv } from "./quickStart.ts";

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

export interface Outcome {
  readonly count: Count;
  readonly output: string;
}

export interface RunOptions {
  /** Shows the output as it comes, and not only in the outcome. */
  readonly live: boolean;
  /** Ends the command and the processes that it has started. */
  readonly stop: AbortSignal;
  /** The time between SIGTERM and SIGKILL. @default 10,000 */
  readonly graceMs?: number;
}

/** Runs one part of `npm test` in a process group of its own, and counts its tests. */
export function runCommand(command: readonly string[], options: RunOptions): Promise<Outcome> {
  const { live, stop, graceMs = 10_000 } = options;
  const [program = "", ...args] = command;
  const child = spawn(program, args, {
    env: quickStartEnv(),
    stdio: ["ignore", "pipe", "pipe"],
    detached: true,
  });
  const streams = [child.stdout, child.stderr];
  let output = "";
  for (const stream of streams)
    stream.setEncoding("utf8").on("data", (text: string) => {
      output += text;
      if (live) process.stdout.write(text);
    });

  let killing: NodeJS.Timeout | undefined;
  const end = (): void => {
    signalGroup(child, "SIGTERM");
    killing = setTimeout(() => {
      signalGroup(child, "SIGKILL");
      // A process that has left the group may still hold the pipes open.
      for (const stream of streams) stream.destroy();
    }, graceMs);
  };
  // The terminal's Ctrl-C does not reach another process group.
  const passOn = (signal: NodeJS.Signals): void => {
    signalGroup(child, signal);
    process.kill(process.pid, signal);
  };
  for (const signal of SIGNALS) process.once(signal, passOn);
  if (stop.aborted) end();
  else stop.addEventListener("abort", end);

  return new Promise<Outcome>((resolve, reject) => {
    child.on("error", reject);
    child.on("close", (code) => resolve({ count: countOf(output, code ?? 1), output }));
  }).finally(() => {
    clearTimeout(killing);
    stop.removeEventListener("abort", end);
    for (const signal of SIGNALS) process.off(signal, passOn);
  });
}
