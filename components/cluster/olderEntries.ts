// Releases up to 1.1.0 had no field for some facts. This is the only file that derives them, mostly from a message.
import type { EveryStep, ReportedDrift } from "./stepFacts.ts";
import { listAt, textAt } from "./fields.ts";

interface StoredEntry {
  readonly beat: string;
  readonly release?: string;
  readonly observed: object;
}

/** Returns the fields of a refusal, whichever release has written it. Any other entry has none. */
export function refusalIn({ beat, observed }: StoredEntry): EveryStep {
  if (beat !== "refused") return {};
  const { hazard, why = "" }: EveryStep = observed;
  if (hazard !== undefined) return observed;
  const codes = [...why.matchAll(/\[([FI]\d+)\]/g)].map(([, code]) => code);
  return {
    hazard: codes.find((code) => code !== "F53") ?? codes[0],
    restartedOnRaft: why.includes("serves from Raft again"),
    podsChanged: why.includes("changed since step resume"),
    chartChanged: why.includes("before step resume"),
  };
}

/** Returns true if this refusal has shown the difference to the user. */
export function hasReported({ observed }: StoredEntry, { object, field, how }: ReportedDrift): boolean {
  const { hazard, why = "", reported = [] }: EveryStep = observed;
  if (hazard === undefined) return why.includes(`${object} ${field} (${how}`);
  return reported.some((one) => one.object === object && one.field === field && one.how === how);
}

/** Older entries do not name their StatefulSet. This takes its name from a recorded Raft address, such as bao-0.bao-internal. */
export function releaseOfOlder(entries: readonly StoredEntry[]): string | undefined {
  return entries
    .flatMap(({ release, observed }) => (release === undefined ? listAt(observed, "peers") : []))
    .flatMap((peer) => /^([-\w]+)-\d+\.\1-internal\b/.exec(textAt(peer, "address") ?? "")?.[1] ?? [])
    .at(-1);
}
