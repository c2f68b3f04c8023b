// The rehearsal's own check of the items that the client writes, deletes and recreates. It relies only on the client's
// log and on the server's answers, not on the program's comparisons.
import { isDeepStrictEqual } from "node:util";
import { at } from "../../components/cluster/fields.ts";
import type { BaoSession } from "../source/baoSession.ts";
import { inParallel } from "../source/inParallel.ts";
import { isAcknowledged, ITEM_KINDS, type Change, type ChangeAttempt } from "./client/changes.ts";
import type { LoadLog } from "./loadLog.ts";
import type { Window } from "./lostByRollback.ts";

const LANES = 8;

export interface LedgerCheck {
  /** The number of items that have the value of their last acknowledged write. */
  readonly written: number;
  /** The number of items that are absent after an acknowledged delete. */
  readonly deleted: number;
  /** One line for each item whose state the client's requests do not explain. */
  readonly faults: readonly string[];
}

/**
 * Reads each item that the client has changed, and compares it with the last acknowledged change. While the client is
 * still running, only the items that it has finished with are read.
 * @param discarded the period whose writes and deletes a rollback has discarded. They must have left no trace.
 */
export async function checkLedger(root: BaoSession, log: LoadLog, discarded?: Window): Promise<LedgerCheck> {
  const isDiscarded = ({ endMs }: ChangeAttempt): boolean =>
    discarded !== undefined && endMs > discarded.fromMs && endMs < discarded.toMs;
  const check = { written: 0, deleted: 0, faults: [] as string[] };
  await inParallel(attemptsByPath(log), LANES, async ([path, attempts]) => {
    const acknowledged = attempts.filter(isAcknowledged);
    if (log.counted === undefined && acknowledged.at(-1)?.isLast !== true) return;
    const last = acknowledged.findLast((attempt) => !isDiscarded(attempt));
    const { status, body } = await root.reply("GET", path, undefined, [404]);
    const isResultOf = (change: Change | undefined): boolean =>
      change?.value === undefined
        ? status === 404
        : Object.entries(ITEM_KINDS[change.kind].body(change.value)).every(([field, value]) =>
            isDeepStrictEqual(at(body, "data", field), value),
          );
    if (isResultOf(last)) {
      if (last !== undefined) check[last.value === undefined ? "deleted" : "written"]++;
    } else if (!attempts.filter(isUncertain).some(isResultOf))
      check.faults.push(`${path} ${describeFault(last, status)}`);
  });
  return { ...check, faults: check.faults.sort() };
}

function attemptsByPath({ changes = [] }: LoadLog): Map<string, ChangeAttempt[]> {
  return Map.groupBy(changes, ({ kind, name }) => ITEM_KINDS[kind].path + name);
}

/**
 * Returns true if the server may or may not have made the change. Such a request may also have arrived late, after
 * changes that the client sent later.
 */
function isUncertain({ code }: ChangeAttempt): boolean {
  return code === 0 || code >= 500;
}

function describeFault(last: Change | undefined, status: number): string {
  if (last === undefined) return "exists, although its writes were rejected or discarded";
  if (last.value === undefined) return "exists again after an acknowledged delete";
  return `${status === 404 ? "is missing" : "has another value"} after an acknowledged write`;
}
