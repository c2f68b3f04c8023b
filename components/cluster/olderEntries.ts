// Releases up to 1.1.0 recorded some facts only in the wording of a message. This is the only file that knows that wording.
import type { JournalEntry } from "./journal";
import type { EveryStep, ReportedDrift } from "./stepFacts";

/** Returns the fields of a refusal, whichever release has written it. Any other entry has none. */
export function refusalIn({ beat, observed }: JournalEntry): EveryStep {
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
export function hasReported({ observed }: JournalEntry, { object, field, how }: ReportedDrift): boolean {
  const { hazard, why = "", reported = [] }: EveryStep = observed;
  if (hazard === undefined) return why.includes(`${object} ${field} (${how}`);
  return reported.some((one) => one.object === object && one.field === field && one.how === how);
}
