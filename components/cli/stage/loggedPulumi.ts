// Runs Pulumi as a child process. Its output either goes to the screen, or goes to a log file while its
// events drive the progress display.
import { spawn, type ChildProcess, type StdioOptions } from "node:child_process";
import { closeSync, openSync, readFileSync, readSync, rmSync, writeSync } from "node:fs";
import { dirname } from "node:path";
import { StringDecoder } from "node:string_decoder";
import { stripVTControlCharacters } from "node:util";
import { pulumiEnvironment } from "../askPulumi.ts";
import type { Progress } from "./progress.ts";
import { removeEvents, STEP_EVENTS } from "../../run/stepEvents.ts";
import { createIgnoredFolder } from "../../local/gitIgnore.ts";
import { signalGroup } from "../../local/signalGroup.ts";

type Env = Readonly<Record<string, string>>;

const FOLLOW_MS = 200;

/** The signals that are meant for the whole run. */
const FORWARDED = ["SIGINT", "SIGTERM", "SIGQUIT"] as const;
/** `npm run` repeats the terminal's signal, and a second signal would end Pulumi without its cleanup. */
const SAME_SIGNAL_MS = 300;
const KEPT_ERROR_LENGTH = 16_384;

export interface PulumiHooks {
  onStart?(child: ChildProcess): void;
  /** Is called when Pulumi is told to stop, as by Ctrl-C. */
  onInterrupt?(): void;
}

export interface PulumiResult {
  readonly code: number;
  /** The end of the error output. It explains failures that produce no event, such as a locked stack. */
  readonly error: string;
}

/**
 * Runs the `pulumi` command, and waits until it exits. Pulumi gets a session of its own, because the hang-up of a
 * closed terminal would kill it and leave its lock. With `stdio` "inherit" it keeps the terminal, to ask the user.
 * @returns Pulumi's exit code
 * @throws Error if Pulumi cannot be started
 */
export function runPulumi(
  args: readonly string[],
  env: Env,
  stdio: StdioOptions,
  hooks: PulumiHooks = {},
): Promise<number> {
  return new Promise((resolve, reject) => {
    const detached = stdio !== "inherit";
    const child = spawn("pulumi", [...args], {
      env: { ...pulumiEnvironment(), ...env },
      stdio,
      detached,
    });
    let forwardedAt = -Infinity;
    const forward = (signal: NodeJS.Signals): void => {
      if (performance.now() - forwardedAt < SAME_SIGNAL_MS) return;
      forwardedAt = performance.now();
      hooks.onInterrupt?.();
      if (detached) signalGroup(child, signal);
    };
    for (const signal of detached ? FORWARDED : ["SIGINT"]) process.on(signal, forward);
    if (detached) process.on("SIGTSTP", declineSuspension);
    child.once("spawn", () => hooks.onStart?.(child));
    child.once("error", (error) => reject(new Error(describeStartError(error))));
    child.once("close", (code) => {
      for (const signal of FORWARDED) process.off(signal, forward);
      process.off("SIGTSTP", declineSuspension);
      resolve(code ?? 1);
    });
  });
}

/** Ctrl-Z does not reach Pulumi, which would go on unseen. It still suspends `npm run`, so the prompt may return. */
function declineSuspension(): void {
  process.stderr.write(
    "\nCtrl-Z does not pause this run. To interrupt it, press Ctrl-C.\nIf your shell shows its prompt, type fg first.\n",
  );
}

/** Runs `pulumi`, and copies its output to the screen. Pulumi itself would be killed by writing to a closed pipe. */
export async function runOnScreen(
  args: readonly string[],
  env: Env,
  screen: NodeJS.WriteStream,
  hooks: PulumiHooks,
): Promise<PulumiResult> {
  let error = "";
  const onStart = (child: ChildProcess): void => {
    hooks.onStart?.(child);
    child.stdout?.on("data", (chunk: Buffer) => screen.write(chunk));
    child.stderr?.on("data", (chunk: Buffer) => {
      process.stderr.write(chunk);
      error = (error + chunk.toString()).slice(-KEPT_ERROR_LENGTH);
    });
  };
  const colours = screen.isTTY && screen.hasColors() ? ["--color", "always"] : [];
  const code = await runPulumi([...args, ...colours], env, ["ignore", "pipe", "pipe"], { ...hooks, onStart });
  return { code, error: stripVTControlCharacters(error) };
}

function describeStartError(error: NodeJS.ErrnoException): string {
  if (error.code !== "ENOENT") return `Nothing was done: pulumi cannot be started (${error.message}).`;
  return "Nothing was done: there is no pulumi command on your PATH. Install it: https://www.pulumi.com/docs/install/";
}

/**
 * The log file for all Pulumi commands of one stage run. Only the file's owner can read it, and Git ignores
 * its folder.
 */
export class PulumiLog {
  /** The byte offset in the log at which the output of the last command begins. */
  private lastFrom = 0;
  private size = 0;
  readonly file: string;

  constructor(file: string) {
    this.file = file;
  }

  /** Runs `pulumi`, and passes each of its events to `progress` as it happens. */
  async run(
    args: readonly string[],
    env: Env,
    progress: Progress,
    hooks: PulumiHooks,
  ): Promise<PulumiResult> {
    createIgnoredFolder(dirname(this.file));
    const events = `${this.file}.events`;
    const [log, reader] = [openSync(this.file, "a", 0o600), openSync(events, "w+", 0o600)];
    this.lastFrom = this.size + writeSync(log, `\n$ pulumi ${args.join(" ")}\n`);
    const follow = lineFollower(reader, (line) => progress.handleEventLine(line));
    const timer = setInterval(() => (follow(), progress.tick()), FOLLOW_MS);
    // Pulumi's own Automation API also follows a run through --event-log.
    const eventFlags = ["--event-log", events];
    try {
      const childEnv = { ...env, PULUMI_DEBUG_COMMANDS: "true", [STEP_EVENTS]: "1" };
      const code = await runPulumi(
        [...args, ...eventFlags, "--color", "never"],
        childEnv,
        ["ignore", log, log],
        hooks,
      );
      return { code, error: this.lastError() };
    } finally {
      clearInterval(timer);
      follow();
      progress.end("stopped");
      [log, reader].forEach((one) => closeSync(one));
      rmSync(events, { force: true });
      this.size = readFileSync(this.file).length;
    }
  }

  private lastError(): string {
    const output = removeEvents(readFileSync(this.file).subarray(this.lastFrom).toString("utf8"));
    return output
      .slice(Math.max(0, output.search(/^error: /m)))
      .trim()
      .split("\n")
      .slice(-12)
      .join("\n");
  }
}

/**
 * Returns a function that reads what was appended to the file since its last call, and passes each complete
 * line to `handleEventLine`.
 */
function lineFollower(file: number, take: (line: string) => void): () => void {
  const [decoder, chunk] = [new StringDecoder("utf8"), Buffer.alloc(1 << 16)];
  let [position, rest] = [0, ""];
  return () => {
    for (let size; (size = readSync(file, chunk, 0, chunk.length, position)) > 0; position += size) {
      const lines = (rest + decoder.write(chunk.subarray(0, size))).split("\n");
      rest = lines.pop() ?? "";
      lines.forEach(take);
    }
  };
}
