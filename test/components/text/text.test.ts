import assert from "node:assert/strict";
import { amount, cutLines, reportLine } from "../../../components/text/text";

/** Bytes: Go's bufio.Scanner, by which Pulumi's command plugin reads a step, takes no longer line and then reads no more. */
const SCANNER = 64 * 1024;
const LONG = "\u{1F511}".repeat(100_000);

describe("what a step prints", () => {
  it("has no line that ends the command plugin's reading, and so the step", () => {
    for (const line of cutLines(`one\n${LONG}\nthree`).split("\n"))
      assert.ok(Buffer.byteLength(line) < SCANNER);
    const report = reportLine({ why: LONG, observed: { names: [LONG] } });
    assert.ok(Buffer.byteLength(report) < SCANNER);
    assert.doesNotThrow(() => JSON.parse(report) as unknown);
  });

  it("is left as it is below that", () => {
    const report = { step: "flip", result: "done", observed: { replicas: 1 } };
    assert.equal(reportLine(report), JSON.stringify(report));
    assert.equal(cutLines("one\ntwo"), "one\ntwo");
  });
});

describe("a count with its noun", () => {
  it("has the plural for every count but one", () => {
    assert.deepEqual(
      [amount(0, "node"), amount(1, "entry"), amount(2, "entry"), amount(3, "unseal key")],
      ["0 nodes", "1 entry", "2 entries", "3 unseal keys"],
    );
  });
});
