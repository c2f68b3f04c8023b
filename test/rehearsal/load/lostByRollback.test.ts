import assert from "node:assert/strict";
import type { JournalEntry } from "../../../components/cluster/journal.ts";
import { onRaftBetween, sinceSnapshot, splitLost } from "../../../rehearsal/load/lostByRollback.ts";
import type { LoadLog } from "../../../rehearsal/load/loadLog.ts";

const entry = (second: number, step: string, kind: JournalEntry["beat"]): JournalEntry => ({
  time: new Date(second * 1000).toISOString(),
  holder: "me",
  step,
  beat: kind,
  observed: {},
});
const JOURNAL = [
  entry(10, "stop", "done"),
  entry(20, "rollback-stop", "done"),
  entry(25, "rollback-resume", "done"),
  entry(40, "stop", "done"),
];
/** Five acknowledged writes. The sequence number of each is the second at which it was made. */
const LOG: LoadLog = {
  prefix: "p",
  attempts: [5, 15, 19, 30, 50].map((second) => ({
    op: "write",
    sequence: second,
    try: 1,
    startMs: second * 1000,
    endMs: second * 1000,
    ok: true,
    code: 200,
  })),
};

describe("the writes that the restore of an existing snapshot file may lose", () => {
  it("are those from before the old store was set aside, so a later missing write is an unexpected loss (hazard F30)", () => {
    const journal = [...JOURNAL, entry(45, "set-aside", "done"), entry(55, "restore", "done")];
    assert.deepEqual(splitLost(LOG, [5, 15, 19, 30, 50], sinceSnapshot(journal)), {
      inWindow: 4,
      expected: [5, 15, 19, 30],
      unexpected: [50],
    });
    assert.throws(() => sinceSnapshot([]), /when the old store was set aside/);
  });
});

describe("the writes that a rollback may lose", () => {
  it("are those between the cutover's stop and the rollback's stop, even if a second cutover follows", () =>
    assert.deepEqual(onRaftBetween(JOURNAL), { fromMs: 10_000, toMs: 20_000 }));

  it("are those up to the first run that found the servers stopped, if the rollback died before it recorded its stop (F1)", () => {
    const found = [entry(20, "rollback-stop", "found"), entry(22, "rollback-stop", "found")];
    const journal = [JOURNAL[0]!, ...found, ...JOURNAL.slice(2)];
    assert.deepEqual(onRaftBetween(journal), { fromMs: 10_000, toMs: 20_000 });
  });

  it("are none as long as no rollback has finished", () => {
    assert.equal(onRaftBetween(JOURNAL.slice(0, 2)), undefined);
    assert.deepEqual(splitLost(LOG, [15], undefined).unexpected, [15]);
  });

  it("do not include a missing write from before the cutover or after the rollback (hazard F68)", () =>
    assert.deepEqual(splitLost(LOG, [5, 15, 30], onRaftBetween(JOURNAL)), {
      inWindow: 2,
      expected: [15],
      unexpected: [5, 30],
    }));
});
