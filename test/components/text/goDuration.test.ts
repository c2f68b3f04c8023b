import assert from "node:assert/strict";
import { parseGoDurationMs } from "../../../components/text/goDuration.ts";

describe("a duration of Go", () => {
  it("is the sum of its parts, which may have fractions", () =>
    assert.deepEqual(
      ["1h30m", "1m0.5s", "250ms", ".5h", "+2s", "0s", "1s500us"].map(parseGoDurationMs),
      [5_400_000, 60_500, 250, 1_800_000, 2000, 0, 1000.5],
    ));

  it("has no value if it is negative, lacks a unit, or has other text in it", () => {
    for (const text of ["", "-1h", "30", "1d", "1h 30m", "in 5m", "5min", "1.2.3s"])
      assert.equal(parseGoDurationMs(text), undefined, text);
  });
});
