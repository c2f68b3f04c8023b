import { readFileSync, readlinkSync, statSync } from "node:fs";
import { clusterPids } from "../../../rehearsal/cluster/cgroups";
import type { NodeLayout } from "../../../rehearsal/cluster/layout";
import { processStartTime } from "../../../rehearsal/cluster/processes";
import { waitFor } from "../../../rehearsal/cluster/waitFor";

const SECONDS = 20;

/** Where a process is: its cgroups, and the inode of its network. */
export interface ProcessPlace {
  readonly cgroup: string;
  readonly network: number;
}

/** The deeds and looks; a test brings its own. */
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
 * Ends one node of the throw-away cluster as a power cut does: its containers, and its own programs, which share its
 * network. `cluster -- up` starts it again. @throws Error when one of them does not end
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
    // Ended meanwhile.
    return { cgroup: "", network: 0 };
  }
}
