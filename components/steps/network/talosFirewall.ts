// Before: talosctl, with its own config file, can reach the nodes that `talos.nodes` lists.
// After: each node whose ingress firewall blocks by default allows Raft's ports from every node subnet. No
// node was rebooted. A node that accepts by default is unchanged, because adding a rule there would close the
// ports to everybody else.
import { mkdtempDisposable, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { record } from "../../openbao/openBaoStatus.ts";
import { networkRule } from "../../checkout/talosRule.ts";
import { factsWhileDown } from "../../server/stoppedServer.ts";
import type { Facts, Step, StepContext, Observation } from "../../run/step.ts";
import { readFirewall, patchNode, TalosctlError, type Firewall } from "./talosctl.ts";
import { readServerState } from "../../server/serverState.ts";
import { until } from "../../run/until.ts";
import { toYaml } from "../../text/toYaml.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "talos-firewall": { file: "talosFirewall"; facts: { firewalls: Readonly<Record<string, string>> } };
  }
}

const SETTLE_SECONDS = 60;

const READS = ["talos"] as const;

export const talosFirewall: Step<"talos-firewall", typeof READS> = {
  id: "talos-firewall",
  reads: READS,

  async observe(ctx): Promise<Observation<"talos-firewall">> {
    const { nodes, nodeSubnets } = talosOf(ctx);
    try {
      const states = await readFirewalls(nodes, nodeSubnets);
      const closed = nodes.filter((node) => states[node] === "closed");
      if (closed.length === 0) return { state: "done", observed: { firewalls: states } };
      // Do a dry run on every node before changing the first, so that no node gets the rule unless all accept
      // it.
      await withPatch(nodeSubnets, (file) => Promise.all(closed.map((node) => patchNode(node, file, true))));
      return { state: "todo", observed: { firewalls: states } };
    } catch (error) {
      if (!(error instanceof TalosctlError)) throw error;
      const before = (await factsWhileDown(ctx, "talos-firewall", await readServerState(ctx))) ?? {};
      const known = record(before.firewalls);
      if (nodes.every((node) => Object.hasOwn(known, node))) return { state: "done", observed: before };
      return {
        state: "refuse",
        hazard: "F44",
        why: `${error.message}; expected the node to accept the firewall rule`,
      };
    }
  },

  async act(ctx) {
    const { nodes, nodeSubnets } = talosOf(ctx);
    const states = await readFirewalls(nodes, nodeSubnets);
    await withPatch(nodeSubnets, async (file) => {
      for (const node of nodes.filter((one) => states[one] === "closed")) {
        await ctx.lease.assertHeld();
        await patchNode(node, file, false);
        ctx.log(`node ${node}: patched`);
      }
    });
  },

  async verify(ctx): Promise<Facts<"talos-firewall">> {
    const { nodes, nodeSubnets } = talosOf(ctx);
    return until<Facts<"talos-firewall">>(
      "each node's ingress firewall to allow Raft's ports",
      SETTLE_SECONDS,
      async () => {
        const states = await readFirewalls(nodes, nodeSubnets);
        const closed = nodes.filter((node) => states[node] === "closed");
        return closed.length === 0
          ? { value: { firewalls: states } }
          : { seen: `closed on ${closed.join(", ")} [F44]` };
      },
    );
  },
};

function talosOf(ctx: StepContext<"talos">) {
  const { talos } = ctx.input;
  if (talos === undefined) throw new Error("the step has no Talos nodes; this is a bug");
  return talos;
}

async function readFirewalls(
  nodes: readonly string[],
  nodeSubnets: readonly string[],
): Promise<Record<string, Firewall>> {
  const states = await Promise.all(
    nodes.map(async (node) => [node, await readFirewall(node, nodeSubnets)] as const),
  );
  return Object.fromEntries(states);
}

/**
 * Writes the firewall rule to a temporary file for talosctl's `--patch @FILE`, calls `use` with its path, and
 * removes the file.
 */
async function withPatch<T>(nodeSubnets: readonly string[], use: (file: string) => Promise<T>): Promise<T> {
  await using folder = await mkdtempDisposable(join(tmpdir(), "openbao-talos-"));
  const file = join(folder.path, "rule.yaml");
  await writeFile(file, toYaml(networkRule(nodeSubnets)), { mode: 0o600 });
  return await use(file);
}
