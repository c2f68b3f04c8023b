import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import type { NodeLayout } from "../../../rehearsal/cluster/layout.ts";
import { toolPath } from "../../../rehearsal/tools/tools.ts";
import { nftInNode } from "../../../rehearsal/cluster/healMachine.ts";
import { replacedTable } from "../../../rehearsal/cluster/packetFilter.ts";

/** Delay in each direction, so that an answer takes 200 ms more. */
const DELAY_MS = 100;
const RELAY_PORT = 18201;
const RAFT_PORT = 8201;

const relays = new Set<ChildProcess>();

/**
 * Delays the Raft traffic from other nodes to this node's pods. It uses a relay, because the kernel may lack
 * netem.
 */
export async function slowNode({ netns }: NodeLayout): Promise<void> {
  const relay = spawn(
    "nsenter",
    [`--net=/run/netns/${netns}`, "--", process.execPath, ...relayArgs(toolPath("conntrack"))],
    { stdio: ["pipe", "pipe", "inherit"] },
  );
  relays.add(relay);
  const ended = once(relay, "close").then(() => {
    throw new Error(`the relay in ${netns} ended before it listened`);
  });
  await Promise.race([once(relay.stdout, "data"), ended]);
  const redirect = `iifname "eth0" tcp dport ${RAFT_PORT} redirect to :${RELAY_PORT}`;
  const chain = `chain prerouting { type nat hook prerouting priority dstnat - 10; ${redirect}; }`;
  await nftInNode(netns, replacedTable([chain]));
}

/** Ends this process's relays. Those of a killed campaign have ended with it. */
export function endRelays(): void {
  for (const relay of relays) relay.stdin?.end();
  relays.clear();
}

export function relayArgs(conntrack: string, own = RELAY_PORT, meant = RAFT_PORT): string[] {
  return [join(import.meta.dirname, "slowRelay.mjs"), ...[own, meant, DELAY_MS].map(String), conntrack];
}
