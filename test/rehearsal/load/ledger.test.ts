import assert from "node:assert/strict";
import type { OpenBao } from "../../../components/openbao/openBaoClient.ts";
import { ledgerClaims } from "../../../rehearsal/claims/ledgerClaims.ts";
import {
  ITEM_KINDS,
  plannedChanges,
  requestOf,
  type ChangeAttempt,
} from "../../../rehearsal/load/client/changes.ts";
import { checkLedger } from "../../../rehearsal/load/ledger.ts";
import { parseLoadLog, type LoadLog } from "../../../rehearsal/load/loadLog.ts";
import type { Window } from "../../../rehearsal/load/lostByRollback.ts";
import { baoSession, type BaoSession } from "../../../rehearsal/source/baoSession.ts";

/** Returns a session with a server that has made these changes, in this order. */
function serverAfter(changes: readonly ChangeAttempt[]): BaoSession {
  const stored = new Map(
    changes.map(requestOf).map(([, path, body]) => [path.replace("/metadata/", "/data/"), body]),
  );
  const request = async (_method: string, path: string) => {
    const body = stored.get(path);
    return body === undefined
      ? { status: 404 }
      : { status: 200, body: { data: JSON.parse(body) as unknown } };
  };
  return baoSession({ request } as unknown as OpenBao, "example");
}

function logOf(attempts: readonly ChangeAttempt[], hasEnded = true): LoadLog {
  const lines = attempts.map((attempt) => JSON.stringify({ o: "change", attempt }));
  return parseLoadLog([...lines, ...(hasEnded ? ['{"o":"end","acknowledged":0}'] : [])]);
}

/** The client's first five rounds, all acknowledged. */
const SENT: ChangeAttempt[] = [];
for (const change of plannedChanges("x"))
  if (SENT.push({ ...change, n: SENT.length + 1, endMs: SENT.length, code: 204 }) === 101) break;

async function faults(sent: ChangeAttempt[], made: ChangeAttempt[], discarded?: Window): Promise<string> {
  return (await checkLedger(serverAfter(made), logOf(sent), discarded)).faults.join("\n");
}

const without = (...dropped: ChangeAttempt[]): ChangeAttempt[] =>
  SENT.filter((one) => !dropped.includes(one));

describe("the ledger that compares the server with the load client's changes", () => {
  it("counts the written and deleted items, and finds no fault, if the server has applied every change", async () =>
    assert.deepEqual(await checkLedger(serverAfter(SENT), logOf(SENT)), {
      written: 29,
      deleted: 12,
      faults: [],
    }));

  for (const [kind, { path }] of Object.entries(ITEM_KINDS))
    it(`finds a lost write, an outdated value and an undone delete of an item of kind ${kind}`, async () => {
      const dropLast = (count: number, name: string): Promise<string> =>
        faults(SENT, without(...SENT.filter((one) => one.kind === kind && one.name === name).slice(-count)));
      assert.equal(
        await dropLast(1, "x-recreated-0"),
        `${path}x-recreated-0 is missing after an acknowledged write`,
      );
      assert.match(await dropLast(2, "x-recreated-0"), /^\S+ has another value after an acknowledged write$/);
      assert.match(await dropLast(1, "x-deleted-0"), /^\S+ exists again after an acknowledged delete$/);
    });

  it("accepts that a request without a clear answer is applied late or never, but not that a rejected request is applied", async () => {
    for (const code of [0, 500, 307, 403, 429]) {
      const early = { ...SENT[0]!, n: 0, code };
      assert.equal(await faults([early, ...SENT], SENT), "");
      const isAccepted = (await faults([early, ...SENT], [...SENT, early])) === "";
      assert.equal(isAccepted, code === 0 || code === 500, String(code));
    }
  });

  it("reports a missing item even if a later write to it got no answer", async () => {
    const write = SENT[0]!;
    assert.match(await faults([write, { ...write, n: 2, value: 2, code: 0 }], []), /is missing/);
  });

  it("requires that a rollback which discards writes undoes the changes of its period, and no others", async () => {
    const period = { fromMs: 44.5, toMs: 79.5 };
    assert.equal(await faults(SENT, without(...SENT.slice(45, 80)), period), "");
    assert.match(await faults(SENT, SENT, period), /exists, although its writes were rejected or discarded/);
    assert.match(await faults(SENT, without(...SENT.slice(44, 80)), period), /^\S+ exists again [^\n]+$/);
  });

  it("checks only the items that the client has finished with, if the client is still running", async () =>
    assert.deepEqual(await checkLedger(serverAfter(SENT), logOf(SENT.slice(0, 51), false)), {
      written: 4,
      deleted: 4,
      faults: [],
    }));

  it("fails the rehearsal if it finds a fault, or if the client deleted nothing or got stuck", async () => {
    const holds = async (sent: ChangeAttempt[], made = sent): Promise<boolean | undefined> =>
      (await ledgerClaims(serverAfter(made), logOf(sent), "at the end"))[0]?.holds;
    const rejected = SENT.map(({ n }) => ({ ...SENT[0]!, n: SENT.length + n, code: 403 }));
    assert.equal(await holds(SENT), true);
    assert.equal(await holds(SENT, SENT.slice(0, -2)), false);
    assert.equal(await holds(SENT.slice(0, 10)), false);
    assert.equal(await holds([...SENT, ...rejected], SENT), false);
  });
});
