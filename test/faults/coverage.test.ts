import assert from "node:assert/strict";
import { FAULT_ROWS } from "./coverage";
import { faultMatrix, testFiles, testsOf } from "./coverageDoc";
import { parseFault } from "./fault";

describe("the fault matrix", () => {
  const files = testFiles();

  it("has each of the 70 rows once, in its order", () => {
    assert.deepEqual(
      FAULT_ROWS.map(({ row }) => row),
      Array.from({ length: 70 }, (_, at) => at + 1),
    );
  });

  it("has for each row a test, a campaign case, another proof, or the reason why there is none", () => {
    const open = FAULT_ROWS.filter(
      (one) => testsOf(one, files).length === 0 && !one.campaign && !one.also && !one.not,
    );
    assert.deepEqual(open, []);
  });

  it("names campaign cases that npm run faults takes", () => {
    for (const { campaign = [] } of FAULT_ROWS)
      for (const text of campaign) assert.doesNotThrow(() => parseFault(text));
  });

  it("is printed with a line for each row, which names its tests", () => {
    const lines = faultMatrix()
      .split("\n")
      .filter((line) => /^\| F\d+ /.test(line));
    assert.equal(lines.length, FAULT_ROWS.length);
    assert.match(lines[58]!, /project\/roles/);
  });
});
