import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { archiveProblem } from "../../../components/openbao/backupArchive.ts";
import { tempFolder } from "../../support/tempFolder.ts";
import { needs } from "../../support/needs.ts";

const sha256 = (text: string) => createHash("sha256").update(text).digest("hex");
const NAMES = ["core/_keyring", "logical/1/_grüße und", `logical/1/${"x".repeat(200)}/_y`];
const MANIFEST = NAMES.map((name) => `${sha256(name)}  ${name}\n`).join("");

needs("tar").describe("the comparison of a backup file with the backup copy's manifest (hazard I18)", () => {
  const top = tempFolder("archive");

  function packed(change: (backup: string) => void = () => undefined): string {
    const folder = mkdtempSync(join(top, "one-"));
    for (const name of NAMES) {
      mkdirSync(dirname(join(folder, "backup", name)), { recursive: true });
      writeFileSync(join(folder, "backup", name), name);
    }
    writeFileSync(join(folder, "backup.manifest"), MANIFEST);
    change(join(folder, "backup"));
    execFileSync("tar", ["-czf", "b.tar.gz", "backup.manifest", "backup"], { cwd: folder });
    return join(folder, "b.tar.gz");
  }
  const problemOf = async (file: string) => String(await archiveProblem(file, sha256(MANIFEST)));

  it("passes with long names, and with names that are not ASCII", async () =>
    assert.equal(await archiveProblem(packed(), sha256(MANIFEST)), undefined));

  for (const [title, change, words] of [
    [
      "a changed entry",
      (at: string) => writeFileSync(join(at, NAMES[0]!), "other"),
      /an entry in the backup file differs/,
    ],
    ["a missing entry", (at: string) => rmSync(join(at, NAMES[1]!)), /2 entries, expected 3/],
    [
      "another manifest",
      (at: string) => writeFileSync(`${at}.manifest`, ""),
      /manifest in the backup file differs/,
    ],
  ] as const)
    it(`fails if the file has ${title}`, async () => assert.match(await problemOf(packed(change)), words));

  it("fails if the file is truncated at any point", async () => {
    const file = packed();
    const whole = readFileSync(file);
    for (const length of [0, 20, whole.length >> 1, whole.length - 1]) {
      writeFileSync(file, whole.subarray(0, length));
      assert.match(await problemOf(file), /cut off|manifest in the backup file differs/);
    }
  });
});
