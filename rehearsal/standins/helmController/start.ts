import { spawn } from "node:child_process";
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { cacheDir } from "../../tools/cache.ts";
import { startedControllers, stopHelmController, until } from "../../cluster/standIns.ts";
import { nodeArguments } from "../../tools/ownPrograms.ts";

export interface HelmControllerOptions {
  /** Path of the helm binary. */
  helm: string;
  /** A folder with one subfolder per chart. The default is `rehearsal/standins/chart`. */
  chartsDir?: string;
  /** Folder for pid, log and ready file; `helm-controller` in the cluster's cache folder by default. */
  stateDir?: string;
}

export interface RunningHelmController {
  pid: number;
  logFile: string;
  /** Sends SIGTERM to the controller and waits until it has exited. After 30 s it is killed. */
  stop(): Promise<void>;
}

const readyMs = 180_000;
/**
 * Starts the stand-in helm-controller as a detached process, and waits up to 30 s until it has listed all
 * HelmReleases. A controller that was started earlier with the same state folder is stopped first.
 * @throws Error if the controller exits early or is not ready in time. The message names its log file.
 */
export async function startHelmController(
  kubeconfig: string,
  {
    helm,
    chartsDir = join(import.meta.dirname, "..", "chart"),
    stateDir = cacheDir("cluster", "helm-controller"),
  }: HelmControllerOptions,
): Promise<RunningHelmController> {
  mkdirSync(stateDir, { recursive: true, mode: 0o700 });
  await stopHelmController(stateDir);
  const readyFile = join(stateDir, "ready");
  const logFile = join(stateDir, "log");
  rmSync(readyFile, { force: true });
  const log = openSync(logFile, "w", 0o600);
  const child = spawn(process.execPath, nodeArguments("standins/helmController/main"), {
    cwd: import.meta.dirname,
    detached: true,
    stdio: ["ignore", log, log],
    env: {
      PATH: process.env["PATH"],
      HOME: process.env["HOME"],
      KUBECONFIG: kubeconfig,
      REHEARSAL_HELM: helm,
      REHEARSAL_CHARTS_DIR: chartsDir,
      REHEARSAL_READY_FILE: readyFile,
    },
  });
  closeSync(log);
  const { pid } = child;
  if (pid === undefined) throw new Error(`the rehearsal's helm-controller did not start: see ${logFile}`);
  writeFileSync(join(stateDir, "pid"), `${pid}\n`);
  startedControllers.set(pid, child);
  child.unref();
  if (await until(() => existsSync(readyFile) || child.exitCode !== null, readyMs)) {
    if (child.exitCode === null) return { pid, logFile, stop: () => stopHelmController(stateDir) };
  }
  await stopHelmController(stateDir);
  const last = readFileSync(logFile, "utf8").trim().split("\n").at(-1);
  throw new Error(
    `found no ready helm-controller within ${readyMs / 1000} s, last log line "${last}": see ${logFile}`,
  );
}
