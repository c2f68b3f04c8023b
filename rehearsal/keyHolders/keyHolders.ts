import { spawn, spawnSync } from "node:child_process";
import { copyFileSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { cacheDir } from "../tools/cache.ts";
import type { KeysOutside } from "../source/install.ts";
import type { SourceSeal } from "../options/seal.ts";
import { toolPath } from "../tools/tools.ts";
import { runInPodTerminal } from "./podTerminal.ts";

/** Matches the unseal command that a run prints for the key holders. It accepts no shell metacharacters. */
const COMMAND =
  /kubectl(?: [-\w./:=@]+)* exec -it ([-\w.]+) -c [-\w.]+ -- bao operator unseal(?: -[-\w]+(?:=[-\w./:]+)?)*/;
/**
 * Matches the number of key shares that a server has received. The run repeats the command after each share,
 * but the key holders must start only on the first request.
 */
const SHARES = /\b(\d+) of \d+ key shares received\b/g;
const ROUND = /\b[Uu]nseal (round(?: \d+ of \d+)?)/g;
/** How much of the output before a command is searched for its request, in characters. */
const REQUEST_LENGTH = 2000;
/** Part of the prompt that `bao` shows for a key share, which it reads only from a terminal. */
const PROMPT = "will be hidden";
/** Matches the heading under which Pulumi repeats all messages at the end of a run. */
const DIAGNOSTICS_HEADING = /^Diagnostics:/;
const RUN_HEADING = /^(?:Updating|Previewing) \(/;
const COMMAND_TIMEOUT_MS = 60_000;
const UNSEAL_TIMEOUT_MS = 300_000;
const RETRY_MS = 1000;

/**
 * Runs a command in a terminal, and types the next secret at each prompt.
 * @returns the terminal's output
 */
type Typist = (command: string, home: string, ...secrets: string[]) => Promise<string>;

export interface KeyHolderOptions extends Required<Omit<KeysOutside, "recovery">> {
  readonly seal: Pick<SourceSeal, "threshold">;
  /** Folder for the key holders' home directories and for the token file. */
  readonly folder: string;
  readonly kubeconfig: string;
  readonly log: (line: string) => void;
  readonly type: Typist;
}

/**
 * Simulates the key holders. Each has their own home directory and kubeconfig, as if on another machine, and
 * runs the unseal command that the program printed. A different key holder goes first each time. The very
 * first key share for pod 0 is deliberately wrong, except during `withoutOne`.
 */
export class KeyHolders {
  /** File with the OpenBao token of the user who runs the program, in the format that `bao login` writes. */
  readonly tokenFile: string;
  /** The round that each answered request has named: "round 2 of 6", or "round" if it had no number. */
  readonly rounds: string[] = [];
  private readonly homes: readonly string[];
  private readonly busy = new Set<string>();
  private partialLine = "";
  private isInDiagnostics = false;
  /** The latest output as one line, because a request may be wrapped. Its command follows on the next line. */
  private request = "";
  private calls = 0;
  private hasTypedWrongShare = false;
  private isOneAway = false;
  /** Pods that are still sealed because one key share is missing. */
  private readonly unfinished = new Set<string>();
  private readonly options: KeyHolderOptions;

  constructor(options: KeyHolderOptions) {
    this.options = options;
    const { folder, shares, kubeconfig, token } = options;
    this.homes = shares.map((_, at) => join(folder, `person-${at + 1}`));
    for (const home of this.homes) {
      mkdirSync(join(home, ".kube"), { recursive: true, mode: 0o700 });
      copyFileSync(kubeconfig, join(home, ".kube", "config"));
    }
    this.tokenFile = join(folder, "token");
    writeFileSync(this.tokenFile, token, { mode: 0o600 });
  }

  /** Receives the next chunk of a run's output, and starts to unseal a pod when the output asks for that. */
  onOutput(chunk: string): void {
    const lines = (this.partialLine + chunk).split("\n");
    this.partialLine = lines.pop() ?? "";
    for (const line of lines) {
      if (DIAGNOSTICS_HEADING.test(line) || RUN_HEADING.test(line))
        this.isInDiagnostics = DIAGNOSTICS_HEADING.test(line);
      this.request = `${this.request} ${line.trim()}`.slice(-REQUEST_LENGTH);
      const [command, pod = ""] = (!this.isInDiagnostics && COMMAND.exec(line)) || [];
      if (command === undefined || this.busy.has(pod)) continue;
      const begins = lastMatch(this.request, SHARES) === "0";
      if (!begins && (this.isOneAway || !this.unfinished.has(pod))) continue;
      this.busy.add(pod);
      const round = lastMatch(this.request, ROUND) ?? "round";
      // A request is repeated within its round after a wrong key share.
      if (round !== this.rounds.at(-1)) this.rounds.push(round);
      void this.unseal(command, pod, begins)
        .catch((error: unknown) =>
          this.options.log(`the simulated key holders could not unseal ${pod}: ${String(error)}`),
        )
        .finally(() => this.busy.delete(pod));
    }
  }

  /**
   * Runs `work` while the key holders enter one share too few, so that a step that waits for the unseal times
   * out.
   */
  async withoutOne<T>(work: () => Promise<T>): Promise<T> {
    this.isOneAway = true;
    try {
      return await work();
    } finally {
      this.isOneAway = false;
    }
  }

  /**
   * Enters key shares until the server has accepted the required number in a row. The program's run, not this
   * method, checks that the server is then unsealed.
   */
  private async unseal(command: string, pod: string, begins: boolean): Promise<void> {
    const { shares, seal, log, type } = this.options;
    const enough = this.isOneAway ? seal.threshold - 1 : seal.threshold;
    if (this.isOneAway) this.unfinished.add(pod);
    else this.unfinished.delete(pod);
    const typesWrongShare = pod.endsWith("-0") && begins && !this.isOneAway && !this.hasTypedWrongShare;
    if (typesWrongShare) this.hasTypedWrongShare = true;
    const first = this.calls++;
    const end = Date.now() + UNSEAL_TIMEOUT_MS;
    let typed = 0;
    for (let taken = 0; taken < enough;) {
      if (Date.now() > end) throw new Error(`gave up after ${typed} key shares`);
      const who = (first + typed * (shares.length - 1)) % shares.length;
      const share = shares[who]!;
      const output = await type(
        command,
        this.homes[who]!,
        typesWrongShare && typed === 0 ? wrongShare(share) : share,
      );
      typed++;
      // Stop if the server is unsealed, or if the pod is gone because it was the temporary server of a killed
      // run.
      if (/^Sealed\s+false\s*$|\(NotFound\)/m.test(output)) break;
      const isTaken = /^Sealed\s+true\s*$/m.test(output);
      taken = isTaken ? taken + 1 : 0;
      if (!isTaken) await delay(RETRY_MS);
    }
    log(
      `the simulated key holders entered ${typed} key shares for ${pod}${typesWrongShare ? ", the first of them wrong" : ""}`,
    );
  }
}

/** Returns the first group of the last match of a global pattern. */
function lastMatch(text: string, pattern: RegExp): string | undefined {
  return [...text.matchAll(pattern)].at(-1)?.[1];
}

/**
 * The folder of the key holders' home directories. It contains tokens and an administrator's credentials, so
 * it is outside the run folders, which must contain no key.
 */
export const HOMES = () => cacheDir("people");

/** Removes the key holders' home directories from this machine. */
export function removeKeyHolderHomes(): void {
  rmSync(HOMES(), { recursive: true, force: true });
}

/**
 * Creates the simulated key holders for a source server whose key shares are not stored in a Secret. Returns
 * undefined for any other source.
 */
export function createKeyHolders(
  { shares, token }: KeysOutside,
  seal: SourceSeal,
  log: (line: string) => void,
): KeyHolders | undefined {
  if (token === undefined || seal.kind !== "people") return undefined;
  removeKeyHolderHomes();
  const kubeconfig = process.env["KUBECONFIG"] ?? "";
  return new KeyHolders({ shares, token, seal, folder: HOMES(), kubeconfig, log, type: chooseTypist() });
}

/** Returns a wrong key share that is still well-formed and has the same share index, by flipping one bit. */
export function wrongShare(share: string): string {
  const bytes = Buffer.from(share, "base64");
  bytes[0]! ^= 1;
  return bytes.toString("base64");
}

/**
 * Chooses how to run a printed command: with kubectl if `script` can give it a terminal, and through the
 * Kubernetes API otherwise.
 */
export function chooseTypist(): Typist {
  return hasLinuxScript() ? terminalWith(toolPath("kubectl")) : typeInPod;
}

/**
 * Returns true if `script` is the one from util-linux. The versions of macOS and BSD take different options.
 */
export function hasLinuxScript(): boolean {
  const { stdout } = spawnSync("script", ["--version"], { encoding: "utf8", timeout: 10_000 });
  return (stdout ?? "").includes("util-linux");
}

/**
 * Returns a function that takes the terminal's whole output so far, and returns the secrets to type for the
 * prompts that are not answered yet.
 */
function promptAnswerer(secrets: readonly string[]): (shown: string) => string {
  let typed = 0;
  return (shown) => {
    const due = secrets.slice(typed, shown.split(PROMPT).length - 1);
    typed += due.length;
    return due.map((secret) => `${secret}\r`).join("");
  };
}

/** Runs the command through the Kubernetes API, for machines without util-linux's `script`, such as macOS. */
const typeInPod: Typist = (command, home, ...secrets) =>
  runInPodTerminal(command, home, COMMAND_TIMEOUT_MS, promptAnswerer(secrets));

/**
 * Returns a function that runs the command under `script`, which gives it a terminal and writes no log. The
 * secrets are passed on standard input.
 */
export function terminalWith(kubectl: string): Typist {
  return (command, home, ...secrets) =>
    new Promise((resolve, reject) => {
      const path = [dirname(kubectl), process.env["PATH"]].join(delimiter);
      const env = { HOME: home, PATH: path, SHELL: "/bin/sh", TERM: "dumb" };
      const args = ["--quiet", "--flush", "--echo", "never", "--command", command, "/dev/null"];
      const child = spawn("script", args, {
        env,
        stdio: ["pipe", "pipe", "ignore"],
        timeout: COMMAND_TIMEOUT_MS,
      });
      let shown = "";
      const answer = promptAnswerer(secrets);
      child.stdout.on("data", (chunk: Buffer) => {
        shown += chunk.toString("utf8");
        child.stdin.write(answer(shown));
      });
      // Ignore write errors: the command may exit before it has read all input.
      child.stdin.on("error", () => undefined);
      child.on("error", reject);
      child.on("close", () => resolve(shown));
    });
}
