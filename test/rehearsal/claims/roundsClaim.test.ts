import assert from "node:assert/strict";
import { roundsClaim } from "../../../rehearsal/claims/roundsClaim";

const numbered = (count: number, total = count): string[] =>
  Array.from({ length: count }, (_, at) => `round ${at + 1} of ${total}`);

describe("the claim about the key holders' rounds", () => {
  it("holds only for at most six rounds that count up to their total", () => {
    assert.equal(roundsClaim(numbered(6), 3, []).holds, true);
    for (const rounds of [[], numbered(7), numbered(5, 6), [...numbered(5), "round"]])
      assert.equal(roundsClaim(rounds, 3, []).holds, false, rounds.join());
  });

  it("expects exactly one more round if the trial needed its control", () => {
    const done = { time: "", holder: "tester", beat: "done" } as const;
    const journal = [
      { ...done, step: "trial", observed: { control: true } },
      { ...done, step: "trial-cutover", observed: { reused: true } },
    ];
    const holds = (more: string[]): boolean => roundsClaim([...numbered(6), ...more], 3, journal).holds;
    assert.deepEqual([[], ["round"], ["round", "round"]].map(holds), [false, true, false]);
  });
});
