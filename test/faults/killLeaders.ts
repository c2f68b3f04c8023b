// Kills the leader repeatedly after the migration, while clients write (F70).
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { podsPath } from "../../components/cluster/paths.ts";
import { longestOutage, type LoadLog } from "../../rehearsal/load/loadLog.ts";
import { PODS } from "../../rehearsal/objects/names.ts";
import { SOURCE_NAMESPACE } from "../../rehearsal/objects/namespaces.ts";
import { healthOfServers, wholeCluster, type LookAtHealth } from "../support/fixtures/wholeCluster.ts";
import { readFileSync } from "node:fs";
import { clusterPids } from "../../rehearsal/cluster/cgroups.ts";

/** The operations on the servers. A test can replace them. */
export interface LeaderDeeds {
  readonly look: LookAtHealth;
  /** Kills the server with this ordinal, and replaces its pod. */
  kill(ordinal: number): Promise<void>;
}

/**
 * Kills the leader `times` times, and waits after each kill until all servers are back.
 * @returns the time of each kill, in milliseconds since the epoch
 * @throws Error if the cluster does not have a leader and all its followers again in time
 */
export async function killLeaders(
  deeds: LeaderDeeds,
  times: number,
  log: (line: string) => void,
): Promise<number[]> {
  const killedAt: number[] = [];
  while (killedAt.length < times) {
    const leader = await wholeCluster(deeds.look, `${killedAt.length} kill(s)`);
    killedAt.push(Date.now());
    await deeds.kill(leader);
    if (killedAt.length % 10 === 0) log(`  leader killed ${killedAt.length} of ${times} times`);
  }
  await wholeCluster(deeds.look, `${times} kill(s)`);
  return killedAt;
}

/** Milliseconds without an acknowledged write after each kill, up to the next one. */
export function failoversOf(seen: LoadLog, killedAt: readonly number[]): number[] {
  return killedAt.map((at, n) => longestOutage(seen, at, killedAt[n + 1]).lengthMs);
}

/** Returns the real operations, for the throw-away cluster on this machine. */
export function leaderDeeds(kube: KubeClient): LeaderDeeds {
  return {
    look: healthOfServers(kube),
    kill: async (ordinal) => {
      const path = `${podsPath(SOURCE_NAMESPACE)}/${PODS[ordinal]}`;
      const uid = (await kube.get<KubeObject>(path)).metadata?.uid ?? "";
      killServer(uid);
      // Replacing the pod avoids the kubelet's growing back-off for a container that dies often.
      await kube.remove(path, { preconditions: { uid } });
    },
  };
}

/** Reads a file of a process below /proc; "" for one that has ended. */
type ProcReader = (pid: number, file: "cgroup" | "cmdline") => string;

/**
 * Kills OpenBao in a pod of the throw-away cluster with SIGKILL, so that it cannot hand over the leadership.
 * Only the processes of that cluster are examined.
 * @throws Error if no server runs in that pod
 */
export function killServer(
  podUid: string,
  pids: readonly number[] = clusterPids(),
  read: ProcReader = readProc,
  kill: (pid: number) => void = (pid) => void process.kill(pid, "SIGKILL"),
): void {
  const isServer = (pid: number) =>
    read(pid, "cgroup").includes(`pod${podUid}/`) && /(^|\/)bao\0server\0/.test(read(pid, "cmdline"));
  const servers = pids.filter(isServer);
  if (servers.length === 0) throw new Error(`no OpenBao runs in the pod with uid ${podUid}`);
  for (const pid of servers) kill(pid);
}

function readProc(pid: number, file: "cgroup" | "cmdline"): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, "utf8");
  } catch {
    return "";
  }
}
