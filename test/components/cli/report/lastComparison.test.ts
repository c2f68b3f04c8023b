import assert from "node:assert/strict";
import { closingLines, runEnding } from "../../../../components/cli/report/lastComparison.ts";
import type { EntryKind } from "../../../../components/cluster/journal.ts";

type Entry = readonly [step: string, kind: EntryKind, observed?: object];

function lineOf(...entries: readonly Entry[]): string {
  return closingLines(
    entries.map(([step, kind, observed = {}]) => ({ time: "", holder: "me", step, beat: kind, observed })),
  ).join(" ");
}

const TRIAL: Entry = ["trial", "done", { compared: 40, lost: 0, excused: 0, opened: 9, givenUp: 0 }];
const CUTOVER: readonly Entry[] = [
  TRIAL,
  ["pause", "done"],
  ["carry", "done"],
  ["compare-cutover", "done", { equal: 40, lost: 0 }],
];

describe("the closing summary of a migration", () => {
  it("says that nothing has been compared if the journal is empty, or has only an earlier release's trial without counts", () => {
    for (const line of [lineOf(), lineOf(["trial", "done", { entries: 40 }])])
      assert.equal(line, "Nothing has been compared yet.");
  });

  it("says that only a trial copy was compared if only the trial has run", () =>
    assert.equal(lineOf(TRIAL), "Compared 40 items on a trial copy: 0 lost."));

  it("reports the newest comparison, and counts clients' newer writes separately from losses", () =>
    assert.equal(
      lineOf(...CUTOVER, ["compare-verify", "done", { equal: 37, newer: 3, lost: 0, added: 9 }]),
      "Compared 40 items: 0 lost, 3 with newer writes.",
    ));

  it("does not hide a refused or unfinished comparison behind an earlier one", () => {
    assert.equal(
      lineOf(...CUTOVER, ["compare-verify", "refused", { equal: 38, lost: 2, why: "CANARY" }]),
      "Compared 40 items: 2 lost. The comparison did not pass.",
    );
    assert.match(lineOf(...CUTOVER, ["compare-verify", "refused"]), /^The last comparison did not pass/);
    assert.match(lineOf(...CUTOVER, ["compare-verify", "act"]), /^The last comparison has not finished/);
    assert.equal(lineOf(TRIAL, ["trial-cutover", "refused"]), "The last trial migration did not pass.");
  });

  it("does not speak of a comparison if the trial ended without one", () => {
    assert.equal(lineOf(["trial", "refused"]), "The last trial migration did not pass.");
    assert.equal(lineOf(["trial", "failed"]), "The last trial migration has not finished.");
  });

  it("says that the counts are missing if the journal has none for the last comparison", () =>
    assert.equal(lineOf(["compare-verify", "done"]), "The journal has no counts for the last comparison."));

  it('says "of the new store" after a reseed, so that it does not claim that the old entries were kept', () =>
    assert.equal(
      lineOf(["inventory-reseeded", "done"], ["compare-verify", "done", { equal: 5, lost: 0 }]),
      "Compared 5 items of the new store: 0 lost.",
    ));
});

describe("the closing summary after a verified copy", () => {
  const CARRIED: readonly Entry[] = [TRIAL, ["carry", "done", { entries: 1223 }]];
  const COUNTS = { equal: 30, lost: 0, deleted: 7, changed: 1, newer: 2, added: 12 };

  it("lists what was not compared and what clients changed, and ends with the number of verified storage entries", () =>
    assert.equal(
      lineOf(
        ...CARRIED,
        [
          "compare-cutover",
          "done",
          { ...COUNTS, mountsNotCompared: 1, typesNotCompared: "aws", entriesNotCompared: 7, byNameOnly: 2 },
        ],
        ["compare-verify", "act"],
        ["compare-verify", "done", { note: "later" }],
      ),
      "Not compared through the API: the content of 1 mount or path (aws); 7 items that could not be read; the values of 2 items that were only checked to exist. " +
        "Compared 40 items: 7 deleted, 3 changed, 12 added while OpenBao was in use. " +
        "Copied and verified 1,223 storage entries: 0 lost.",
    ));

  it('says "0 lost" only if the trial has opened the entries and the issuer of identity tokens was restored', () => {
    const [, carried] = CARRIED as [Entry, Entry];
    const compared: Entry = ["compare-cutover", "done", COUNTS];
    const recorded: Entry = ["issuer-record", "done", { issuers: { "": "https://id.example.test" } }];
    const endings: [readonly Entry[], RegExp][] = [
      [[["trial", "done"], carried, compared], /not proven that they all open on Raft/],
      [
        [["trial", "done", { opened: 9, givenUp: 2 }], carried, compared],
        /: 2 lost, which you have accepted\.$/,
      ],
      [[TRIAL, recorded, carried], /issuer of identity tokens has not been restored yet\.$/],
      [CARRIED, /not known whether the issuer/],
      [[TRIAL, recorded, carried, ["restore-issuer", "done", { givenUp: 1 }], compared], /: 1 lost, which/],
      [[TRIAL, recorded, carried, ["restore-issuer", "done"], compared], /: 0 lost\.$/],
      [[["trial", "refused", { unopened: 3 }]], /^The trial has found 3 storage entries that would be lost/],
    ];
    for (const [entries, ending] of endings) assert.match(lineOf(...entries), ending);
  });

  it('does not say "0 lost" unless the comparison with the running server has passed', () => {
    const text = lineOf(...CARRIED, ["compare-cutover", "refused", { ...COUNTS, lost: 300 }]);
    assert.match(
      text,
      /300 missing or different without an explanation.*but the comparison has not passed\.$/,
    );
    assert.doesNotMatch(text, /0 lost/);
    for (const kind of ["failed", "act"] as const)
      assert.doesNotMatch(lineOf(...CARRIED, ["compare-cutover", kind]), /0 lost/);
  });
});

describe("the closing summary of a rollback", () => {
  const begin = (rollbackMode: string): Entry => ["rollback-begin", "act", { way: rollbackMode }];
  const END: Entry = ["rollback-resume", "done"];
  const compared = (more: object = {}): Entry => [
    "rollback-compare",
    "done",
    { equal: 41, lost: 0, ...more },
  ];
  const KEPT: readonly Entry[] = [begin("keep-writes"), ["rollback-swap", "act", { keepsWrites: true }]];

  it("reports the comparison after the rollback if the rollback kept the writes", () =>
    assert.equal(
      lineOf(...CUTOVER, ...KEPT, compared(), END),
      "Compared 41 items after the rollback: 0 lost.",
    ));

  it("counts the discarded writes, or says that they were not counted", () => {
    const after = (entry: Entry) => lineOf(...CUTOVER, begin("discard-writes"), entry, END);
    assert.equal(
      after(compared({ leftBehind: { entries: 2, newerVersions: 1 } })),
      "Compared 41 items from before the cutover: 0 lost. Writes on Raft to 3 items were discarded. Changes that the API does not show, such as rotated passwords and new leases, were discarded, too.",
    );
    assert.match(
      after(compared()),
      /0 lost\. Any writes on Raft were discarded, and could not be counted\.$/,
    );
    assert.match(after(["rollback-compare", "done", { note: "x" }]), /^Nothing was compared.* discarded/);
  });

  it("reports the comparison from before the rollback if the rollback only went back to one node", () =>
    assert.equal(
      lineOf(...CUTOVER, begin("one-node"), ["rollback-one-node", "done"]),
      "Compared 40 items before the rollback: 0 lost.",
    ));

  it("claims no comparison for a rollback that has not finished, or that came before any server started on Raft", () => {
    assert.match(lineOf(...CUTOVER, ...KEPT), /^The rollback has not finished/);
    assert.equal(
      lineOf(TRIAL, begin("keep-writes"), ["rollback-compare", "found", { note: "x" }], END),
      "Nothing was compared after the rollback. No server had started on Raft, so no write was lost.",
    );
  });

  it("is not used once the migration has begun again", () =>
    assert.match(
      lineOf(...CUTOVER, ...KEPT, compared(), END, ["inventory-backup", "done"]),
      /Nothing has been compared/,
    ));
});

describe("the closing lines that a run prints", () => {
  it("report a journal that cannot be read, and are empty if no stage has ever run", () => {
    assert.match(runEnding(undefined, true).at(-1)!, /^The journal cannot be read/);
    assert.deepEqual(runEnding([], false), []);
  });
});
