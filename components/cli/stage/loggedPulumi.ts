// Runs Pulumi as a child process. Its output either goes to the screen, or goes to a log file while its
// events drive the progress display.
import { spawn, type StdioOptions } from "node:child_process";
import { closeSync, openSync, readFileSync, readSync, rmSync, writeSync } from "node:fs";
import { dirname } from "node:path";
import { StringDecoder } from "node:string_decoder";
import type { Progress } from "./progress";
import { removeEvents, STEP_EVENTS } from "../../run/stepEvents";
import { createIgnoredFolder } from "../../cluster/gitIgnore";

type Env = Readonly<Record<string, string>>;

const FOLLOW_MS = 200;
/** A migration is not the time to update Pulumi, so it need not ask for a newer version. The rehearsal does the same. */
const DEFAULT_ENV: Env = { PULUMI_SKIP_UPDATE_CHECK: "true" };

/**
 * Runs the `pulumi` command, and waits until it exits.
 * @returns Pulumi's exit code
 * @throws Error if Pulumi cannot be started
 */
export function runPulumi(args: readonly string[], env: Env, stdio: StdioOptions): Promise<number> {
  return new Promise((resolve, reject) => {
    const child = spawn("pulumi", [...args], { env: { ...DEFAULT_ENV, ...process.env, ...env }, stdio });
    // Ctrl-C reaches both processes. Pulumi ends the current step, and this process ignores the signal and
    // waits for Pulumi.
    const wait = () => undefined;
    process.on("SIGINT", wait);
    child.once("error", (error) => reject(new Error(describeStartError(error))));
    child.once("close", (code) => {
      process.off("SIGINT", wait);
      resolve(code ?? 1);
    });
  });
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

  constructor(readonly file: string) {}

  /** Runs `pulumi`, and passes each of its events to `progress` as it happens. */
  async run(args: readonly string[], env: Env, progress: Progress): Promise<number> {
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
      return await runPulumi([...args, ...eventFlags, "--color", "never"], childEnv, ["ignore", log, log]);
    } finally {
      clearInterval(timer);
      follow();
      progress.end("stopped");
      [log, reader].forEach((one) => closeSync(one));
      rmSync(events, { force: true });
      this.size = readFileSync(this.file).length;
    }
  }

  /**
   * Returns the error output of the last command. It is used for failures that produce no event, such as a
   * wrong passphrase or a locked stack.
   */
  lastError(): string {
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
