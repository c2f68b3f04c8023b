// The kind cluster that a rehearsal makes for itself, and removes at its end.
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { cacheDir } from "../tools/cache";
import { runLogged } from "../tools/childProcess";
import { installCommand } from "../tools/installCommands";
import { executablesOnPath } from "../tools/locate";
import { takeLock } from "../tools/lock";
import type { Lack } from "../tools/tools";

/** Not the name in kind.yaml: a cluster that the user has made of that file is never removed. */
const CLUSTER = "openbao-raft-migration";
export const KIND_CONTEXT = `kind-${CLUSTER}`;

const PROGRAMS = ["docker", "kind"] as const;

export function hasKind(): boolean {
  return PROGRAMS.every((program) => executablesOnPath(program).length > 0);
}

/** What keeps kind from making a cluster here. */
export function kindLacks(): Lack[] {
  const absent = PROGRAMS.filter((program) => executablesOnPath(program).length === 0);
  const lacks = absent.map((program) => ({
    what: `${program}, or --context NAME of a cluster that you can throw away`,
    command: installCommand(program),
  }));
  if (
    absent.includes("docker") ||
    spawnSync("docker", ["info"], { stdio: "ignore", timeout: 30_000 }).status === 0
  )
    return lacks;
  const command = process.platform === "darwin" ? "open -a Docker" : "sudo systemctl start docker";
  return [{ what: 'a Docker that runs and that you may use: "docker info" failed', command }, ...lacks];
}

/** A cluster with a kubeconfig of its own, so that the user's file and its current context stay as they are. */
export class KindCluster {
  readonly kubeconfig: string;
  private unlock: (() => void) | undefined;
  private removal: Promise<void> | undefined;

  constructor(
    private readonly runDir: string,
    private readonly log: (line: string) => void,
  ) {
    this.kubeconfig = join(runDir, "kubeconfig");
  }

  /** @throws Error with kind's last lines */
  async create(): Promise<void> {
    this.unlock = await takeLock(cacheDir("kind.lock"), {
      onWait: ({ pid }) =>
        this.log(`another rehearsal (process ${pid}) uses the kind cluster; waiting for it ...`),
    });
    // A run that was killed has left its cluster.
    await this.kind("delete");
    this.log(`kind makes the cluster ${CLUSTER}; the first time it pulls an image of about 1 GB ...`);
    await this.kind("create", "--config", join(__dirname, "..", "kind.yaml"), "--wait", "5m");
  }

  /** Does nothing unless `create` has begun. A failure is only logged: the report may be written already. */
  async remove(): Promise<void> {
    const { unlock } = this;
    if (unlock === undefined) return;
    // A signal and the end of the run may both ask for it.
    this.removal ??= this.kind("delete")
      .then(
        () => this.log("the kind cluster is removed"),
        () =>
          this.log(
            `kind could not remove its cluster. Remove it with: kind delete cluster --name ${CLUSTER}`,
          ),
      )
      .finally(unlock);
    await this.removal;
  }

  private kind(verb: "create" | "delete", ...more: string[]): Promise<void> {
    return runLogged({
      command: "kind",
      args: [verb, "cluster", "--name", CLUSTER, "--kubeconfig", this.kubeconfig, ...more],
      env: process.env,
      logFile: join(this.runDir, "kind.log"),
      onHeartbeat: (seconds) => this.log(`  ... kind is still at work, ${seconds} s`),
    });
  }
}
