import assert from "node:assert/strict";
import { FAULT_ROWS } from "./coverage.ts";
import { faultMatrix, testFiles, testsOf } from "./coverageDoc.ts";
import { parseFault } from "./fault.ts";

describe("the fault matrix", () => {
  const files = testFiles();

  it("lists the faults F1 to F70 once each, in order", () => {
    assert.deepEqual(
      FAULT_ROWS.map(({ row }) => row),
      Array.from({ length: 70 }, (_, at) => at + 1),
    );
  });

  it("has a test, a campaign case or another proof for each fault, or else the reason why there is none", () => {
    const open = FAULT_ROWS.filter(
      (one) => testsOf(one, files).length === 0 && !one.campaign && !one.also && !one.not,
    );
    assert.deepEqual(open, []);
  });

  it("names only campaign cases that npm run faults accepts", () => {
    for (const { campaign = [] } of FAULT_ROWS)
      for (const text of campaign) assert.doesNotThrow(() => parseFault(text));
  });

  it("is printed with one line for each fault, which names that fault's tests", () => {
    const lines = faultMatrix()
      .split("\n")
      .filter((line) => /^\| F\d+ /.test(line));
    assert.equal(lines.length, FAULT_ROWS.length);
    assert.match(lines[58]!, /project\/roles/);
  });
});
