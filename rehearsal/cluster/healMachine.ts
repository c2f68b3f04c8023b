// Undoes what test/faults/inject does to this machine. `up` and `down` need that after a killed fault campaign.
import { readFileSync, existsSync, lstatSync, readdirSync, renameSync, rmdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { V1Node } from "@kubernetes/client-node";
import type { KubeClient } from "../../components/cluster/kubeClient";
import type { KubeObject } from "../../components/cluster/kubeObject";
import { volumesDir, nodeLayouts, type NodeLayout } from "./layout";
import { cacheDir } from "../tools/cache";
import { run } from "./run";
import { mountsBelow } from "./teardown";
import { toolPath } from "../tools/tools";

/** On a node that a fault has cordoned: one that a person cordoned is left so. */
export const MARK = "openbao-raft-migration/cordoned-by-fault";

/** The nft table of the injected faults, besides those of the policies and of kube-proxy. */
export const FAULT_TABLE = "obr-fault";

export const CLEAR = `add table inet ${FAULT_TABLE}\ndelete table inet ${FAULT_TABLE}\n`;

export const AUDIT_LOG = "audit.log";
export const KEPT_LOG = "audit.log.before-fault";
/** Beside the program's own copies, which its comparisons leave out; as a stray file it would be refused by itself. */
export const KEEP = ".openbao-raft-migration";
export const FILLER = ".fault-filler";

/** Packets, volumes and disks: without them a cluster may not even come up. */
export async function healMachine(): Promise<void> {
  await healPackets();
  healVolumes(volumesDir());
  await removeFullDisks();
}

export async function uncordonOurs(kube: KubeClient): Promise<void> {
  for (const { metadata } of await kube.list<V1Node & KubeObject>("/api/v1/nodes"))
    if (metadata?.annotations?.[MARK] !== undefined)
      await kube.mergePatch(`/api/v1/nodes/${metadata.name}`, {
        metadata: { annotations: { [MARK]: null } },
        spec: { unschedulable: null },
      });
}

/** Unmounts the disks that a killed campaign left: nothing uses its folders again. */
export async function removeFullDisks(): Promise<void> {
  const mounts = mountsBelow(cacheDir("runs"), readFileSync("/proc/self/mountinfo", "utf8"));
  for (const point of mounts) await run(["umount", point]);
}

/** Runs one nft script in a node's network namespace. */
export type NftRunner = (netns: string, script: string) => Promise<void>;

/** Takes every cut away, whoever made it; nodes that are not there have none. */
export async function healPackets(
  nodes: readonly NodeLayout[] = nodeLayouts().filter(({ netns }) => existsSync(`/run/netns/${netns}`)),
  nft: NftRunner = nftInNode,
): Promise<void> {
  for (const { netns } of nodes) await nft(netns, CLEAR);
}

export async function nftInNode(netns: string, script: string): Promise<void> {
  await run(["nsenter", `--net=/run/netns/${netns}`, "--", toolPath("nft"), "-f", "-"], { input: script });
}

/** Repairs each volume by what lies on it: a campaign that was killed left no other note. */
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
