import type { Claim } from "./claim";

/** The most rounds that a migration to three nodes may take. Each further node may take two more. */
const MOST_ROUNDS = 6;

/**
 * Checks the rounds of an uninterrupted migration: each request has the next number, and the last one reaches the total.
 * @param rounds the round that each request to the simulated key holders has named, such as "round 2 of 6"
 */
export function roundsClaim(rounds: readonly string[], replicas: number): Claim {
  const most = MOST_ROUNDS + 2 * Math.max(0, replicas - 3);
  const isInOrder = rounds.every((round, at) => round === `round ${at + 1} of ${rounds.length}`);
  return {
    claim: `the key holders were asked at most ${most} times, in numbered rounds`,
    holds: rounds.length > 0 && rounds.length <= most && isInOrder,
    seen: rounds.join(", ") || "no request",
  };
}
