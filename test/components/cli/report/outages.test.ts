import assert from "node:assert/strict";
import { findOutages } from "../../../../components/cli/report/outages";
import type { EntryKind } from "../../../../components/cluster/journal";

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
  it("are two where key holders unsealed between the cutover's run and the rollback's", () => {
    for (const seen of [
      [200, "b", "rollback-trial", "act"],
      [200, "b", "rollback-inventory", "done", { entries: 5 }],
    ] as const)
      assert.deepEqual(outages([...WAITS, seen, ...ROLLBACK]), [
        "cutover: not recorded",
        "rollback: 81 to 91 s, measured",
      ]);
  });

  it("are one upper limit where nothing shows that the server was available between the two", () => {
    const unanswered: Row = [200, "b", "rollback-inventory", "done", { note: "no active node answers" }];
    assert.deepEqual(outages([...WAITS, unanswered, ...ROLLBACK]), ["cutover and rollback: at most 521 s"]);
  });

  it("have only an upper limit if another run saw the unseal, or the run found the server unsealed", () => {
    assert.deepEqual(outages([...WAITS, [300, "b", "unseal-0", "done"]]), ["cutover: at most 300 s"]);
    assert.deepEqual(
      outages([...STOPPED, [50, "a", "unseal-0", "act", { sealed: false }], [51, "a", "unseal-0", "done"]]),
      ["cutover: at most 51 s"],
    );
  });

  it("are measured if step carry of the same run has unsealed the server", () => {
    const unsealedIn = (run: string): Row[] => [
      ...STOPPED,
      [49, "a", "carry", "done", { finishedAt: timeAt(48), unsealed: true }],
      [50, run, "unseal-0", "act", { sealed: false }],
      [51, run, "unseal-0", "done"],
    ];
    assert.match(outages(unsealedIn("a")).join(), /^cutover: \d+ to 51 s, measured$/);
    assert.deepEqual(outages(unsealedIn("b")), ["cutover: not recorded"]);
  });

  it("have no figure if they ended while no run watched", () => {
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

  it("have no figure while the server is down or out of reach", () => {
    assert.deepEqual(
      [...outages(WAITS, false), ...outages(WAITS, null)],
      ["cutover: not ended", "cutover: not known"],
    );
  });

  it("begin with the first try of a stop that was killed, and after the steps that a stop repeats", () => {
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

  it("begin with a stop that refused only if the next run found the server stopped", () => {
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

  it("do not include a stop that never stopped the server", () => {
    const rollback: Row[] = [
      [30, "b", "rollback-stop", "found", { note: "it runs on file storage" }],
      [40, "b", "rollback-unseal", "found"],
    ];
    for (const kind of ["refused", "failed"] as const)
      assert.deepEqual(outages([[0, "a", "stop", "act"], [5, "a", "stop", kind], ...rollback]), []);
  });

  it("include the restart of an only node", () => {
    assert.deepEqual(outages([[9, "a", "restart-nodes", "done", { outageSeconds: 6.5 }]]), [
      "restart of the only node: 6.5 s, measured",
    ]);
  });
});
