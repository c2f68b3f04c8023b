import assert from "node:assert/strict";
import { outcomeClaims, type Outcome } from "../../../rehearsal/claims/outcome.ts";
import type { Attempt, LoadLog } from "../../../rehearsal/load/loadLog.ts";
import { unheldWords } from "../../faults/oracles.ts";
import { summaryOf } from "../../faults/summary.ts";
import { evidence } from "../../support/fixtures/evidenceBuilder.ts";

const AT = "2026-11-24T08:30:00.000Z";
const LATER = Date.parse(AT) + 1;
const READ: Attempt = {
  op: "read",
  sequence: 1,
  try: 1,
  startMs: LATER,
  endMs: LATER,
  ok: true,
  code: 200,
  onStandby: true,
};
const LOAD: LoadLog = { prefix: "secret/data/load/x", attempts: [READ] };

function done(step: string, observed: Record<string, unknown>): Outcome["journal"][number] {
  return { time: AT, holder: "tester", step, beat: "done", observed };
}

function peer(ordinal: number, leader: boolean, voter = true): Outcome["peers"][number] {
  return { nodeId: `openbao-${ordinal}`, address: `openbao-${ordinal}:8201`, leader, voter };
}

/** The outcome of a successful migration. */
const WELL: Outcome = {
  peers: [peer(0, true), peer(1, false), peer(2, false)],
  clusterIds: ["source", "source", "source"],
  versions: ["2.4.0", "2.4.0", "2.4.0"],
  acknowledged: { checked: 9, lost: [], wrong: [] },
  ledger: [],
  contentDifferences: [],
  starts: [1, 1, 1],
  journal: [
    done("inventory-cutover", { clusterId: "source" }),
    done("carry", { entries: 5, copied: 5 }),
    done("restart-nodes", {}),
    done("compare-restarted", { equal: 5, lost: 0, regressed: 0, changed: 0, sameDigest: true }),
  ],
};

/** Returns the claims that do not hold. */
function broken(
  outcome: Partial<Outcome>,
  noChange = true,
  method?: Parameters<typeof outcomeClaims>[4],
): string[] {
  return outcomeClaims({ ...WELL, ...outcome }, LOAD, noChange, evidence(AT), method)
    .filter(({ holds }) => !holds)
    .map(({ claim }) => claim);
}

describe("the final verification of a rehearsal or of a fault campaign's run", () => {
  it("passes for a successful migration", () => assert.deepEqual(broken({}), []));

  const others = WELL.journal.filter(({ step }) => step !== "compare-restarted");
  const cases: readonly [title: string, claim: string, outcome: Partial<Outcome>, noChange?: boolean][] = [
    [
      "an acknowledged write is missing (F47, F70)",
      "every acknowledged write is readable",
      { acknowledged: { checked: 9, lost: [4], wrong: [] } },
    ],
    [
      "an acknowledged write has another value (F47, F70)",
      "every acknowledged write is readable",
      { acknowledged: { checked: 9, lost: [], wrong: [4] } },
    ],
    [
      "the client wrote nothing, because that proves nothing",
      "every acknowledged write is readable",
      { acknowledged: { checked: 0, lost: [], wrong: [] } },
    ],
    [
      "no read went through a standby after the last restart, because that proves nothing",
      "every read showed the write that was acknowledged before it",
      { journal: [...WELL.journal, { ...done("restart-nodes", {}), time: "2026-11-24T08:31:00.000Z" }] },
    ],
    [
      "there are two leaders, as after a network partition (F47)",
      "three voters and one leader",
      { peers: [peer(0, true), peer(1, true), peer(2, false)] },
    ],
    [
      "a follower is not a voter, as after an interrupted join (F42, F48)",
      "three voters and one leader",
      { peers: [peer(0, true), peer(1, false), peer(2, false, false)] },
    ],
    [
      "a server runs another OpenBao version than the evidence names",
      "each server runs the OpenBao version that the rehearsal's evidence names",
      { versions: ["2.4.0", "2.4.0", "2.6.2"] },
    ],
    [
      "one node has another cluster id than the source (F51)",
      "every node has the cluster id of the source server",
      { clusterIds: ["source", "source", "other"] },
    ],
    [
      "all nodes have another cluster id than the source (F51, F57)",
      "every node has the cluster id of the source server",
      { clusterIds: ["other", "other", "other"] },
    ],
    [
      "content that was generated before the migration is missing (F40, F42)",
      "the generated content is all there (checked by the rehearsal itself)",
      { contentDifferences: ["secret/a is gone"] },
    ],
    [
      "the program's own comparison reports a lost item",
      "no item of the content inventory is lost or has gone back to an older version",
      {
        journal: [
          ...others,
          done("compare-restarted", { equal: 4, lost: 1, regressed: 0, changed: 0, sameDigest: true }),
        ],
      },
    ],
    [
      "a storage entry was not copied to Raft (F16, F18)",
      "the Raft store equals the old store, entry by entry",
      { journal: [...WELL.journal, done("carry", { entries: 5, copied: 4 })] },
    ],
    [
      "the program's own comparison reports a changed item (F2, F13)",
      "the content digests before and after are equal",
      {
        journal: [
          ...others,
          done("compare-restarted", { equal: 4, lost: 0, regressed: 0, changed: 1, sameDigest: true }),
        ],
      },
    ],
    [
      "a server has another seal than the source (F24)",
      "each server has the same seal as the source server",
      { seals: ["shamir, 1 of 1", "static, 3 of 5"] },
    ],
    [
      "the ledger of the client's changes reports a fault",
      "ledger",
      { ledger: [{ claim: "ledger", holds: false, seen: "" }] },
    ],
    ["a server started to serve twice", "each server started to serve once", { starts: [1, 2, 1] }],
    ["a second pulumi up changes something", "a second pulumi up changes nothing", {}, false],
  ];
  for (const [title, claim, outcome, noChange] of cases)
    it(`fails if ${title}`, () => assert.deepEqual(broken(outcome, noChange), [claim]));

  it("requires that the comparison counts the client's deletes, and exempts none of them", () => {
    const holds = (counts: object): boolean => {
      const facts = { equal: 4, lost: 0, regressed: 0, changed: 1, sameDigest: false, ...counts };
      const outcome = { ...WELL, journal: [...others, done("compare-restarted", facts)] };
      return outcomeClaims(outcome, { ...LOAD, changes: [] }, true, evidence(AT)).every((one) => one.holds);
    };
    assert.deepEqual([{ deleted: 2 }, { deleted: 0 }, { deleted: 2, excused: 1 }].map(holds), [
      true,
      false,
      false,
    ]);
  });
});

describe("the final verification of a rehearsal that restores an existing snapshot file", () => {
  const lost = { inWindow: 3, expected: [1, 2, 3], unexpected: [] };
  const restored: Partial<Outcome> = {
    sourceId: "source",
    givenUp: lost,
    starts: [2, 1, 1],
    journal: [
      done("snapshot", { sha256: "a", keyProved: true }),
      done("restore", { sha256: "a" }),
      ...WELL.journal.filter(({ step }) => step.includes("restart")),
    ],
  };
  const brokenIn = (outcome: Partial<Outcome>) => broken({ ...restored, ...outcome }, true, "restore-file");
  const since = "only writes that came after the snapshot are lost";

  it("passes if exactly the writes that came after the snapshot are lost", () =>
    assert.deepEqual(brokenIn({}), []));

  it("fails if writes from after the snapshot survive, because the server kept its old store (F56)", () =>
    assert.deepEqual(brokenIn({ givenUp: { ...lost, expected: [1] } }), [since]));

  it("fails if the cluster id is not the snapshot's (F29, F57)", () =>
    assert.deepEqual(brokenIn({ sourceId: "another" }), [
      "every node has the cluster id of the source server",
    ]));

  it("fails if the restored snapshot is not the one that was verified (F64)", () =>
    assert.deepEqual(brokenIn({ journal: [...restored.journal!, done("restore", { sha256: "b" })] }), [
      "the existing snapshot file was restored, and the stored key unseals it",
    ]));

  it("marks which failed claims are data losses, so that a fault campaign's summary counts them (F23)", () => {
    const outcome = {
      ...WELL,
      ...restored,
      givenUp: { ...lost, unexpected: [4] },
      starts: [1, 1, 2],
      acknowledged: { checked: 9, lost: [4], wrong: [] },
    };
    const failures = unheldWords(outcomeClaims(outcome, LOAD, true, evidence(AT), "restore-file"));
    assert.equal(failures.length, 3, failures.join("\n"));
    const result = { stages: [], planned: "", failures, acknowledged: 9, calls: [] };
    const campaign = {
      seed: "1",
      path: { method: "restore-file", cleanup: false },
      smallVolumes: false,
    } as const;
    assert.match(summaryOf([{ run: 1, seconds: 5, result }], campaign).join("\n"), /lost: 2, leaked: 0 /);
  });
});
