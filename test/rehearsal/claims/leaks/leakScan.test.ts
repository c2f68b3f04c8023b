import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { CANARY } from "../../../../rehearsal/source/content.ts";
import { filesWith, encodingsOf } from "../../../../rehearsal/claims/leaks/leakScan.ts";
import { tempFolder } from "../../../support/tempFolder.ts";

const SECRET = "canary-7Qk/2+x=end";

describe("the rehearsal's scan for leaked secrets", () => {
  let dir: string;
  beforeEach(() => (dir = tempFolder("leak-scan")));

  for (const [what, text] of [
    ["as plain text", `a ${SECRET} b`],
    ["as base64", Buffer.from(SECRET).toString("base64")],
    ["as base64 inside other text", Buffer.from(`{"key":"${SECRET}"}`).toString("base64")],
    ["as URL-safe base64", Buffer.from(`{"key":"${SECRET}"}`).toString("base64url")],
    ["as hex", Buffer.from(SECRET).toString("hex")],
    ["as upper-case hex", Buffer.from(SECRET).toString("hex").toUpperCase()],
    ["with escaped slashes", `"${SECRET.replaceAll("/", "\\/")}"`],
    ["with URL escapes", encodeURIComponent(SECRET)],
  ] as const) {
    it(`finds a secret written ${what}`, () => {
      writeFileSync(join(dir, "file"), text);
      assert.deepEqual(filesWith(encodingsOf(SECRET), [dir]), [join(dir, "file")]);
    });
  }

  for (const shift of [0, 1, 2])
    it(`finds the canary marker of generated values in base64 text, at byte alignment ${shift}`, () => {
      const text = Buffer.from(`${"y".repeat(shift)}${CANARY}secret-0123`).toString("base64");
      writeFileSync(join(dir, "file"), `{"data":"${text}"}`);
      assert.deepEqual(filesWith(encodingsOf(CANARY), [dir]), [join(dir, "file")]);
    });

  it("does not mistake ordinary text with the word canary for the marker", () => {
    writeFileSync(join(dir, "file"), Buffer.from("a canary bird, and a canaryseed").toString("base64"));
    assert.deepEqual(filesWith(encodingsOf(CANARY), [dir]), []);
  });

  // The scripts of the Jobs appear in the API server's audit log, so a marker in them would fail every rehearsal.
  it("does not find the marker in the program's own source files", () => {
    assert.deepEqual(
      filesWith(encodingsOf(CANARY), [join(import.meta.dirname, "../../../../components")]),
      [],
    );
  });

  it("finds a secret in a gzip file", () => {
    writeFileSync(join(dir, "file.gz"), gzipSync(`a ${SECRET} b`));
    assert.deepEqual(filesWith(encodingsOf(SECRET), [dir]), [join(dir, "file.gz")]);
  });

  it("finds a secret in a truncated gzip file, as a killed writer leaves it", () => {
    writeFileSync(join(dir, "file.gz"), gzipSync(`a ${SECRET} b`).subarray(0, -8));
    assert.deepEqual(filesWith(encodingsOf(SECRET), [dir]), [join(dir, "file.gz")]);
  });

  it("finds a secret in a compressed Git object", () => {
    const git = (...args: string[]) => execFileSync("git", ["-C", dir, ...args], { input: `a ${SECRET} b` });
    execFileSync("git", ["init", "-q", dir]);
    const id = git("hash-object", "-w", "--stdin").toString().trim();
    assert.deepEqual(filesWith(encodingsOf(SECRET), [dir]), [
      join(dir, ".git/objects", id.slice(0, 2), id.slice(2)),
    ]);
  });

  it("finds a secret that spans two chunks of a large file", () => {
    writeFileSync(join(dir, "log"), `${"x".repeat((4 << 20) - 5)}${SECRET}${"y".repeat(1000)}`);
    assert.deepEqual(filesWith(encodingsOf(SECRET), [dir]), [join(dir, "log")]);
  });

  it("skips a file that another process removes during the search, and searches the others", () => {
    for (const name of ["a", "b"]) writeFileSync(join(dir, name), SECRET);
    const removeFirst = () => {
      rmSync(join(dir, "a"), { force: true });
      return true;
    };
    assert.deepEqual(filesWith(encodingsOf(SECRET), [dir], removeFirst), [join(dir, "b")]);
  });

  it("fails if a folder to search does not exist, because the search would prove nothing", () => {
    assert.throws(() => filesWith(encodingsOf(SECRET), [join(dir, "missing")]), /ENOENT/);
  });

  it("finds nothing in a file without the secret", () => {
    writeFileSync(join(dir, "file"), "canary");
    assert.deepEqual(filesWith(encodingsOf(SECRET), [dir]), []);
  });
});
