import assert from "node:assert/strict";
import { roundsClaim } from "../../../rehearsal/claims/roundsClaim.ts";

const numbered = (count: number, total = count): string[] =>
  Array.from({ length: count }, (_, at) => `round ${at + 1} of ${total}`);

describe("the rehearsal's claim about how often the key holders must unseal", () => {
  it("holds only for at most six rounds that are numbered from 1 up to the announced total", () => {
    assert.equal(roundsClaim(numbered(6), 3, []).holds, true);
    for (const rounds of [[], numbered(7), numbered(5, 6), [...numbered(5), "round"]])
      assert.equal(roundsClaim(rounds, 3, []).holds, false, rounds.join());
  });

  it("expects exactly one more round if the trial migration also started a test server on file storage for comparison", () => {
    const done = { time: "", holder: "tester", beat: "done" } as const;
    const journal = [
      { ...done, step: "trial", observed: { control: true } },
      { ...done, step: "trial-cutover", observed: { reused: true } },
    ];
    const holds = (more: string[]): boolean => roundsClaim([...numbered(6), ...more], 3, journal).holds;
    assert.deepEqual([[], ["round"], ["round", "round"]].map(holds), [false, true, false]);
  });
});
