import { isEntryOf, type JournalEntry } from "../../components/cluster/journal.ts";
import type { Claim } from "./claim.ts";

/** The most rounds that a migration to three nodes may take. Each further node may take two more. */
const MOST_ROUNDS = 6;

/**
 * Checks the rounds of an uninterrupted migration: each request has the next number, and the last one reaches the total.
 * A trial that needed its control on file storage takes exactly one more round, which has no number.
 * @param rounds the round that each request to the simulated key holders has named, such as "round 2 of 6"
 */
export function roundsClaim(
  rounds: readonly string[],
  replicas: number,
  journal: readonly JournalEntry[],
): Claim {
  const most = MOST_ROUNDS + 2 * Math.max(0, replicas - 3);
  const controls = journal
    .filter(isEntryOf(["trial", "trial-cutover"], "done"))
    .filter(({ observed }) => observed.control === true).length;
  const numbered = rounds.filter((round) => round !== "round");
  const isInOrder = numbered.every((round, at) => round === `round ${at + 1} of ${numbered.length}`);
  return {
    claim: `the key holders were asked at most ${most} times, in numbered rounds${controls > 0 ? ", and once more for the trial's control" : ""}`,
    holds:
      numbered.length > 0 &&
      numbered.length <= most &&
      isInOrder &&
      rounds.length === numbered.length + controls,
    seen: rounds.join(", ") || "no request",
  };
}
