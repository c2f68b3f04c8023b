import assert from "node:assert/strict";
import { amount, cutLines, reportLine } from "../../../components/text/text.ts";

/**
 * Pulumi's command plugin reads a step's output with Go's bufio.Scanner, which stops at a line of more bytes
 * than this.
 */
const SCANNER = 64 * 1024;
const LONG = "\u{1F511}".repeat(100_000);

describe("a step's output lines", () => {
  it("are cut below 64 KiB, where Pulumi's command plugin would stop reading, and the JSON result stays valid", () => {
    for (const line of cutLines(`one\n${LONG}\nthree`).split("\n"))
      assert.ok(Buffer.byteLength(line) < SCANNER);
    const report = reportLine({ why: LONG, observed: { names: [LONG] } });
    assert.ok(Buffer.byteLength(report) < SCANNER);
    assert.doesNotThrow(() => JSON.parse(report) as unknown);
  });

  it("are left unchanged if they are short", () => {
    const report = { step: "flip", result: "done", observed: { replicas: 1 } };
    assert.equal(reportLine(report), JSON.stringify(report));
    assert.equal(cutLines("one\ntwo"), "one\ntwo");
  });
});

describe("a count with its noun", () => {
  it("uses the plural for every count except one", () => {
    assert.deepEqual(
      [amount(0, "node"), amount(1, "entry"), amount(2, "entry"), amount(3, "unseal key")],
      ["0 nodes", "1 entry", "2 entries", "3 unseal keys"],
    );
  });
});
