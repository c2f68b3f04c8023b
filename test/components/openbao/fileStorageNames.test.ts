import assert from "node:assert/strict";
import { unfitKeys } from "../../../components/openbao/fileStorageNames";

const unfit = (...names: string[]) =>
  unfitKeys(names.map((name) => `logical/m/${name}`)).map(({ key }) => key.slice(10));

describe("the keys of Raft that file storage cannot hold (hazard F67)", () => {
  for (const [names, found] of [
    [["a..b"], "a..b"],
    [["d//c", "d/c"], "d//c"],
    [["d/./c"], "d/./c"],
    [["folder/"], "folder/"],
    [["two\nlines"], "two\nlines"],
    [["n".repeat(250)], "n".repeat(250)],
    [["ü".repeat(125)], "ü".repeat(125)],
    [[`${"n".repeat(256)}/x`], `${"n".repeat(256)}/x`],
    [["n", "n.temp"], "n.temp"],
    [["x", "_x/y"], "_x/y"],
    [["deep/x", "deep/_x/y/z"], "deep/_x/y/z"],
    [["x", "_x.temp/y"], "_x.temp/y"],
  ] as const)
    it(`include ${JSON.stringify(found.slice(0, 20))} (${Buffer.byteLength(found)} bytes), in a list of ${names.length} key(s)`, () =>
      assert.deepEqual(unfit(...names), [found]));

  it("do not include names that only resemble such keys, or are just within the length limit", () => {
    const names = [
      "a.b",
      ".hidden",
      "n".repeat(249),
      `${"n".repeat(255)}/x`,
      "alone.temp",
      "x",
      "x/y",
      "_x",
      "_z/y",
      "a/_x/y",
    ];
    assert.deepEqual(unfit(...names), []);
  });

  it("are reported with a reason that does not contain the key's name", () => {
    const [one] = unfitKeys(["logical/m/payroll..2026"]);
    assert.doesNotMatch(one!.why, /payroll/);
  });
});
