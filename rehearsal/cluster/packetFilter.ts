import type { NodeLayout } from "./layout.ts";
import { FAULT_TABLE, type NftRunner, CLEAR, nftInNode } from "./healMachine.ts";

/**
 * What a node no longer hears of, or says to, the others. 8200, 8201: that port of pods, both ways. 8201-in: towards
 * its own pods only, while they reach out. node: everything, as if its cable were pulled. loss: one packet in twenty.
 */
export const CUTS = ["8200", "8201", "8201-in", "node", "loss"] as const;
export type Cut = (typeof CUTS)[number];

/** Links of a node that lead to the other nodes. */
const [IN, OUT] = [`iifname "eth0"`, `oifname "eth0"`];

/** The nft script of a cut; it replaces an earlier one. */
export function cutScript(what: Cut): string {
  return replacedTable(
    chainsOf(what).map(
      ([hook, rules]) =>
        `chain ${hook} { type filter hook ${hook} priority filter - 10; policy accept; ${rules.join("; ")}; }`,
    ),
  );
}

/** The nft script that leaves these chains, and no earlier ones, in the table of the faults. */
export function replacedTable(chains: readonly string[]): string {
  return [CLEAR + `table inet ${FAULT_TABLE} {`, ...chains.map((chain) => `  ${chain}`), "}\n"].join("\n");
}

function chainsOf(what: Cut): [hook: string, rules: string[]][] {
  const lost = "numgen random mod 100 < 5 drop";
  switch (what) {
    case "node":
      return [
        ["input", [`${IN} drop`]],
        ["output", [`${OUT} drop`]],
        ["forward", [`${IN} drop`, `${OUT} drop`]],
      ];
    case "loss":
      return [["forward", [`${IN} ${lost}`, `${OUT} ${lost}`]]];
    case "8201-in":
      return [["forward", [`${IN} tcp dport 8201 drop`]]];
    default:
      return [["forward", [`${IN} tcp dport ${what} drop`, `${OUT} tcp dport ${what} drop`]]];
  }
}

export async function cutNode(node: NodeLayout, what: Cut, nft: NftRunner = nftInNode): Promise<void> {
  await nft(node.netns, cutScript(what));
}
