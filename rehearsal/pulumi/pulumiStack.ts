import { spawn, type ChildProcess } from "node:child_process";
import {
  copyFileSync,
  createWriteStream,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { createRequire } from "node:module";
import { basename, join, resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parse, stringify } from "yaml";
import { configKey, PROJECT, type Stage } from "../../components/config/configSchema.ts";
import { VERBOSE } from "../../components/gate/report.ts";
import { backendEnv, stackExistsMessage, stackNames } from "../options/backend.ts";
import { errorLines } from "./errorLines.ts";
import { runsAreEnding, trackRun, killRun } from "./pulumiRuns.ts";
import { pulumiEnv, toolPath } from "../tools/tools.ts";
import { isolatedGitEnv } from "../tools/isolatedGit.ts";

const CHECKOUT = resolve(import.meta.dirname, "../..");
/**
 * The files of the Pulumi program. They are symlinked into the run's workspace, so that the run's stack
 * config is never written to the checkout.
 */
const PROGRAM = [
  "program.mjs",
  "program.cjs",
  "index.ts",
  "config.ts",
  "components",
  "package.json",
  "Pulumi.yaml",
];
/**
 * The node_modules folder with the Pulumi SDK. It is inside the checkout, or above it if the program is an
 * installed package.
 */
const MODULES = resolve(createRequire(CHECKOUT + "/").resolve("@pulumi/pulumi/package.json"), "../../..");

export interface StackOptions {
  /** Folder for the workspace, the state and the logs of this run. */
  readonly runDir: string;
  readonly kubeconfig: string;
  /** Context of the kubeconfig. @default its current one */
  readonly context?: string;
  /** Name of the stack. @default "dev" */
  readonly stack?: string;
  /** URL of a Pulumi backend of the user's own. @default a folder of this run */
  readonly backend?: string;
  /** Config values of the stack. They override those in Pulumi.dev.yaml. */
  readonly config: Readonly<Record<string, unknown>>;
  /** Environment variables that override those of this process. @default none */
  readonly env?: NodeJS.ProcessEnv;
  readonly log: (line: string) => void;
  /** Receives the output of each Pulumi run, chunk by chunk. @default none */
  readonly onOutput?: (chunk: string) => void;
}

export interface PulumiRun {
  readonly code: number;
  readonly seconds: number;
  readonly output: string;
}

/** Matches the line with which Pulumi starts an update. */
const UPDATING = /^Updating \(/m;

/**
 * Replaces an empty Pulumi checkpoint, which a full disk can leave, with its backup, as
 * docs/troubleshooting.md describes (F65).
 */
export function repairCheckpoint(file: string): void {
  if ((statSync(file, { throwIfNoEntry: false })?.size ?? 0) === 0) restoreBackup(file);
}

function restoreBackup(checkpoint: string): void {
  if (existsSync(`${checkpoint}.bak`)) copyFileSync(`${checkpoint}.bak`, checkpoint);
}

/** Runs Pulumi for one stack of this checkout (`dev` by default), in a separate workspace folder. */
export class PulumiStack {
  /** Folder of the Pulumi project. */
  readonly workspace: string;
  /** The environment with which Pulumi finds this run's backend and plugins. */
  readonly env: NodeJS.ProcessEnv;
  /** The error lines in the output of all successful runs so far. */
  readonly errors: string[] = [];
  private readonly name: string;
  private selected: Parameters<PulumiStack["select"]> | undefined;
  private readonly options: StackOptions;

  constructor(options: StackOptions) {
    this.options = options;
    const { runDir, kubeconfig, stack = "dev", backend, env } = options;
    this.name = stack;
    this.workspace = join(runDir, "workspace");
    mkdirSync(this.workspace, { recursive: true, mode: 0o700 });
    this.useProgram(CHECKOUT);
    this.env = {
      ...isolatedGitEnv(),
      ...env,
      ...pulumiEnv(),
      KUBECONFIG: kubeconfig,
      [VERBOSE]: "1",
      ...backendEnv(runDir, backend),
    };
  }

  /**
   * Makes later runs use the program in `checkout`, to simulate an upgrade of the program. @default this
   * checkout
   */
  useProgram(checkout = CHECKOUT): void {
    const modules = checkout === CHECKOUT ? MODULES : join(checkout, "node_modules");
    for (const target of [...PROGRAM.map((part) => join(checkout, part)), modules]) {
      const link = join(this.workspace, basename(target));
      rmSync(link, { force: true });
      symlinkSync(target, link);
    }
  }

  /**
   * @throws Error if the user's backend cannot be read, or already has a stack of this name. That stack is
   * not changed.
   */
  async refuseExisting(): Promise<void> {
    const { backend = "this run's folder", log } = this.options;
    const run = await this.runOrThrow(["stack", "ls", "--json", "--non-interactive"]);
    if (stackNames(run.output).includes(this.name)) throw new Error(stackExistsMessage(this.name, backend));
    log(
      `stack ${this.name} is kept in ${backend}; another stack in that backend can read its evidence by setting rehearsal.stack: ${["organization", PROJECT, this.name].join("/")}`,
    );
  }

  /**
   * Creates the stack if it does not exist, and writes its config for `stage`, with the additional values in
   * `more`.
   */
  async select(stage: Stage, more: Readonly<Record<string, unknown>> = {}): Promise<void> {
    this.selected = [stage, more];
    if (!existsSync(this.configFile)) {
      await this.runOrThrow(["stack", "init", this.name, "--secrets-provider", "passphrase"]);
    }
    const own = existsSync(this.configFile) ? (parse(readFileSync(this.configFile, "utf8")) as object) : {};
    const shipped = parse(readFileSync(join(CHECKOUT, "Pulumi.dev.yaml"), "utf8")) as { config?: object };
    const { context, config } = this.options;
    const values = { ...config, ...(context !== undefined && { context }), ...more, stage };
    const named = Object.fromEntries(Object.entries(values).map(([key, value]) => [configKey(key), value]));
    writeFileSync(this.configFile, stringify({ ...own, config: { ...shipped.config, ...named } }), {
      mode: 0o600,
    });
  }

  /**
   * Creates a stack with the same config in another folder and another backend, to simulate a second user who
   * runs the same checkout.
   */
  async twin(runDir: string): Promise<PulumiStack> {
    if (this.selected === undefined) throw new Error("no stage is selected yet; this is a bug");
    const { backend: _own, ...options } = this.options;
    const twin = new PulumiStack({ ...options, runDir });
    await twin.select(...this.selected);
    return twin;
  }

  preview(...args: string[]): Promise<PulumiRun> {
    return this.run([
      "preview",
      "--stack",
      this.name,
      "--diff",
      "--non-interactive",
      "--color",
      "never",
      ...args,
    ]).done;
  }

  up(...args: string[]): Promise<PulumiRun> {
    return this.run([...this.upArgs, ...args]).done;
  }

  /**
   * Runs the selected stage with `npm run stage`, as the README tells users to. That command binds the update
   * to its preview.
   * @param flags further flags of that command
   * @param env further environment variables
   * @returns the preview, and also the update if it started
   */
  async stage(
    flags: readonly string[] = [],
    env: NodeJS.ProcessEnv = {},
  ): Promise<readonly [preview: PulumiRun, up?: PulumiRun]> {
    const started = Date.now();
    let updating = NaN;
    const stage = this.selected?.[0] ?? "";
    const { child, done } = this.run(["run", "stage", "--", this.name, stage, "--yes", ...flags], env, "npm");
    child.stdout?.on("data", (chunk: Buffer) => {
      if (UPDATING.test(chunk.toString("utf8"))) updating = (Date.now() - started) / 1000;
    });
    const run = await done;
    const at = run.output.search(UPDATING);
    if (at < 0) return [run];
    const preview = { code: 0, seconds: updating, output: run.output.slice(0, at) };
    return [preview, { ...run, seconds: run.seconds - updating, output: run.output.slice(at) }];
  }

  /** Starts `pulumi up` as a process that a test can kill. `env` adds environment variables. */
  startUp(env: NodeJS.ProcessEnv = {}): { child: ChildProcess; done: Promise<PulumiRun> } {
    return this.run(this.upArgs, env);
  }

  /** The stack's outputs. @throws Error when pulumi cannot read them */
  async outputs(): Promise<Readonly<Record<string, unknown>>> {
    const run = await this.run(["stack", "output", "--json", "--stack", this.name, "--non-interactive"]).done;
    if (run.code !== 0) throw new Error(`pulumi stack output ended with ${run.code}`);
    // Pulumi may print a warning before the JSON, and the name of its log file after it.
    const json = run.output.slice(run.output.indexOf("{"), run.output.lastIndexOf("}") + 1);
    return JSON.parse(json) as Record<string, unknown>;
  }

  /** Drops the lock that a killed run left in the file backend. */
  async cancel(): Promise<void> {
    await this.run(["cancel", this.name, "--yes", "--non-interactive"]).done;
  }

  /** Deletes the stack's state, to simulate a lost disk, and creates an empty stack of the same name. */
  async loseState(): Promise<void> {
    rmSync(join(this.options.runDir, "state", ".pulumi"), { recursive: true, force: true });
    await this.runOrThrow(["stack", "init", this.name, "--secrets-provider", "passphrase"]);
  }

  /** Truncates the checkpoint to half its size, to simulate a full disk. */
  halveState(): void {
    truncateSync(this.checkpoint, statSync(this.checkpoint).size >> 1);
  }

  /** Replaces the checkpoint with the previous one, to simulate restoring an old backup. */
  takeOldState(): void {
    restoreBackup(this.checkpoint);
  }

  repairEmptyState(): void {
    repairCheckpoint(this.checkpoint);
  }

  private get checkpoint(): string {
    return join(this.options.runDir, "state", ".pulumi", "stacks", PROJECT, `${this.name}.json`);
  }

  private get upArgs(): string[] {
    return ["up", "--stack", this.name, "--yes", "--skip-preview", "--non-interactive", "--color", "never"];
  }

  private get configFile(): string {
    return join(this.workspace, `Pulumi.${this.name}.yaml`);
  }

  private async runOrThrow(args: string[]): Promise<PulumiRun> {
    const run = await this.run(args).done;
    if (run.code === 0) return run;
    throw new Error(`pulumi ${args[0]} ${args[1]} ended with ${run.code}: ${run.output.slice(-2000)}`);
  }

  private run(
    args: readonly string[],
    env: NodeJS.ProcessEnv = {},
    program: "pulumi" | "npm" = "pulumi",
  ): { child: ChildProcess; done: Promise<PulumiRun> } {
    const started = Date.now();
    const log = join(this.options.runDir, "pulumi.log");
    // Open the file synchronously. A stream would open it later, possibly while the folder is being removed.
    const logFile = createWriteStream(log, { fd: openSync(log, "a", 0o600) });
    logFile.write(`\n$ ${program} ${args.join(" ")}\n`);
    const child = spawn(program === "npm" ? program : toolPath(program), args, {
      cwd: this.workspace,
      env: { ...this.env, ...env },
      stdio: ["ignore", "pipe", "pipe"],
      detached: true,
    });
    trackRun(child);
    let output = "";
    const take = (chunk: Buffer) => {
      output += chunk.toString("utf8");
      this.options.onOutput?.(chunk.toString("utf8"));
      logFile.write(chunk);
    };
    child.stdout?.on("data", take);
    child.stderr?.on("data", take);
    const done = new Promise<PulumiRun>((resolveRun, reject) => {
      child.on("error", reject);
      child.on("close", (code) => {
        logFile.end();
        // The rehearsal was interrupted and exits soon. Leave the promise pending, so that the caller does
        // nothing more, such as removing the cluster.
        if (runsAreEnding()) return;
        if (code === 0) this.errors.push(...errorLines(output));
        resolveRun({ code: code ?? -1, seconds: (Date.now() - started) / 1000, output });
      });
    });
    return { child, done };
  }
}

/**
 * Starts `pulumi up`, and kills it as soon as `isThere` returns true, or after `seconds`.
 * @returns whether `isThere` returned true, and the run's output until then
 */
export async function killWhen(
  stack: Pick<PulumiStack, "startUp" | "cancel">,
  isThere: () => Promise<boolean>,
  seconds: number,
  everyMs = 50,
): Promise<{ readonly there: boolean; readonly output: string }> {
  const { child, done } = stack.startUp();
  const end = Date.now() + seconds * 1000;
  let there = false;
  try {
    while (!there && child.exitCode === null && Date.now() < end) {
      there = await isThere();
      if (!there) await delay(everyMs);
    }
  } finally {
    killRun(child);
  }
  const { output } = await done;
  await stack.cancel();
  return { there, output };
}
