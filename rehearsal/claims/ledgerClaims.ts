import { isAcknowledged } from "../load/client/changes.ts";
import { checkLedger } from "../load/ledger.ts";
import type { LoadLog } from "../load/loadLog.ts";
import type { Window } from "../load/lostByRollback.ts";
import type { BaoSession } from "../source/baoSession.ts";
import type { Claim } from "./claim.ts";

const SHOWN = 3;
/** The client repeats a change until it is acknowledged. After this many failures in a row, it counts as stuck. */
const STUCK_ATTEMPTS = 30;

/**
 * Checks the items that the client writes, deletes and recreates. The list is empty for a client that only adds secrets.
 * @param discarded the period whose changes a rollback has discarded
 */
export async function ledgerClaims(
  root: BaoSession,
  log: LoadLog,
  when: "at the end" | "after the rollback",
  discarded?: Window,
): Promise<Claim[]> {
  if (log.changes === undefined) return [];
  const { written, deleted, faults } = await checkLedger(root, log, discarded);
  const isStuck = when === "at the end" && !log.changes.slice(-STUCK_ATTEMPTS).some(isAcknowledged);
  return [
    {
      claim: `${when}, the client's secrets, policies and entities are as it wrote them, and those that it deleted stay deleted`,
      ofContent: true,
      holds: written > 0 && deleted > 0 && faults.length === 0 && !isStuck,
      seen: [
        `${written} items as written, ${deleted} still deleted, ${faults.length} wrong`,
        ...faults.slice(0, SHOWN),
        ...(discarded === undefined ? [] : ["changes that the rollback discarded had to be undone"]),
        ...(isStuck ? [`the client's last change kept failing with status ${log.changes.at(-1)?.code}`] : []),
      ].join("; "),
    },
  ];
}
