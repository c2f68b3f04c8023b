import type { ChildProcess } from "node:child_process";
import { existsSync, readFileSync, rmSync, mkdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { clusterDir, kubeconfigPath, nodeLayouts, volumesDir } from "./layout.ts";
import type { ProcessSpec } from "./processes.ts";
import { cacheDir } from "../tools/cache.ts";
import { nodeArguments, sourceOf } from "../tools/ownPrograms.ts";
import { commandOf } from "../tools/processTable.ts";

const PROJECT = join(import.meta.dirname, "..", "..");

const stopMs = 30_000;
const pollMs = 50;

/**
 * Returns the path of the file that a stand-in (this project's substitute for a cluster component) creates
 * once it is ready.
 */
export function readyFile(name: string): string {
  return clusterDir("ready", name);
}

/**
 * Describes the two stand-ins that replace a real cluster's storage driver and NetworkPolicy enforcement.
 * Both are Node.js programs of this project.
 */
export function standInSpecs(): ProcessSpec[] {
  const netns = nodeLayouts().map((node) => `${node.name}=${node.netns}`);
  return [
    standInSpec("localPathProvisioner", { REHEARSAL_VOLUMES_DIR: volumesDir() }),
    standInSpec("networkPolicy", { REHEARSAL_NETNS: netns.join(",") }),
  ];
}

function standInSpec(
  name: "localPathProvisioner" | "networkPolicy",
  environment: Record<string, string>,
): ProcessSpec {
  const program = `standins/${name}/main` as const;
  return {
    name,
    argv: [process.execPath, ...nodeArguments(program)],
    cwd: PROJECT,
    environment: { ...environment, KUBECONFIG: kubeconfigPath(), REHEARSAL_READY_FILE: readyFile(name) },
    inputs: sourceFiles(sourceOf(program)).map((file) => readFileSync(file, "utf8")),
  };
}

/**
 * Returns the sorted paths of a program's entry point and of all project files that it imports. When any of
 * these files changes, `up` restarts the stand-in. This includes files that stand-ins share.
 */
export function sourceFiles(main: string): string[] {
  const found = new Set<string>([main]);
  // Iterating over a Set also visits the elements that are added during the iteration.
  for (const file of found) {
    for (const [, path = ""] of readFileSync(file, "utf8").matchAll(/\bfrom "(\.{1,2}\/[^"]+)"/g)) {
      found.add(join(dirname(file), path));
    }
  }
  return [...found].sort();
}

/** Removes a stand-in's old ready file before the stand-in is started. */
export function clearReady(name: string): void {
  mkdirSync(clusterDir("ready"), { recursive: true });
  rmSync(readyFile(name), { force: true });
}

export function isReady(name: string): boolean {
  return existsSync(readyFile(name));
}

/** The stand-in helm-controllers that this process has started, keyed by pid. */
export const startedControllers = new Map<number, ChildProcess>();

/**
 * Stops the stand-in helm-controller whose pid is stored in `stateDir`, if it is running, and waits until it
 * has exited.
 */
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

/**
 * Returns true if the pid still belongs to a stand-in helm-controller. The pid may have been reused by
 * another process.
 */
function isOurs(pid: number): boolean {
  const child = startedControllers.get(pid);
  if (child !== undefined) return child.exitCode === null && child.signalCode === null;
  return commandOf(pid).includes(nodeArguments("standins/helmController/main").at(-1)!);
}

export async function until(condition: () => boolean, boundMs: number): Promise<boolean> {
  const end = Date.now() + boundMs;
  while (!condition()) {
    if (Date.now() > end) return false;
    await delay(pollMs);
  }
  return true;
}
