import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { CGROUP, nodeLayouts, SYSTEM_CGROUP } from "./layout.ts";
import { waitFor } from "./waitFor.ts";

const ROOT = "/sys/fs/cgroup";
/** The files that must be filled in before a process can join a new cpuset cgroup (cgroup v1 only). */
const CPUSET_FILES = ["cpuset.cpus", "cpuset.mems"];
/** The controllers that the kubelet requires to be enabled in its root cgroup (cgroup v2 only). */
const UNIFIED_CONTROLLERS = ["cpuset", "cpu", "io", "memory", "pids", "hugetlb"];
/**
 * Four times the default CPU weight, for cgroup v1 and v2. By default, all pods together may get no more of a
 * busy machine than one other process, and their readiness probes can then time out.
 */
const CPU_WEIGHTS = { "cpu.shares": "4096", "cpu.weight": "400" };

/** Returns true if the machine uses only the unified hierarchy (cgroup v2). */
function isUnified(): boolean {
  return existsSync(join(ROOT, "cgroup.controllers"));
}

/** Returns the mount point of every cgroup hierarchy. Controllers that share a mount are listed once. */
function hierarchies(): string[] {
  if (isUnified()) return [ROOT];
  return readFileSync("/proc/self/mountinfo", "utf8")
    .split("\n")
    .map((line) => ({ point: line.split(" ")[4] ?? "", kind: line.split(" - ")[1]?.split(" ")[0] ?? "" }))
    .filter(({ point, kind }) => kind.startsWith("cgroup") && point.startsWith(`${ROOT}/`))
    .map(({ point }) => point);
}

/**
 * Creates the cluster's cgroups in every hierarchy, because the kubelet does not start if its root cgroup is
 * missing.
 */
export function makeCgroups(): void {
  const groups = [CGROUP, SYSTEM_CGROUP, ...nodeLayouts().map((node) => node.cgroup)];
  for (const hierarchy of hierarchies()) {
    if (isUnified()) enableControllers(hierarchy);
    for (const group of groups) {
      mkdirSync(join(hierarchy, group), { recursive: true });
      fillCpuset(hierarchy, group);
      if (isUnified() && group !== SYSTEM_CGROUP) enableControllers(join(hierarchy, group));
    }
    for (const [file, weight] of Object.entries(CPU_WEIGHTS)) {
      const target = join(hierarchy, CGROUP, file);
      if (existsSync(target)) writeFileSync(target, weight);
    }
  }
}

function fillCpuset(hierarchy: string, group: string): void {
  for (const file of CPUSET_FILES) {
    const target = join(hierarchy, group, file);
    if (isUnified() || !existsSync(target) || readFileSync(target, "utf8").trim() !== "") continue;
    writeFileSync(target, readFileSync(join(hierarchy, group, "..", file), "utf8"));
  }
}

function enableControllers(group: string): void {
  const offered = readFileSync(join(group, "cgroup.controllers"), "utf8").trim().split(" ");
  for (const controller of UNIFIED_CONTROLLERS.filter((name) => offered.includes(name))) {
    writeFileSync(join(group, "cgroup.subtree_control"), `+${controller}`);
  }
}

/**
 * Returns the cgroup hierarchy that is used to find the cluster's processes. Containers are members of this
 * hierarchy under both cgroup v1 and v2.
 */
function trackingHierarchy(): string {
  return isUnified() ? ROOT : join(ROOT, existsSync(join(ROOT, "pids")) ? "pids" : "memory");
}

/**
 * Returns the cgroup.procs file for the cluster's processes that are not containers. The `down` command finds
 * every process that writes its pid to this file, and also its children.
 */
export function systemCgroupFile(): string {
  return join(trackingHierarchy(), SYSTEM_CGROUP, "cgroup.procs");
}

/**
 * Returns the pid of every process in the cluster's cgroups: the control plane, containerd, shims and
 * containers.
 */
export function clusterPids(): number[] {
  const pids = new Set<number>();
  for (const group of groupsBelow(join(trackingHierarchy(), CGROUP))) {
    for (const line of readGroup(group)) pids.add(Number(line));
  }
  // The kernel lists a process of another pid namespace as 0. Such a process must not be signalled.
  return [...pids].filter((pid) => pid > 0 && pid !== process.pid);
}

function readGroup(group: string): string[] {
  try {
    return readFileSync(join(group, "cgroup.procs"), "utf8").split("\n").filter(Boolean);
  } catch {
    return [];
  }
}

/** Lists the given cgroup and all of its descendants, deepest first. */
function groupsBelow(group: string): string[] {
  let entries;
  try {
    entries = readdirSync(group, { withFileTypes: true });
  } catch {
    return [];
  }
  const children = entries.filter((entry) => entry.isDirectory()).map((entry) => join(group, entry.name));
  return [...children.flatMap(groupsBelow), group];
}

/**
 * Removes the cluster's cgroups from every hierarchy. The cluster's processes must have exited already.
 * @throws Error if a cgroup is still busy after 20 s
 */
export async function removeCgroups(): Promise<void> {
  const remainingGroups = () => hierarchies().flatMap((hierarchy) => groupsBelow(join(hierarchy, CGROUP)));
  await waitFor("the cluster's cgroups to be empty", 20, () => {
    for (const group of remainingGroups()) {
      try {
        rmdirSync(group);
      } catch {
        // A cgroup stays busy until the kernel has reaped its last task. The next poll tries again.
      }
    }
    return Promise.resolve(remainingGroups().length === 0);
  });
}
