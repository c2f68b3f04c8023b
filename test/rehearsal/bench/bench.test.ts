import assert from "node:assert/strict";
import { expectedOutageSeconds } from "../../../components/run/expectedOutage";
import {
  benchTable,
  describeCopyRate,
  outageGoal,
  type Measured,
  describeOutageBySteps,
} from "../../../rehearsal/bench/benchTable";

describe("npm run bench", () => {
  it("sets what was measured beside the bare sequence and the numbers that the project aims at", () => {
    const row = {
      keys: 10_000,
      entries: 24_000,
      hand: { outageMs: 31_240, copySeconds: 12 },
      program: [{ outageMs: 24_960, copySeconds: 0 }],
      other: [{ outageMs: 40_000, copySeconds: 1 }],
      rollbackMs: 33_000,
    };
    assert.equal(
      benchTable([row]).split("\n").at(-1),
      "| 10000 | 24000 | 31.2 | 2000 | 25.0 | 11 | over 24000 | 0.80 | 0.22 | 3000 | 33.0 | 40.0 |",
    );
  });

  it("takes the median of several runs, and says of how many", () => {
    const runs = (...seconds: number[]) =>
      seconds.map((outage) => ({ outageMs: outage * 1000, copySeconds: 1 }));
    const cell = (program: Measured[]) =>
      benchTable([{ keys: 10, entries: 5, hand: program[0]!, program, rollbackMs: 1 }])
        .split(" | ")
        .at(-8);
    assert.equal(cell(runs(12, 19, 15)), "15.0 (median of 3 runs: 12.0 to 19.0)");
    assert.equal(cell(runs(4, 1, 3, 2)), "3.0 (median of 4 runs: 1.0 to 4.0)");
  });

  it("tells the copy's rate from what migrate needs to start, whatever the size", () => {
    const row = (entries: number, copySeconds: number) => {
      const measured = { outageMs: 1, copySeconds };
      return { keys: 1, entries, hand: measured, program: [measured], rollbackMs: 1 };
    };
    assert.equal(
      describeCopyRate([row(81_000, 11), row(21_000, 5), row(1_000, 3)], "program"),
      "copy (program): 10000 entries/s after a start of 2.9 s, from 1000 and 81000 entries, clocked in whole seconds",
    );
    assert.match(
      describeCopyRate([row(1_000, 2), row(2_000, 2)], "hand"),
      /cannot be told apart; measure both a small size and a larger one/,
    );
    assert.match(describeCopyRate([], "hand"), /cannot be told apart/);
  });

  it("tells how long each step worked in the outage, whatever came before and after it", () => {
    const at = (second: number) => new Date(second * 1000).toISOString();
    const beats = [
      ["key", 0, 4],
      ["stop", 9, 13],
      ["carry", 14, 20.5],
      ["unseal", 21, 30],
    ] as const;
    const journal = beats.flatMap(([step, from, to]) => [
      { step, beat: "act" as const, time: at(from), holder: "me", observed: {} },
      { step, beat: "done" as const, time: at(to), holder: "me", observed: {} },
    ]);
    assert.equal(
      describeOutageBySteps(journal, { startMs: 10_000, endMs: 25_000, lengthMs: 15_000 }),
      "stop 3.0 s, carry 6.5 s, unseal 4.0 s, the rest 1.5 s",
    );
  });

  it("expects within a quarter what was measured at each size of docs/performance.md", () => {
    const measured = [
      [5_499, 5.9],
      [23_960, 10.0],
      [200_948, 46.1],
    ] as const;
    for (const [entries, seconds] of measured)
      assert.ok(Math.abs(expectedOutageSeconds(entries) / seconds - 1) < 0.25, `${entries} entries`);
  });

  it("knows the outage to aim at for each size", () => {
    assert.deepEqual([1_000, 10_000, 10_001, 100_000].map(outageGoal), [0.22, 0.22, 0.22, 0.2]);
  });
});
