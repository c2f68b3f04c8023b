import { existsSync, lstatSync, readdirSync, readFileSync, readlinkSync, rmdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { stopHelmController } from "./standIns.ts";
import { clusterPids, removeCgroups } from "./cgroups.ts";
import { restoreMachine } from "./kernelSettings.ts";
import { clusterDir, HOST_LINK, nodeLayouts } from "./layout.ts";
import { networkLeftovers, removeNetwork } from "./network.ts";
import { isAlive, processStartTime, signal } from "./processes.ts";
import { run, tryRun, type Log } from "./run.ts";
import { readState, writeState, type ClusterState } from "./state.ts";
import { waitFor } from "./waitFor.ts";

/**
 * Removes every trace of the cluster from the machine. The caller must own the cluster lock.
 * @throws Error if something could not be removed
 */
export async function removeCluster(log: Log): Promise<void> {
  // The stand-in helm-controller is not one of the cluster's processes. It is stopped first, because its pid
  // file is in the folder that is removed below.
  await stopHelmController();
  const state = readState();
  if (!existsSync(clusterDir()) && livePids(state).length === 0 && networkLeftovers().length === 0) {
    log("There is no rehearsal cluster.");
    return;
  }
  if (state) writeState({ ...state, phase: "stopping" });
  log("Stopping the cluster's processes ...");
  await endProcesses(state);
  log("Removing mounts, namespaces, links and cgroups ...");
  await unmountAll();
  await removeNetwork();
  await removeCgroups();
  removeShimSockets();
  removeOutsideFiles();
  if (state) restoreMachine(state);
  await removeNetnsFolder(state);
  // If a bind mount remained, the recursive removal below could delete files that do not belong to the
  // cluster.
  const left = await leftovers();
  if (left.length > 0)
    throw new Error(
      `These parts of the cluster could not be removed: ${left.join(", ")}. Remove them by hand, then run: npm run cluster -- down`,
    );
  rmSync(clusterDir(), { recursive: true, force: true });
  log("The rehearsal cluster is gone.");
}

/**
 * Returns the pids of the cluster's live processes, found through its cgroups and its recorded state. Zombies
 * are excluded.
 */
function livePids(state: ClusterState | undefined): number[] {
  const recorded = Object.values(state?.processes ?? {}).filter(isAlive);
  const pids = new Set([...clusterPids(), ...recorded.map((record) => record.pid)]);
  return [...pids].filter((pid) => processStartTime(pid) !== undefined);
}

/**
 * Kills the cluster's processes repeatedly until none is left, because a containerd shim may start a new
 * process while the list is being read.
 */
async function endProcesses(state: ClusterState | undefined): Promise<void> {
  const allGone = () => {
    const pids = livePids(state);
    for (const pid of pids) signal(pid, "SIGKILL");
    return Promise.resolve(pids.length === 0);
  };
  await waitFor("the cluster's processes to end", 30, allGone, 100);
}

/** Returns the mount points at or below `folder`, innermost first. */
export function mountsBelow(folder: string, mountinfo: string): string[] {
  const points = mountinfo
    .split("\n")
    .map((line) =>
      (line.split(" ")[4] ?? "").replace(/\\([0-7]{3})/g, (_, code: string) =>
        String.fromCharCode(parseInt(code, 8)),
      ),
    )
    .filter((point) => point === folder || point.startsWith(`${folder}/`));
  return points.reverse();
}

function clusterMounts(): string[] {
  return mountsBelow(clusterDir(), readFileSync("/proc/self/mountinfo", "utf8"));
}

async function unmountAll(): Promise<void> {
  await waitFor("the cluster's mounts to be released", 20, async () => {
    for (const point of clusterMounts()) await tryRun(["umount", point]);
    return clusterMounts().length === 0;
  });
}

/**
 * Removes the sockets of the containerd shims. They are in a fixed folder outside the cluster's, and their
 * names are recorded only in each container's bundle.
 */
function removeShimSockets(): void {
  for (const node of nodeLayouts()) {
    const bundles = join(node.dir, "run", "io.containerd.runtime.v2.task", "k8s.io");
    for (const bundle of existsSync(bundles) ? readdirSync(bundles) : []) {
      const address = join(bundles, bundle, "address");
      if (existsSync(address))
        rmSync(
          readFileSync(address, "utf8")
            .trim()
            .replace(/^unix:\/\//, ""),
          { force: true },
        );
    }
  }
}

/**
 * Removes the files that containerd and the kubelet leave in system folders that existed before the cluster.
 */
function removeOutsideFiles(): void {
  const results = "/var/lib/cni/results";
  for (const name of existsSync(results) ? readdirSync(results) : []) {
    if (name.startsWith("rehearsal-")) rmSync(join(results, name));
  }
  const logs = "/var/log/containers";
  for (const name of existsSync(logs) ? readdirSync(logs) : []) {
    const link = join(logs, name);
    if (lstatSync(link).isSymbolicLink() && readlinkSync(link).startsWith(`${clusterDir()}/`)) rmSync(link);
  }
}

/**
 * Removes /run/netns if the cluster created it and it is empty. On first use, `ip netns` mounts this folder
 * onto itself and never unmounts it.
 */
async function removeNetnsFolder(state: ClusterState | undefined): Promise<void> {
  const folder = "/run/netns";
  if (!state?.madeFolders.includes(folder) || !existsSync(folder) || readdirSync(folder).length > 0) return;
  await tryRun(["umount", folder]);
  rmdirSync(folder);
}

/**
 * Describes each process, mount and network object of the cluster that still exists. Files are not included.
 */
async function leftovers(): Promise<string[]> {
  const pids = livePids(undefined).map((pid) => `process ${pid}`);
  const mounts = clusterMounts().map((point) => `mount ${point}`);
  const routes = (await run(["ip", "-4", "route", "show", "dev", HOST_LINK]).catch(() => "")).trim();
  return [...pids, ...mounts, ...networkLeftovers(), ...(routes ? [`routes ${routes}`] : [])];
}
