import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import {
  appendFileSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import type { Claim } from "../../../rehearsal/claims/claim.ts";
import { userFilesClaim } from "../../../rehearsal/claims/userFilesClaim.ts";
import { UBI_PROGRAMS } from "../../../rehearsal/cluster/ubiPrograms.ts";
import {
  type DataVolume,
  readUserFiles,
  type UserFiles,
  writeUserFiles,
} from "../../../rehearsal/source/userFiles.ts";
import { executablesOnPath } from "../../../rehearsal/tools/locate.ts";
import { needs } from "../../support/needs.ts";
import { tempFolder } from "../../support/tempFolder.ts";

needs("Linux").describe("the claim that the user's files on the data volume are unchanged", () => {
  let volume: DataVolume;
  let before: UserFiles;
  const path = (name: string): string => join(volume.folder, name);
  const check = async (): Promise<Claim> => userFilesClaim(before, await readUserFiles(volume), "at the end");

  async function assertFails(seen: RegExp): Promise<void> {
    const claim = await check();
    assert.equal(claim.holds, false);
    assert.match(claim.seen, seen);
  }

  beforeEach(async () => {
    // The scripts get only the programs of the UBI image.
    const programs = tempFolder("programs");
    for (const name of UBI_PROGRAMS)
      for (const found of executablesOnPath(name).slice(0, 1)) symlinkSync(found, join(programs, name));
    volume = { shell: ["env", `PATH=${programs}`, "sh"], folder: tempFolder("data volume") };
    for (const name of ["core/_keyring", "sys/token/_salt", "lost+found/1"]) {
      mkdirSync(dirname(path(name)), { recursive: true });
      writeFileSync(path(name), name);
    }
    await writeUserFiles(volume);
    before = await readUserFiles(volume);
  });

  it("covers the rehearsal's sample files: old logs, an archive and a copy of the store", () => {
    assert.deepEqual([...before.keys()].sort(), [
      "before-upgrade/core/_keyring",
      "before-upgrade/sys/token/_salt",
      "logs-2023.tar.gz",
      "old-logs/.position",
      "old-logs/2024/server.log.1",
      "old-logs/_rotated.log",
      "old-logs/audit (copy).log",
      "old-logs/server.log",
    ]);
    assert.deepEqual(readdirSync(volume.folder).sort(), [
      "before-upgrade",
      "core",
      "logs-2023.tar.gz",
      "lost+found",
      "old-logs",
      "sys",
    ]);
    assert.equal(execFileSync("tar", ["-tzf", path("logs-2023.tar.gz")]).toString(), "server.log\n");
  });

  it("holds if only OpenBao's store has changed", async () => {
    rmSync(path("sys"), { recursive: true });
    writeFileSync(path("vault.db"), "raft");
    const { holds, seen } = await check();
    assert.equal(holds, true, seen);
  });

  it("fails if any one file has one more byte", async () => {
    for (const [index, name] of [...before.keys()].entries()) {
      appendFileSync(path(name), "!");
      await assertFails(new RegExp(`0 missing, ${index + 1} changed`));
    }
  });

  it("fails if a file of the store's copy is deleted, and does not show that file's name", async () => {
    rmSync(path("before-upgrade/core/_keyring"));
    await assertFails(/1 missing \(before-upgrade\), 0 changed, 0 added$/);
    assert.doesNotMatch((await check()).seen, /keyring/);
  });

  it("fails if a folder is moved, even if a link has taken its place", async () => {
    renameSync(path("old-logs"), path("set-aside"));
    await assertFails(/5 missing \(old-logs\)/);
    symlinkSync("set-aside", path("old-logs"));
    await assertFails(/5 missing \(old-logs\)/);
  });

  it("fails if a file is added to one of the user's folders", async () => {
    writeFileSync(path("before-upgrade/core/_migration"), "");
    await assertFails(/1 added \(before-upgrade\)/);
  });

  it("fails if there were no files to compare", () => {
    assert.equal(userFilesClaim(new Map(), new Map(), "at the end").holds, false);
  });
});
