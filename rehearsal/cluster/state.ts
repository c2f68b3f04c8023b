import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { z } from "zod";
import { clusterDir, nodeLayouts, type NodeLayout } from "./layout.ts";

const processSchema = z.strictObject({
  pid: z.int().positive(),
  /**
   * The start time in clock ticks since boot, as in /proc/PID/stat. It distinguishes this process from a
   * later one that reuses the pid.
   */
  startTime: z.string(),
  /** A digest of the command. The process is restarted when the digest changes. */
  command: z.string(),
});

const stateSchema = z.strictObject({
  version: z.literal(1),
  /**
   * The machine's boot ID. If it has changed, the machine has rebooted, and none of the cluster's processes,
   * mounts or links remain.
   */
  bootId: z.string(),
  phase: z.enum(["starting", "up", "stopping"]),
  /** The number of nodes. It is absent for a cluster of three nodes. */
  nodes: z.literal(1).optional(),
  processes: z.record(z.string(), processSchema),
  /** The digest of each imported image, keyed by node name and then by image name. */
  images: z.record(z.string(), z.record(z.string(), z.string())),
  /** Kernel settings as they were before the kubelets changed them. */
  kernelSettings: z.record(z.string(), z.string()),
  /** Folders outside the cache that did not exist before `up`. */
  madeFolders: z.array(z.string()),
});

export type ClusterState = z.infer<typeof stateSchema>;
export type ProcessRecord = z.infer<typeof processSchema>;

function stateFile(): string {
  return clusterDir("state.json");
}

export function currentBootId(): string {
  return readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
}

/**
 * Returns the nodes that the cluster runs. A one-node cluster also has the network and certificates for the
 * other nodes, but runs nothing on them.
 */
export function nodesOf({ nodes }: Pick<ClusterState, "nodes">): NodeLayout[] {
  return nodeLayouts().slice(0, nodes);
}

export function emptyState(bootId: string): ClusterState {
  return {
    version: 1,
    bootId,
    phase: "starting",
    processes: {},
    images: {},
    kernelSettings: {},
    madeFolders: [],
  };
}

/** Returns the recorded cluster state, or undefined if the file is missing or invalid. */
export function readState(file = stateFile()): ClusterState | undefined {
  try {
    return stateSchema.parse(JSON.parse(readFileSync(file, "utf8")));
  } catch {
    // An unreadable file is treated as missing. The `down` command can still find the cluster's parts by
    // their cgroups, mounts and names.
    return undefined;
  }
}

/** Writes the state atomically with a rename, so that a killed `up` never leaves a partial file. */
export function writeState(state: ClusterState, file = stateFile()): void {
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  const next = `${file}.next`;
  writeFileSync(next, JSON.stringify(stateSchema.parse(state), null, 2) + "\n", { mode: 0o600 });
  renameSync(next, file);
}
