// Decides whether "0 lost" may follow the count of a verified copy. Equal bytes are not enough for that: each entry whose name
// could change must also open, and the issuer of identity tokens must have been written again.
import type { JournalEntry } from "../../cluster/journal.ts";
import { pendingIssuers } from "../../run/state/issuerRecord.ts";
import { recordsOf } from "../../cluster/stepRecords.ts";

const WITHOUT_ISSUER = ", but the issuer of identity tokens has not been restored yet";
const UNKNOWN_ISSUER = ", but it is not known whether the issuer of identity tokens has arrived";

/** Returns the end of the sentence "Copied and verified 75 storage entries", without its full stop. */
export function verdictOfCutover(entries: readonly JournalEntry[]): string {
  const { step } = recordsOf(entries);
  if (pendingIssuers({ entries }) !== undefined) return WITHOUT_ISSUER;
  const trials = step(["trial", "trial-cutover"]).results;
  const proof = trials.findLast(({ observed }) => observed.opened !== undefined)?.observed;
  if (proof === undefined)
    return ", but it is not proven that they all open on Raft, because an earlier release ran the trial. The changelog says what to check";
  if (!step(["restore-issuer", "compare-cutover"]).isDone) return UNKNOWN_ISSUER;
  const issuer = step("restore-issuer").result?.observed;
  return issuer?.isUnchecked === true ? UNKNOWN_ISSUER : lost((proof.givenUp ?? 0) + (issuer?.givenUp ?? 0));
}

/** Does the same for a rollback that keeps every write. */
export function verdictOfRollback(entries: readonly JournalEntry[]): string {
  const { step } = recordsOf(entries);
  if (pendingIssuers({ entries }) !== undefined) return WITHOUT_ISSUER;
  const issuer = step("rollback-issuer").result?.observed;
  return issuer?.isUnchecked === true ? UNKNOWN_ISSUER : lost(issuer?.givenUp ?? 0);
}

function lost(accepted: number): string {
  return accepted === 0 ? ": 0 lost" : `: ${accepted} lost, which you have accepted`;
}
