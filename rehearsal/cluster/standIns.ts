import type { ChildProcess } from "node:child_process";
import { existsSync, readFileSync, rmSync, mkdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { clusterDir, kubeconfigPath, nodeLayouts, volumesDir } from "./layout";
import type { ProcessSpec } from "./processes";
import { cacheDir } from "../tools/cache";
import { commandOf } from "../tools/processTable";

const PROJECT = join(__dirname, "..", "..");

const stopMs = 30_000;
const pollMs = 50;

/** The file that a stand-in makes when it does its work. */
export function readyFile(name: string): string {
  return clusterDir("ready", name);
}

/** What a real cluster gets from a storage driver and a network plugin; both are Node programs of this project. */
export function standInSpecs(): ProcessSpec[] {
  const netns = nodeLayouts().map((node) => `${node.name}=${node.netns}`);
  return [
    standIn("localPathProvisioner", { REHEARSAL_VOLUMES_DIR: volumesDir() }),
    standIn("networkPolicy", { REHEARSAL_NETNS: netns.join(",") }),
  ];
}

/** The program of the stand-in in the folder `name`. */
export function mainOf(name: string): string {
  return join(PROJECT, "rehearsal", "standins", name, "main.ts");
}

function standIn(name: string, environment: Record<string, string>): ProcessSpec {
  const main = mainOf(name);
  return {
    name,
    argv: [process.execPath, "--import", "tsx", main],
    cwd: PROJECT,
    environment: { ...environment, KUBECONFIG: kubeconfigPath(), REHEARSAL_READY_FILE: readyFile(name) },
    inputs: sourceFiles(main).map((file) => readFileSync(file, "utf8")),
  };
}

/**
 * The program's file and all of this project that it imports, sorted: an edit of any of them lets `up` start the
 * stand-in again, also where stand-ins share a file.
 */
export function sourceFiles(main: string): string[] {
  const found = new Set<string>([main]);
  // A Set hands out what is added while it is walked.
  for (const file of found) {
    for (const [, path = ""] of readFileSync(file, "utf8").matchAll(/\bfrom "(\.{1,2}\/[^"]+)"/g)) {
      found.add(join(dirname(file), `${path}.ts`));
    }
  }
  return [...found].sort();
}

/** Takes back an old ready file before a start. */
export function clearReady(name: string): void {
  mkdirSync(clusterDir("ready"), { recursive: true });
  rmSync(readyFile(name), { force: true });
}

export function isReady(name: string): boolean {
  return existsSync(readyFile(name));
}

/** The helm-controllers that this process has started, by their process ids. */
export const startedControllers = new Map<number, ChildProcess>();

/** Ends the helm-controller whose process id the state folder holds, if it runs; waits until it is gone. */
export async function stopHelmController(stateDir = cacheDir("cluster", "helm-controller")): Promise<void> {
  const pidFile = join(stateDir, "pid");
  if (!existsSync(pidFile)) return;
  const pid = Number(readFileSync(pidFile, "utf8"));
  if (isOurs(pid)) {
    process.kill(pid, "SIGTERM");
    if (!(await until(() => !isOurs(pid), stopMs))) process.kill(pid, "SIGKILL");
    await until(() => !isOurs(pid), stopMs);
  }
  rmSync(pidFile, { force: true });
}

/** Whether the process still runs this program: a process id can belong to another one by now. */
function isOurs(pid: number): boolean {
  const child = startedControllers.get(pid);
  if (child !== undefined) return child.exitCode === null && child.signalCode === null;
  return commandOf(pid).includes(mainOf("helmController"));
}

export async function until(condition: () => boolean, boundMs: number): Promise<boolean> {
  const end = Date.now() + boundMs;
  while (!condition()) {
    if (Date.now() > end) return false;
    await delay(pollMs);
  }
  return true;
}
