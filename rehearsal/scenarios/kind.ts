// Manages the kind cluster that a rehearsal creates, and removes at the end unless the user keeps it.
import { spawnSync, type ChildProcess } from "node:child_process";
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { quoteForShell } from "../../components/config/commands.ts";
import { cacheDir } from "../tools/cache.ts";
import { runLogged } from "../tools/childProcess.ts";
import { installCommand } from "../tools/installCommands.ts";
import { executablesOnPath } from "../tools/locate.ts";
import { takeLock } from "../tools/lock.ts";
import type { MissingItem } from "../tools/tools.ts";
import { dockerLack, kindFailure } from "./kindErrors.ts";
import { waitFor } from "../cluster/waitFor.ts";
import { signalGroup } from "../../components/local/signalGroup.ts";

/**
 * This name differs from the one in kind.yaml, so that a cluster that the user created from that file is
 * never removed.
 */
const CLUSTER = "openbao-raft-migration";
export const KIND_CONTEXT = `kind-${CLUSTER}`;

const PROGRAMS = ["docker", "kind"] as const;
const ANSWER_MS = 600_000;
const PREPARE_SECONDS = 180;
const PREPARING_NODES = /• Preparing nodes.*\n?$/;
const QUERY = { encoding: "utf8", timeout: 30_000 } as const;

export function hasKind(): boolean {
  return PROGRAMS.every((program) => executablesOnPath(program).length > 0);
}

/** Returns what this machine is missing to create a kind cluster. */
export function kindLacks(): MissingItem[] {
  const absent = PROGRAMS.filter((program) => executablesOnPath(program).length === 0);
  const lacks = absent.map((program) => ({
    what: `${program}, or --context NAME of a cluster that you can throw away`,
    command: installCommand(program),
  }));
  if (absent.includes("docker")) return lacks;
  const { status, stdout, stderr } = spawnSync("docker", ["info"], QUERY);
  // Depending on its release, Docker prints the error on standard output, below "Server:".
  const errors = `${stdout?.match(/^ERROR: .*/m)?.[0] ?? ""}\n${stderr ?? ""}`;
  return status === 0 ? lacks : [dockerLack(errors), ...lacks];
}

/**
 * Asks the user a question. Returns undefined without a terminal, or if nobody answers in time, so that the
 * cluster does not keep running forever.
 */
async function askWithTimeout(question: string): Promise<string | undefined> {
  if (!process.stdin.isTTY) return undefined;
  // Do not use raw mode, so that Ctrl-C still sends a signal.
  const reader = createInterface({ input: process.stdin, output: process.stdout, terminal: false });
  try {
    return await new Promise((resolve) => {
      setTimeout(() => reader.close(), ANSWER_MS).unref();
      reader.once("close", () => resolve(undefined)).question(question, resolve);
    });
  } finally {
    reader.close();
  }
}

/**
 * A kind cluster with a separate kubeconfig file, so that the user's kubeconfig and its current context are
 * not changed.
 */
export class KindCluster {
  readonly kubeconfig: string;
  private readonly logFile: string;
  /** The process of kind, while one runs. */
  private running: ChildProcess | undefined;
  private unlock: (() => void) | undefined;
  private isCreated = false;
  private removal: Promise<void> | undefined;
  private readonly log: (line: string) => void;
  /** True if the cluster is to stay at the end. */
  private keep: boolean;

  constructor(runDir: string, log: (line: string) => void, keep = false) {
    this.log = log;
    this.keep = keep;
    this.kubeconfig = join(runDir, "kubeconfig");
    this.logFile = join(runDir, "kind.log");
  }

  /** Describes the cluster for the report, for example "kind v0.33.0". */
  description(): string {
    return /^kind v[-+.\w]+/.exec(spawnSync("kind", ["version"], QUERY).stdout ?? "")?.[0] ?? "kind";
  }

  /** The kubeconfig of the cluster that `create` would delete first; undefined if there is none. */
  existingKubeconfig(): string | undefined {
    const { status, stdout } = spawnSync("kind", ["get", "kubeconfig", "--name", CLUSTER], QUERY);
    return status === 0 ? stdout : undefined;
  }

  /** @throws Error with the cause that kind reports */
  async create(): Promise<void> {
    this.unlock = await takeLock(cacheDir("kind.lock"), {
      onWait: ({ pid }) =>
        this.log(`another rehearsal (process ${pid}) uses the kind cluster; waiting for it ...`),
    });
    // Delete any cluster that a killed run has left.
    await this.kind("delete");
    if (this.removal !== undefined) throw new Error("the rehearsal was interrupted");
    this.log(`kind is creating the cluster ${CLUSTER}; the first time it pulls an image of about 1 GB ...`);
    await this.kind("create", "--config", join(import.meta.dirname, "..", "kind.yaml"), "--wait", "5m");
    this.isCreated = true;
  }

  /**
   * After a failure, asks the user whether to keep the cluster. Without a terminal or an answer, the cluster
   * will be removed.
   */
  async offerToKeep(ask = askWithTimeout): Promise<void> {
    if (this.keep) return;
    const answer = await ask("\nKeep the kind cluster, so that you can look at it? [y/N] ");
    this.keep = /^y(?:es)?$/i.test(answer?.trim() ?? "");
    if (answer === undefined) this.log("to keep the kind cluster next time, add --keep");
  }

  /**
   * Removes the cluster, unless it is to be kept or `create` was never called. A failure is only logged,
   * because the report may already be written.
   */
  async remove(): Promise<void> {
    const { unlock } = this;
    if (unlock === undefined) return;
    // Both the signal handler and the end of the run may call this method, so remove the cluster only once.
    this.removal ??= this.removeUnlessKept().finally(unlock);
    await this.removal;
  }

  private async removeUnlessKept(): Promise<void> {
    const remove = `kind delete cluster --name ${CLUSTER}`;
    if (this.keep && this.isCreated)
      return this.log(
        `the kind cluster is kept until the next rehearsal. To look at it:\n` +
          `  kubectl --kubeconfig ${quoteForShell(this.kubeconfig)} get pods -A\nTo remove it:\n  ${remove}`,
      );
    this.log("kind is removing the cluster ...");
    await this.stopKind();
    // kind's exit code is no proof: it reports a node as deleted that Docker is still creating.
    await this.kind("delete").catch(() => undefined);
    const { status, stdout } = spawnSync("kind", ["get", "nodes", "--name", CLUSTER], QUERY);
    this.log(
      status === 0 && stdout.trim() === ""
        ? "the kind cluster is removed"
        : `kind could not remove its cluster. Remove it with: ${remove}`,
    );
  }

  /**
   * Stops kind if it is running. Docker finishes a node's container even if kind has ended, and cannot remove it
   * before that. So kind first gets the time to prepare its nodes.
   */
  private async stopKind(): Promise<void> {
    const isPreparing = (): boolean =>
      this.running !== undefined && PREPARING_NODES.test(readFileSync(this.logFile, "utf8"));
    await waitFor("kind's nodes", PREPARE_SECONDS, () => Promise.resolve(!isPreparing())).catch(
      () => undefined,
    );
    if (this.running !== undefined) signalGroup(this.running, "SIGKILL");
  }

  private async kind(verb: "create" | "delete", ...more: string[]): Promise<void> {
    const { logFile } = this;
    const start = statSync(logFile, { throwIfNoEntry: false })?.size ?? 0;
    await runLogged({
      command: "kind",
      args: [verb, "cluster", "--name", CLUSTER, "--kubeconfig", this.kubeconfig, ...more],
      env: process.env,
      logFile,
      // Ctrl-C must not reach kind, which would leave its work half done.
      gentle: true,
      onStart: (child) => (this.running = child.once("close", () => (this.running = undefined))),
      onHeartbeat: (seconds) => this.log(`  ... kind is still running, ${seconds} s`),
    }).catch((cause: unknown) => {
      const lines = kindFailure(readFileSync(logFile).subarray(start).toString("utf8"));
      if (lines.length === 0) throw cause;
      const message = [
        `kind could not ${verb} the cluster ${CLUSTER}:`,
        ...lines,
        `kind's whole output: ${logFile}`,
      ];
      throw new Error(message.join("\n"), { cause });
    });
  }
}
