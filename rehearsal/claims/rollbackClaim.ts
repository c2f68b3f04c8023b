import { isEntryOf, type JournalEntry } from "../../components/cluster/journal.ts";
import type { Claim } from "./claim.ts";

/**
 * Checks that a rollback lost nothing, according to step rollback-compare. That step compares OpenBao's
 * content with the listing that was taken before the server was stopped for the migration.
 * @param more further observations to show in the report
 */
export function rollbackClaim(journal: readonly JournalEntry[], ...more: readonly string[]): Claim {
  const compared = journal.find(isEntryOf("rollback-compare", "done"));
  const { lost, regressed, equal } = compared?.observed ?? {};
  const found = `${String(equal)} equal, ${String(lost)} lost, ${String(regressed)} older`;
  return {
    claim: "the rollback lost nothing that the old store had",
    ofContent: true,
    holds: lost === 0 && regressed === 0 && Number(equal) > 0,
    seen: [found, ...more].join("; "),
  };
}
