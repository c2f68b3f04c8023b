import assert from "node:assert/strict";
import { roundsClaim } from "../../../rehearsal/claims/roundsClaim";

const numbered = (count: number, total = count): string[] =>
  Array.from({ length: count }, (_, at) => `round ${at + 1} of ${total}`);

describe("the claim about the key holders' rounds", () => {
  it("holds only for at most six rounds that count up to their total", () => {
    assert.equal(roundsClaim(numbered(6), 3).holds, true);
    for (const rounds of [[], numbered(7), numbered(5, 6), [...numbered(5), "unnumbered"]])
      assert.equal(roundsClaim(rounds, 3).holds, false, rounds.join());
  });
});
