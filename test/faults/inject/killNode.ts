import { readFileSync, readlinkSync, statSync } from "node:fs";
import { clusterPids } from "../../../rehearsal/cluster/cgroups.ts";
import type { NodeLayout } from "../../../rehearsal/cluster/layout.ts";
import { processStartTime } from "../../../rehearsal/cluster/processes.ts";
import { waitFor } from "../../../rehearsal/cluster/waitFor.ts";

const SECONDS = 20;

/** A process's cgroups, and the inode of its network namespace. */
export interface ProcessPlace {
  readonly cgroup: string;
  readonly network: number;
}

/** The operations on processes. A test can replace them. */
export interface NodeDeeds {
  /** Live processes of the throw-away cluster. */
  pids(): readonly number[];
  placeOf(pid: number): ProcessPlace;
  networkOf(node: NodeLayout): number;
  kill(pid: number): void;
}

const REAL: NodeDeeds = {
  pids: () => clusterPids().filter((pid) => processStartTime(pid) !== undefined),
  placeOf,
  networkOf: ({ netns }) => statSync(`/run/netns/${netns}`).ino,
  kill: (pid) => void process.kill(pid, "SIGKILL"),
};

/**
 * Simulates a power failure of one node of the throw-away cluster. It kills the node's containers, and the
 * programs in its network namespace. `cluster -- up` starts the node again.
 * @throws Error if a process does not end
 */
export async function killNode(node: NodeLayout, deeds: NodeDeeds = REAL): Promise<void> {
  const network = deeds.networkOf(node);
  const isOfNode = (pid: number) => {
    const place = deeds.placeOf(pid);
    return place.cgroup.includes(`/${node.cgroup}/`) || place.network === network;
  };
  // A shim may start a process while the list is read.
  await waitFor(`the processes of ${node.name} to end`, SECONDS, () => {
    const pids = deeds.pids().filter(isOfNode);
    for (const pid of pids) deeds.kill(pid);
    return Promise.resolve(pids.length === 0);
  });
}

function placeOf(pid: number): ProcessPlace {
  try {
    const network = /\[(\d+)\]/.exec(readlinkSync(`/proc/${pid}/ns/net`))?.[1];
    return { cgroup: readFileSync(`/proc/${pid}/cgroup`, "utf8"), network: Number(network) };
  } catch {
    // The process has ended in the meantime.
    return { cgroup: "", network: 0 };
  }
}
