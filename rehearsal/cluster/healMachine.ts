// Undoes the faults that a rehearsal or test/faults/inject applies to this machine. The cluster commands `up`
// and `down` call this code in case such a run was killed before it cleaned up.
import { readFileSync, existsSync, lstatSync, readdirSync, renameSync, rmdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { V1Node } from "@kubernetes/client-node";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { volumesDir, nodeLayouts, type NodeLayout } from "./layout.ts";
import { cacheDir } from "../tools/cache.ts";
import { run } from "./run.ts";
import { mountsBelow } from "./teardown.ts";
import { toolPath } from "../tools/tools.ts";

/**
 * The annotation on a node that a fault test has cordoned. A node without it was cordoned by a person and
 * stays cordoned.
 */
export const MARK = "openbao-raft-migration/cordoned-by-fault";

/**
 * The nftables table for injected network faults. It is separate from the tables for NetworkPolicies and
 * kube-proxy.
 */
export const FAULT_TABLE = "obr-fault";

export const CLEAR = `add table inet ${FAULT_TABLE}\ndelete table inet ${FAULT_TABLE}\n`;

export const AUDIT_LOG = "audit.log";
export const KEPT_LOG = "audit.log.before-fault";
/**
 * The folder on a volume in which the migration keeps its own copies. A fault test puts its filler file
 * there, because the migration's comparisons skip this folder. Elsewhere, the migration would reject the
 * filler as an unexpected file.
 */
export const KEEP = ".openbao-raft-migration";
export const FILLER = ".fault-filler";

/**
 * Removes injected network, volume and disk faults. While they are in place, the cluster may not even start.
 */
export async function healMachine(): Promise<void> {
  await healPackets();
  healVolumes(volumesDir());
  await removeFullDisks();
}

export async function uncordonFaultNodes(kube: KubeClient): Promise<void> {
  for (const { metadata } of await kube.list<V1Node & KubeObject>("/api/v1/nodes"))
    if (metadata?.annotations?.[MARK] !== undefined)
      await kube.mergePatch(`/api/v1/nodes/${metadata.name}`, {
        metadata: { annotations: { [MARK]: null } },
        spec: { unschedulable: null },
      });
}

/**
 * Unmounts the full file systems that a killed fault test left behind. The run folders that contain them are
 * never used again.
 */
export async function removeFullDisks(): Promise<void> {
  const mounts = mountsBelow(cacheDir("runs"), readFileSync("/proc/self/mountinfo", "utf8"));
  // The folder itself is a mount if two clusters share it (test/e2e/secondCluster.sh).
  for (const point of mounts.filter((one) => one !== cacheDir("runs"))) await run(["umount", point]);
}

/** Runs one nft script in a node's network namespace. */
export type NftRunner = (netns: string, script: string) => Promise<void>;

/**
 * Removes all injected network faults, whichever run created them. Nodes whose network namespace does not
 * exist are skipped.
 */
export async function healPackets(
  nodes: readonly NodeLayout[] = nodeLayouts().filter(({ netns }) => existsSync(`/run/netns/${netns}`)),
  nft: NftRunner = nftInNode,
): Promise<void> {
  for (const { netns } of nodes) await nft(netns, CLEAR);
}

export async function nftInNode(netns: string, script: string): Promise<void> {
  await run(["nsenter", `--net=/run/netns/${netns}`, "--", toolPath("nft"), "-f", "-"], { input: script });
}

/**
 * Repairs each volume according to the files found on it, because a killed fault test leaves no other record
 * of what it changed.
 */
export function healVolumes(volumes: string): void {
  for (const name of existsSync(volumes) ? readdirSync(volumes) : []) {
    const volume = join(volumes, name);
    for (const folder of [volume, join(volume, KEEP)]) rmSync(join(folder, FILLER), { force: true });
    healAuditPath(volume);
  }
}

function healAuditPath(volume: string): void {
  const [log, kept] = [join(volume, AUDIT_LOG), join(volume, KEPT_LOG)];
  if (!existsSync(kept)) return;
  if (existsSync(log) && lstatSync(log).isDirectory()) rmdirSync(log);
  if (lstatSync(kept).isDirectory()) return rmdirSync(kept);
  if (!existsSync(log)) renameSync(kept, log);
}
