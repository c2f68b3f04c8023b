// Releases up to 1.1.0 had no field for some facts. This is the only file that derives them, mostly from a message.
import type { EveryStep, ReportedDrift } from "./stepFacts.ts";
import { listAt, textAt } from "./fields.ts";

interface StoredEntry {
  readonly beat: string;
  readonly release?: string;
  readonly observed: object;
}

/** Matches a difference in a refusal of stage land, such as "Service openbao spec.type (different, by x)". */
const DRIFT = /(?<object>\w+ \S+) (?<field>\S+) \((?<how>\w+)/g;

/** Returns an entry with the fields that today's release would have written. */
export function withTodaysFields<Entry extends StoredEntry>(entry: Entry): Entry {
  if (entry.beat !== "refused") return entry;
  const { hazard, why }: EveryStep = entry.observed;
  if (hazard !== undefined || why === undefined) return entry;
  const codes = [...why.matchAll(/\[([FI]\d+)\]/g)].map(([, code]) => code);
  const derived: EveryStep = {
    hazard: codes.find((code) => code !== "F53") ?? codes[0],
    restartedOnRaft: why.includes("serves from Raft again"),
    podsChanged: why.includes("changed since step resume"),
    chartChanged: why.includes("before step resume"),
    reported: [...why.matchAll(DRIFT)].map(({ groups }) => ({ ...groups }) as ReportedDrift),
  };
  return { ...entry, observed: { ...derived, ...entry.observed } };
}

/** Older entries do not name their StatefulSet. This takes its name from a recorded Raft address, such as bao-0.bao-internal. */
export function releaseOfOlder(entries: readonly StoredEntry[]): string | undefined {
  return entries
    .flatMap(({ release, observed }) => (release === undefined ? listAt(observed, "peers") : []))
    .flatMap((peer) => /^([-\w]+)-\d+\.\1-internal\b/.exec(textAt(peer, "address") ?? "")?.[1] ?? [])
    .at(-1);
}
