import { existsSync, mkdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { clusterDir, kubeconfigPath } from "../cluster/layout.ts";
import {
  isAlive,
  logTail,
  processLog,
  startProcess,
  stopProcess,
  type ProcessSpec,
} from "../cluster/processes.ts";
import type { ProcessRecord } from "../cluster/state.ts";
import { GiveUp, waitFor } from "../cluster/waitFor.ts";
import { freePort } from "../tools/freePort.ts";
import { executablesOnPath, partDir } from "../tools/locate.ts";
import { partOf } from "../tools/toolList.ts";
import { toolPath } from "../tools/tools.ts";
import { FLUX_NAMESPACE } from "../objects/gitOps.ts";

/** The Flux controllers that this project builds from source. */
const BUILT = ["source-controller", "kustomize-controller"] as const;
const HELM = "helm-controller";
const NAMES = [...BUILT, HELM] as const;
export type ControllerName = (typeof NAMES)[number];

const READY_SECONDS = 60;

/**
 * Returns the real Flux controllers that a rehearsal can run. The project does not build helm-controller, so
 * it is included only if it is on PATH. Otherwise the rehearsal uses its stand-in.
 * @throws Error if helm-controller is on PATH without a folder of its CRDs beside it
 */
export function realControllers(): readonly ControllerName[] {
  const [own] = executablesOnPath(HELM);
  if (own === undefined) return BUILT;
  if (existsSync(crdFolder(HELM))) return NAMES;
  throw new Error(
    `${own} has no folder "crds" beside it; copy config/crd/bases of the same version of Flux's helm-controller there, or remove the program from PATH`,
  );
}

/**
 * Returns the folder with the CRDs of this controller's version. The folder exists once the controller has
 * been built.
 */
export function crdFolder(name: ControllerName): string {
  return join(name === HELM ? dirname(realpathSync(executablePath(name))) : partDir(partOf(name)), "crds");
}

function executablePath(name: ControllerName): string {
  return name === HELM ? (executablesOnPath(HELM)[0] ?? HELM) : toolPath(name);
}

/**
 * Starts the real Flux controllers on this machine, and waits up to 60 s for each to be ready. Controllers
 * left by an earlier run are stopped first. They run in the throw-away cluster's cgroup, so removing that
 * cluster stops them too.
 * @param names the controllers to start
 * @param kubeconfig the kubeconfig of the cluster to reconcile. @default that of the throw-away cluster
 * @param label if given, the controllers ignore objects without this label
 * @throws Error if a controller exits (with its last log lines) or is not ready in time. All controllers are
 * then stopped.
 */
export async function startFluxControllers(
  names: readonly ControllerName[],
  kubeconfig = kubeconfigPath(),
  label?: string,
): Promise<{ stop(): Promise<void> }> {
  await stopFluxControllers();
  const storage = clusterDir("flux", "storage");
  rmSync(storage, { recursive: true, force: true });
  mkdirSync(storage, { recursive: true, mode: 0o700 });
  const address = `127.0.0.1:${await freePort()}`;
  const own: Record<ControllerName, string[]> = {
    "source-controller": [
      `--storage-path=${storage}`,
      `--storage-addr=${address}`,
      `--storage-adv-addr=${address}`,
    ],
    "kustomize-controller": [],
    "helm-controller": [],
  };
  const selector = label === undefined ? [] : [`--watch-label-selector=${label}`];
  await startAllOrNone(
    names,
    (name) => startOne(name, kubeconfig, [...own[name], ...selector]),
    stopFluxControllers,
  );
  return { stop: stopFluxControllers };
}

/**
 * Starts each item in turn, and calls `stop` if any start fails. A controller left running after a failed run
 * would write to the cluster of the next run.
 */
export async function startAllOrNone<T>(
  all: readonly T[],
  start: (one: T) => Promise<void>,
  stop: () => Promise<void>,
): Promise<void> {
  try {
    for (const one of all) await start(one);
  } catch (error) {
    await stop();
    throw error;
  }
}

/** Stops the controllers that this or an earlier run started, and waits until they have exited. */
export async function stopFluxControllers(): Promise<void> {
  for (const name of NAMES) {
    await stopProcess(readRecord(name), 20);
    rmSync(recordFile(name), { force: true });
  }
}

async function startOne(name: ControllerName, kubeconfig: string, flags: readonly string[]): Promise<void> {
  const health = `127.0.0.1:${await freePort()}`;
  const spec: ProcessSpec = {
    name,
    argv: [
      executablePath(name),
      "--watch-all-namespaces=true",
      "--enable-leader-election=false",
      "--metrics-addr=0",
      `--health-addr=${health}`,
      "--log-encoding=json",
      "--requeue-dependency=5s",
      ...flags,
    ],
    environment: { KUBECONFIG: kubeconfig, RUNTIME_NAMESPACE: FLUX_NAMESPACE },
  };
  rmSync(processLog(name), { force: true });
  const record = startProcess(spec);
  writeFileSync(recordFile(name), JSON.stringify(record), { mode: 0o600 });
  await waitFor(`${name} to be ready`, READY_SECONDS, async () => {
    if (!isAlive(record)) throw new GiveUp(`${name} has ended: ${logTail(name)}`);
    return fetch(`http://${health}/readyz`).then(
      (answer) => answer.ok,
      () => false,
    );
  });
}

function recordFile(name: ControllerName): string {
  return clusterDir("flux", `${name}.json`);
}

function readRecord(name: ControllerName): ProcessRecord | undefined {
  try {
    return JSON.parse(readFileSync(recordFile(name), "utf8")) as ProcessRecord;
  } catch {
    return undefined;
  }
}
