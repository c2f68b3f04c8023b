import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import {
  chmodSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { readJobScripts } from "../../../components/jobs/jobFiles.ts";
import { needs } from "../../support/needs.ts";
import { tempFolder } from "../../support/tempFolder.ts";

const IS_ROOT = process.getuid?.() === 0;
const NOBODY = 65_534;

needs("Linux").describe("testFiles.sh, which tests the paths that a server needs (I52),", () => {
  let dir: string;
  beforeEach(() => {
    dir = tempFolder("test-files");
    chmodSync(dir, 0o755);
    for (const [name, mode] of Object.entries({ open: 0o777, closed: 0o555, data: 0o777 })) {
      mkdirSync(join(dir, name));
      chmodSync(join(dir, name), mode);
    }
  });

  /** Returns the tests that fail. Their paths are relative to the test's folder. */
  function failing(tests: readonly string[], uid = IS_ROOT ? NOBODY : undefined): string[] {
    writeFileSync(join(dir, "tests"), tests.map((test) => `${test.replace(" ", ` ${dir}/`)}\n`).join(""));
    const script = readJobScripts({ script: "testFiles.sh" })["testFiles.sh"]!.replaceAll("/job/", `${dir}/`);
    const { stdout, status } = spawnSync("sh", ["-euc", `${script}\ntest_files`], {
      encoding: "utf8",
      env: { PATH: process.env["PATH"], DATA: join(dir, "data") },
      uid,
    });
    assert.equal(status, 0);
    return [...stdout.matchAll(/^@lacks (\d+)$/gm)].map(([, line]) => tests[Number(line)]!);
  }

  it("accepts a log only in a folder that exists and is writable, and leaves no file behind", () => {
    const bad = ["log open/new/a.log", "log closed/a.log", "log open"];
    assert.deepEqual(failing(["log open/a b.log", ...bad]), bad);
    assert.deepEqual(readdirSync(join(dir, "open")), []);
  });

  it("creates nothing on the data volume, even through a symbolic link", () => {
    symlinkSync(join(dir, "data"), join(dir, "link"));
    const changedAt = () => statSync(join(dir, "data"), { bigint: true }).mtimeNs;
    const before = changedAt();
    assert.deepEqual([failing(["log link/a.log"]), changedAt()], [[], before]);
  });

  it("tells files, programs and folders apart", () => {
    writeFileSync(join(dir, "text"), "", { mode: 0o644 });
    writeFileSync(join(dir, "tool"), "", { mode: 0o755 });
    const bad = ["file none", "program text", "program open", "folder text"];
    assert.deepEqual(failing(["file text", "program tool", "folder closed", ...bad]), bad);
  });

  needs("root").it("accepts a missing folder only for root, and an existing log only for its owner", () => {
    writeFileSync(join(dir, "open/old.log"), "a record\n");
    chmodSync(join(dir, "open/old.log"), 0o666);
    const tests = ["log open/new/deep/a.log", "log open/old.log"];
    assert.deepEqual([failing(tests), failing(tests, 0)], [tests, []]);
    assert.equal(readFileSync(join(dir, "open/old.log"), "utf8"), "a record\n");
  });
});
