import assert from "node:assert/strict";
import { unfitKeys } from "../../../components/openbao/fileStorageNames.ts";

const unfit = (...names: string[]) =>
  unfitKeys(names.map((name) => `logical/m/${name}`)).map(({ key }) => key.slice(10));

describe("the keys of Raft that file storage cannot hold (hazard F67)", () => {
  for (const [names, found, title] of [
    [["a..b"], "a..b", "with two dots in a row"],
    [["d//c", "d/c"], "d//c", "with two slashes in a row"],
    [["d/./c"], "d/./c", "with a single dot as a folder name"],
    [["folder/"], "folder/", "that ends with a slash"],
    [["two\nlines"], "two\nlines", "with a line break"],
    [["n".repeat(250)], "n".repeat(250), "whose name has 250 bytes"],
    [["ü".repeat(125)], "ü".repeat(125), "whose name has 250 bytes in only 125 characters"],
    [[`${"n".repeat(256)}/x`], `${"n".repeat(256)}/x`, "with a folder name of 256 bytes"],
    [["n", "n.temp"], "n.temp", "whose file would be another key's temporary file"],
    [["x", "_x/y"], "_x/y", "whose folder would be another key's file"],
    [
      ["deep/x", "deep/_x/y/z"],
      "deep/_x/y/z",
      "with a folder in the middle of its path that would be another key's file",
    ],
    [["x", "_x.temp/y"], "_x.temp/y", "whose folder would be another key's temporary file"],
  ] as const)
    it(`include a key ${title}`, () => assert.deepEqual(unfit(...names), [found]));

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
