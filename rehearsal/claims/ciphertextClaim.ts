import { at } from "../../components/cluster/fields.ts";
import { plaintextOf, type TransitEvent } from "../load/client/encryption.ts";
import { OLD_SERVER } from "../load/client/leader.ts";
import { acknowledgedBetween, type LoadLog } from "../load/loadLog.ts";
import type { Window } from "../load/lostByRollback.ts";
import type { BaoSession } from "../source/baoSession.ts";
import { inParallel } from "../source/inParallel.ts";
import type { Claim } from "./claim.ts";

const LANES = 8;
/**
 * While OpenBao acknowledges this many writes, the client has enough time to encrypt and decrypt. A leader that is
 * replaced sooner may go untested.
 */
const ENOUGH_WRITES = 400;

export interface CiphertextScope {
  /** Begins the claim, as in "after stage harden". */
  readonly when: string;
  /** The period whose writes a rollback or a restore has discarded on purpose. @default none */
  readonly discarded?: Window | undefined;
  /** The claim holds only if the clients have encrypted under at least this many Raft leaders. */
  readonly leastLeaders: number;
}

/**
 * Checks that no leader has failed to decrypt a ciphertext of the clients, and decrypts them all once more. Each key
 * must also be listed, because a key that is only in the current leader's memory still decrypts.
 */
export async function ciphertextClaim(
  root: BaoSession,
  logs: readonly LoadLog[],
  { when, discarded, leastLeaders }: CiphertextScope,
): Promise<Claim> {
  const { fromMs = Infinity, toMs = Infinity } = discarded ?? {};
  const events = logs.flatMap(({ transit = [] }) => transit);
  const all = events.filter((event) => event.kind === "encrypted");
  const givenUp = new Set(all.filter(({ atMs }) => atMs > fromMs && atMs < toMs).map(({ key }) => key));
  // A discarded key must work for as long as the store that created it is in use.
  const lost = new Set(
    events.flatMap((one) =>
      one.kind === "lost" && (!givenUp.has(one.key) || one.atMs < toMs) ? [one.key] : [],
    ),
  );
  const kept = all.filter(({ key }) => !givenUp.has(key));
  await inParallel(kept, LANES, async ({ key, ciphertext }) => {
    const { body } = await root.reply("POST", `transit/decrypt/${key}`, { ciphertext }, [400]);
    if (at(body, "data", "plaintext") !== plaintextOf(key)) lost.add(key);
  });
  const stored = new Set((await root.call("GET", "transit/keys?list=true"))["keys"] as string[]);
  const inMemory = kept.filter(({ key }) => !lost.has(key) && !stored.has(key)).length;
  const tested = countRaftLeaders(all);
  const gaps = [
    ...(tested < leastLeaders ? [`expected ciphertexts of at least ${leastLeaders} Raft leaders`] : []),
    ...(kept.length === 0 ? ["no ciphertext was left to decrypt"] : []),
    ...logs.flatMap(describeGaps),
  ];
  const asked = countRaftLeaders(events.filter(({ kind }) => kind === "tried-all"));
  return {
    claim: `${when}, every ciphertext of the client has survived each change of leader`,
    ofContent: true,
    holds: lost.size + inMemory === 0 && gaps.length === 0,
    seen: [
      `${all.length} ciphertexts, ${lost.size} lost, ${inMemory} with a key that is only in memory`,
      `${all.filter(({ isProvoked }) => isProvoked).length} followed a malformed request`,
      `of ${countRaftLeaders(events)} Raft leaders, ${tested} encrypted and ${asked} were asked for all earlier ones`,
      ...(givenUp.size > 0 ? [`${givenUp.size} keys were discarded on purpose`] : []),
      ...gaps,
    ].join("; "),
  };
}

function countRaftLeaders(events: readonly TransitEvent[]): number {
  return new Set(events.map(({ leader }) => leader).filter((leader) => leader !== OLD_SERVER)).size;
}

/** Describes what a client has left untested, although OpenBao was acknowledging its writes. */
function describeGaps(log: LoadLog): string[] {
  const { transit = [] } = log;
  const hadTime = (fromMs: number, toMs?: number): boolean =>
    acknowledgedBetween(log, fromMs, toMs) >= ENOUGH_WRITES;
  const last = transit.findLast(({ kind }) => kind === "encrypted");
  if (last === undefined) return ["a client encrypted nothing"];
  const gaps = hadTime(last.atMs) ? ["a client stopped encrypting"] : [];
  const changes = transit.filter(({ kind }) => kind === "new-leader");
  for (const [index, { leader, atMs }] of changes.entries()) {
    const kinds = transit.filter((one) => one.leader === leader && one.atMs >= atMs).map(({ kind }) => kind);
    const isTested = kinds.includes("encrypted") && kinds.includes("tried-all");
    if (!isTested && hadTime(atMs, changes[index + 1]?.atMs)) gaps.push(`${leader} was not tested`);
  }
  return gaps;
}
