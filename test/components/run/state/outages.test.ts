import assert from "node:assert/strict";
import { findOutages } from "../../../../components/run/state/outages.ts";
import type { EntryKind } from "../../../../components/cluster/journal.ts";

type Row = readonly [second: number, run: string, step: string, kind: EntryKind, observed?: object];

const timeAt = (second: number) => new Date(Date.UTC(2026, 10, 24, 8, 0, second)).toISOString();

/** The report is written at second 1000. */
function outages(rows: readonly Row[], available: boolean | null = true): string[] {
  const history = rows.map(([second, holder, step, kind, observed = {}]) => ({
    time: timeAt(second),
    holder,
    step,
    beat: kind,
    observed,
  }));
  return findOutages(history, { time: timeAt(1000), available }).map(
    ({ cause, duration, isMeasured }) => `${cause}: ${duration}${isMeasured ? ", measured" : ""}`,
  );
}

const STOPPED: readonly Row[] = [
  [0, "a", "stop", "act"],
  [10, "a", "stop", "done"],
];
const WAITS: readonly Row[] = [...STOPPED, [20, "a", "unseal-0", "act", { sealed: true }]];
const ROLLBACK: readonly Row[] = [
  [430, "b", "rollback-stop", "act"],
  [440, "b", "rollback-stop", "done"],
  [521, "b", "rollback-unseal", "done"],
];

describe("the outages in a report", () => {
  it("are listed separately for the cutover and the rollback if the server was seen available between the two", () => {
    for (const seen of [
      [200, "b", "rollback-trial", "act"],
      [200, "b", "rollback-inventory", "done", { entries: 5 }],
    ] as const)
      assert.deepEqual(outages([...WAITS, seen, ...ROLLBACK]), [
        "cutover: not recorded",
        "rollback: 81 to 91 s, measured",
      ]);
  });

  it("are merged into one upper limit if nothing shows that the server was available between cutover and rollback", () => {
    const unanswered: Row = [200, "b", "rollback-inventory", "done", { note: "no active node answers" }];
    assert.deepEqual(outages([...WAITS, unanswered, ...ROLLBACK]), ["cutover and rollback: at most 521 s"]);
  });

  it("have only an upper limit if a later run recorded the unseal, or if the run found the server already unsealed", () => {
    assert.deepEqual(outages([...WAITS, [300, "b", "unseal-0", "done"]]), ["cutover: at most 300 s"]);
    assert.deepEqual(
      outages([...STOPPED, [50, "a", "unseal-0", "act", { sealed: false }], [51, "a", "unseal-0", "done"]]),
      ["cutover: at most 51 s"],
    );
  });

  it("are measured if step carry has unsealed the server in the same run, but not if another run recorded the end", () => {
    const unsealedIn = (run: string): Row[] => [
      ...STOPPED,
      [49, "a", "carry", "done", { finishedAt: timeAt(48), unsealed: true }],
      [50, run, "unseal-0", "act", { sealed: false }],
      [51, run, "unseal-0", "done"],
    ];
    assert.match(outages(unsealedIn("a")).join(), /^cutover: \d+ to 51 s, measured$/);
    assert.deepEqual(outages(unsealedIn("b")), ["cutover: not recorded"]);
  });

  it("have no duration if they ended while the program was not running", () => {
    const begun: Row = [0, "a", "stop", "act", { copiesInPod: true }];
    const recordedBy = (run: string, sealed = false): Row[] => [
      [901, run, "carry", "done", { finishedAt: timeAt(15) }],
      [902, run, "unseal-0", "act", { sealed }],
      [903, run, "unseal-0", "done"],
    ];
    const found: Row = [900, "b", "stop", "found", { note: "the data is on Raft already" }];
    const trial: Row = [200, "b", "rollback-trial", "act"];
    for (const rows of [
      WAITS,
      [begun, found, ...recordedBy("b")],
      [...STOPPED, ...recordedBy("a")],
      [begun, trial],
    ])
      assert.deepEqual(outages(rows), ["cutover: not recorded"]);
    assert.deepEqual(outages([begun, found, ...recordedBy("b", true)]), ["cutover: at most 903 s"]);
  });

  it("have no duration while the server is still down or cannot be reached", () => {
    assert.deepEqual(
      [...outages(WAITS, false), ...outages(WAITS, null)],
      ["cutover: not ended", "cutover: not known"],
    );
  });

  it("begin with the first attempt of a stop that was killed, unless the inventory was taken again after that attempt", () => {
    const end: Row[] = [
      [110, "b", "stop", "done"],
      [120, "b", "unseal-0", "done"],
    ];
    const tries: Row[] = [
      [0, "a", "stop", "act"],
      [60, "b", "stop", "act"],
    ];
    assert.deepEqual(outages([...tries, ...end]), ["cutover: 10 to 120 s, measured"]);
    assert.deepEqual(outages([...tries, [100, "b", "inventory-cutover", "done"], ...end]), [
      "cutover: 10 to 20 s, measured",
    ]);
  });

  it("begin with a refused stop only if the next run found the server stopped", () => {
    const refused: Row[] = [
      [0, "a", "stop", "act"],
      [5, "a", "stop", "refused"],
    ];
    const unsealed: Row = [120, "b", "unseal-0", "done"];
    assert.deepEqual(outages([...refused, [100, "b", "stop", "act"], [110, "b", "stop", "done"], unsealed]), [
      "cutover: 10 to 20 s, measured",
    ]);
    assert.deepEqual(outages([...refused, [110, "b", "stop", "found"], unsealed]), [
      "cutover: 10 to 120 s, measured",
    ]);
  });

  it("do not include a stop that was refused or failed while the server kept running", () => {
    const rollback: Row[] = [
      [30, "b", "rollback-stop", "found", { note: "it runs on the old storage" }],
      [40, "b", "rollback-unseal", "found"],
    ];
    for (const kind of ["refused", "failed"] as const)
      assert.deepEqual(outages([[0, "a", "stop", "act"], [5, "a", "stop", kind], ...rollback]), []);
  });

  it("include the restart of a cluster's only node", () => {
    assert.deepEqual(outages([[9, "a", "restart-nodes", "done", { outageSeconds: 6.5 }]]), [
      "restart of the only node: 6.5 s, measured",
    ]);
  });
});
