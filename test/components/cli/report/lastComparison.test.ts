import assert from "node:assert/strict";
import { lastComparisonLine, runEnding } from "../../../../components/cli/report/lastComparison";
import type { Beat } from "../../../../components/cluster/journal";

type Entry = readonly [step: string, beat: Beat, observed?: object];

function lineOf(...entries: readonly Entry[]): string {
  return lastComparisonLine(
    entries.map(([step, beat, observed = {}]) => ({ time: "", holder: "me", step, beat, observed })),
  );
}

const TRIAL: Entry = ["trial", "done", { compared: 40, lost: 0, excused: 0 }];
const CUTOVER: readonly Entry[] = [
  TRIAL,
  ["pause", "done"],
  ["carry", "done"],
  ["compare-cutover", "done", { equal: 40, lost: 0 }],
];

describe("the last line of a migration", () => {
  it("claims nothing before the first comparison, or after an earlier release's trial without counts", () => {
    for (const line of [lineOf(), lineOf(["trial", "done", { entries: 40 }])])
      assert.equal(line, "The migrated entries have not been compared yet.");
  });

  it("says that only a trial copy was compared", () =>
    assert.equal(lineOf(TRIAL), "Compared 40 entries on a trial copy: 0 lost."));

  it("has the newest comparison, and tells the writes of clients from losses", () =>
    assert.equal(
      lineOf(...CUTOVER, ["compare-verify", "done", { equal: 37, newer: 3, lost: 0, added: 9 }]),
      "Compared 40 entries: 0 lost, 3 with newer writes.",
    ));

  it("does not hide a refused or unfinished comparison behind an earlier one", () => {
    assert.equal(
      lineOf(...CUTOVER, ["compare-verify", "refused", { equal: 38, lost: 2, why: "CANARY" }]),
      "Compared 40 entries: 2 lost. The comparison did not pass.",
    );
    assert.match(lineOf(...CUTOVER, ["compare-verify", "refused"]), /^The last comparison did not pass/);
    assert.match(lineOf(...CUTOVER, ["compare-verify", "act"]), /^The last comparison has not finished/);
    assert.match(lineOf(TRIAL, ["trial-cutover", "refused"]), /^The last comparison did not pass/);
  });

  it("says that the journal lacks the counts", () =>
    assert.equal(lineOf(["compare-verify", "done"]), "The journal has no counts for the last comparison."));

  it("does not claim that a reseeded store has the old entries", () =>
    assert.equal(
      lineOf(["inventory-reseeded", "done"], ["compare-verify", "done", { equal: 5, lost: 0 }]),
      "Compared 5 entries of the new store: 0 lost.",
    ));
});

describe("the last line of a rollback", () => {
  const begin = (way: string): Entry => ["rollback-begin", "act", { way }];
  const END: Entry = ["rollback-resume", "done"];
  const compared = (more: object = {}): Entry => [
    "rollback-compare",
    "done",
    { equal: 41, lost: 0, ...more },
  ];
  const KEPT: readonly Entry[] = [begin("keep-writes"), ["rollback-swap", "act", { keepsWrites: true }]];

  it("has the comparison after a rollback that keeps the writes", () =>
    assert.equal(
      lineOf(...CUTOVER, ...KEPT, compared(), END),
      "Compared 41 entries after the rollback: 0 lost.",
    ));

  it("counts the discarded writes, or says that they were not counted", () => {
    const after = (entry: Entry) => lineOf(...CUTOVER, begin("discard-writes"), entry, END);
    assert.equal(
      after(compared({ leftBehind: { entries: 2, newerVersions: 1 } })),
      "Compared 41 entries from before the cutover: 0 lost. Writes on Raft to 3 entries were discarded.",
    );
    assert.match(
      after(compared()),
      /0 lost\. Any writes on Raft were discarded, and could not be counted\.$/,
    );
    assert.match(after(["rollback-compare", "done", { note: "x" }]), /^No entries were compared.* discarded/);
  });

  it("says that a rollback to one node has no comparison of its own", () =>
    assert.equal(
      lineOf(...CUTOVER, begin("one-node"), ["rollback-one-node", "done"]),
      "Compared 40 entries before the rollback: 0 lost.",
    ));

  it("claims nothing for a rollback that has not finished, or that came before the cutover", () => {
    assert.match(lineOf(...CUTOVER, ...KEPT), /^The rollback has not finished/);
    assert.equal(
      lineOf(TRIAL, begin("keep-writes"), ["rollback-compare", "found", { note: "x" }], END),
      "No entries were compared after the rollback. No server had started on Raft.",
    );
  });

  it("is not used once the migration has begun again", () =>
    assert.match(
      lineOf(...CUTOVER, ...KEPT, compared(), END, ["inventory-backup", "done"]),
      /not been compared/,
    ));
});

describe("the end of a run's screen", () => {
  it("says that the journal cannot be read, and is empty if no stage has ever run", () => {
    assert.match(runEnding(undefined, true).at(-1)!, /^The journal cannot be read/);
    assert.deepEqual(runEnding([], false), []);
  });
});
