import assert from "node:assert/strict";
import { countOf, failureLines, failuresOf, skipLines, totalLine } from "./mochaCount.ts";

const FAILED =
  "  ✔ one\n  1) two\n\n\n  1 passing (2s)\n  1 failing\n\n  1) a suite\n       two:\n     Error: why\n";

describe("the summary of npm test", () => {
  it("repeats each reason for skipped tests once", () => {
    const [linux, root] = ["Linux", "root"].map(
      (what) => `Some tests were skipped, because they need ${what}.`,
    );
    assert.deepEqual(skipLines(`${root}\n  ..${linux}\n  1 passing\n${root}\n`), [linux, root]);
  });

  it("takes the numbers of passed and failed tests from mocha's output", () => {
    assert.deepEqual(countOf(FAILED, 1), { passed: 1, failed: 1, skipped: 0 });
    assert.deepEqual(countOf("  12 passing (2s)\n", 0), { passed: 12, failed: 0, skipped: 0 });
  });

  it("counts a non-zero exit code as one failure, whether or not mocha printed a summary", () => {
    assert.deepEqual(countOf("  12 passing (2s)\n", 1), { passed: 12, failed: 1, skipped: 0 });
    assert.deepEqual(countOf("killed", 137), { passed: 0, failed: 1, skipped: 0 });
    assert.deepEqual(countOf("all good", 0), { passed: 1, failed: 0, skipped: 0 });
  });

  it("counts mocha's pending tests as skipped, and adds up the counts of all parts", () => {
    const count = countOf("  12 passing (2s)\n  3 pending\n", 0);
    assert.equal(totalLine([count, count]), "24 passed, 0 failed, 6 skipped");
  });

  it("names each failed test and its cause in one line", () => {
    const second = "\n  2) other:\n     Error: line\n  and more\n      at file.ts:1\n";
    assert.deepEqual(failureLines(FAILED + second), [
      "a suite: two => Error: why",
      "other => Error: line and more",
    ]);
  });

  it("repeats mocha's list of failures, or the last 20 lines of output if there is no such list", () => {
    assert.match(failuresOf(FAILED), /^\s*1 failing\n\n {2}1\) a suite\n {7}two:\n {5}Error: why/);
    assert.doesNotMatch(failuresOf(FAILED), /✔ one/);
    assert.equal(
      failuresOf(Array.from({ length: 30 }, (_, at) => `line ${at}`).join("\n")).split("\n")[0],
      "line 10",
    );
  });
});
