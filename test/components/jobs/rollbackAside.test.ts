import assert from "node:assert/strict";
import { readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readJobScripts } from "../../../components/jobs/jobFiles.ts";
import { COPYING_BAO, JobScript, REAL } from "../../support/jobScripts/jobScript.ts";
import { needs } from "../../support/needs.ts";
import { tempFolder } from "../../support/tempFolder.ts";

const INCOMING = ".openbao-raft-migration/incoming";
const NO_BAO = "exit 1";
const ASIDE = ".openbao-raft-migration/rolled-back/t1";

needs("Linux").describe("rollbackAside.sh on the volume of openbao-0", () => {
  let carry: JobScript;
  let script: JobScript;
  let others: JobScript[] = [];
  beforeEach(() => {
    script = new JobScript("rollbackAside.sh", { aside: "t1", role: "first", source: "unknown" });
    carry = new JobScript("carry.sh");
    // Both scripts work on the same volume.
    Object.assign(carry, { data: script.data });
  });
  afterEach(() => {
    others = [];
  });

  /** Returns the script of step set-aside, on the same volume. */
  function setOldRaftAside(migration = "this-migration"): JobScript {
    const other = new JobScript("setOldRaftAside.sh", {}, { MIGRATION: migration });
    others.push(other);
    return Object.assign(other, { data: script.data });
  }

  it("leaves only the file storage at the volume's root, and moves Raft's files aside instead of deleting them (hazard F68)", () => {
    assert.equal(carry.run(COPYING_BAO).code, 0);
    script.succeeds(NO_BAO);
    assert.deepEqual(readdirSync(script.data).sort(), [".openbao-raft-migration", "core", "logical", "sys"]);
    assert.equal(script.read("logical/m1/_one"), '{"Value":"b25l"}');
    assert.equal(script.read(`${ASIDE}/vault.db`), "store\n");
    assert.equal(script.read(`${ASIDE}/raft/raft.db`), "log\n");
  });

  it("reports the same manifest digest as the copy to Raft if the file storage is unchanged", () => {
    const carried = carry.run(COPYING_BAO);
    assert.equal(script.run(NO_BAO).result["manifest"], carried.result["manifest"]);
  });

  it("lets a later copy to Raft include the new writes, instead of reusing the old Raft store (hazard F68)", () => {
    carry.run(COPYING_BAO);
    script.put("vault.db", "a server has run here");
    script.run(NO_BAO);
    script.put("logical/m1/_late", '{"Value":"bA=="}');
    const again = carry.succeeds(COPYING_BAO);
    assert.equal(again.result["entries"], 6);
    assert.equal(script.read("vault.db"), "store\n");
  });

  it("succeeds and moves nothing when it runs a second time", () => {
    carry.run(COPYING_BAO);
    script.run(NO_BAO);
    const second = script.run(NO_BAO);
    assert.deepEqual([second.code, second.result["moved"]], [0, 0]);
    assert.equal(script.read(`${ASIDE}/vault.db`), "store\n");
  });

  it("completes its work if an earlier run was killed between its renames (hazard F67)", () => {
    carry.run(COPYING_BAO);
    script.put(`${ASIDE}/raft/raft.db`, script.read("raft/raft.db"));
    rmSync(join(script.data, "raft"), { recursive: true });
    script.succeeds(NO_BAO);
    assert.equal(script.has("vault.db") || script.has(".openbao-raft-migration/carried.sum"), false);
  });

  it("keeps the first Raft store that it moved aside if a server has since created an empty one (hazard F68)", () => {
    carry.run(COPYING_BAO);
    assert.equal(script.run(NO_BAO).code, 0);
    for (const content of ["empty", "empty again"]) {
      script.put("vault.db", content);
      script.put("raft/raft.db", content);
      script.succeeds(NO_BAO);
      assert.equal(script.has("vault.db") || script.has("raft"), false);
    }
    assert.deepEqual(
      ["", "later/", "later/later/"].map((place) => script.read(`${ASIDE}/${place}vault.db`)),
      ["store\n", "empty", "empty again"],
    );
  });

  it("succeeds if a server created an empty Raft store after a killed run, and the file storage has new writes (hazard F67)", () => {
    carry.run(COPYING_BAO);
    script.removeEntry("core/_migration");
    script.put("logical/m1/_one", '{"Value":"bmV3"}');
    script.put(`${ASIDE}/vault.db`, script.read("vault.db"));
    script.put("vault.db", "empty");
    assert.equal(script.run(NO_BAO).code, 0);
    assert.equal(script.read(`${ASIDE}/vault.db`), "store\n");
  });

  it("keeps the writes to the file storage after the copy if no server has run on Raft (hazard F68)", () => {
    carry.run(COPYING_BAO);
    script.removeEntry("core/_migration");
    script.put("logical/m1/_one", '{"Value":"bmV3"}');
    script.succeeds(NO_BAO);
    assert.equal(script.read("logical/m1/_one"), '{"Value":"bmV3"}');
    assert.equal(script.has("vault.db"), false);
  });

  it("completes a run that was killed between its renames, even if the file storage has writes after the copy (hazard F67)", () => {
    carry.run(COPYING_BAO);
    script.removeEntry("core/_migration");
    script.put("logical/m1/_one", '{"Value":"bmV3"}');
    script.put(`${ASIDE}/vault.db`, script.read("vault.db"));
    rmSync(join(script.data, "vault.db"));
    script.succeeds(NO_BAO);
    assert.deepEqual([script.has("raft"), script.read("logical/m1/_one")], [false, '{"Value":"bmV3"}']);
  });

  it("fails and moves nothing if both the file storage and the Raft store were written to after the copy (hazard F68)", () => {
    carry.run(COPYING_BAO);
    script.removeEntry("core/_migration");
    script.put("logical/m1/_one", '{"Value":"bmV3"}');
    script.put("vault.db", "a server has run here");
    assert.equal(script.run(NO_BAO).code, 27);
    assert.equal(script.has("vault.db") && script.has("raft/raft.db"), true);
  });

  it("refuses a volume without a keyring, and moves nothing (hazard I18)", () => {
    carry.run(COPYING_BAO);
    rmSync(join(script.data, "core/_keyring"));
    assert.equal(script.run(NO_BAO).code, 22);
    assert.equal(script.has("vault.db"), true);
  });

  it("moves aside the lock of a killed migrate, which would keep the server from starting (hazard F17)", () => {
    script.put("core/_migration", "{}");
    assert.equal(script.run(NO_BAO).code, 0);
    assert.deepEqual([script.has("core/_migration"), script.has(`${ASIDE}/_migration`)], [false, true]);
  });

  it("removes the marker files of a reseed, so that a later migration accepts the volume (hazard F68)", () => {
    const aside = setOldRaftAside();
    const later = setOldRaftAside("a-later-one");
    assert.equal(aside.run(NO_BAO).code, 0);
    for (const name of ["vault.db", "raft/raft.db", "node-id"]) script.put(name, "of the reseed");
    assert.equal(later.run(NO_BAO).code, 21);
    script.succeeds(NO_BAO);
    assert.equal(script.read(`${ASIDE}/vault.db`), "of the reseed");
    assert.equal(later.run(NO_BAO).code, 0);
    assert.equal(script.read("logical/m1/deep/_two"), '{"Value":"dHdv"}');
  });

  it("fails if the source used Raft, even though an older file storage is on the volume (hazard F67)", () => {
    const aside = setOldRaftAside();
    script.put("vault.db", "the source");
    assert.equal(aside.run(NO_BAO).code, 0);
    script.put("vault.db", "of the reseed");
    assert.equal(script.run(NO_BAO).code, 28);
    assert.equal(script.read("vault.db"), "of the reseed");
    assert.equal(script.read(".openbao-raft-migration/old-raft/vault.db"), "the source");
  });

  it("also moves aside an earlier Raft store that step set-aside had kept, if the source used file storage (hazard F67)", () => {
    const aside = setOldRaftAside();
    assert.equal(carry.run(COPYING_BAO).code, 0);
    assert.equal(aside.run(NO_BAO).code, 0);
    script.put("vault.db", "of the reseed");
    script.succeeds(NO_BAO, { source: "file" });
    assert.equal(script.read(`${ASIDE}/vault.db`), "of the reseed");
    assert.equal(script.read(`${ASIDE}/old-raft/vault.db`), "store\n");
    assert.equal(script.has(".openbao-raft-migration/old-raft"), false);
  });

  it("prints no entry's name", () => {
    script.put("logical/m1/_canary-name", "{}");
    assert.doesNotMatch(script.run(NO_BAO).output, /canary-name/);
  });
});

needs("Linux").describe("rollbackAside.sh on a follower's volume", () => {
  it("moves the old Raft files aside, so that the node starts empty (hazard I33)", () => {
    const script = new JobScript("rollbackAside.sh", { aside: "t1", role: "follower" });
    rmSync(script.data, { recursive: true });
    script.put("vault.db", "old");
    script.put("raft/raft.db", "old log");
    script.put("node-id", "x");
    script.succeeds(NO_BAO);
    assert.deepEqual(readdirSync(script.data), [".openbao-raft-migration"]);
    assert.equal(script.read(`${ASIDE}/raft/raft.db`), "old log");
  });

  it("needs only the scripts that its Job gets", () => {
    const script = new JobScript("rollbackAside.sh", { aside: "t1", role: "follower" });
    const folder = tempFolder("scripts");
    script.scripts = [folder];
    for (const [name, text] of Object.entries(readJobScripts({ script: "rollbackAside.sh" })))
      writeFileSync(join(folder, name), text);
    script.succeeds(NO_BAO);
  });
});

needs("Linux").describe("a data volume that is full (hazard F33)", () => {
  it("does not stop the rollback, which first removes the partial store of a killed copy", () => {
    const script = new JobScript("rollbackAside.sh", { aside: "t1", role: "first" });
    script.put(`${INCOMING}/vault.db`, "half");
    const full = `[ ! -e "$DATA/${INCOMING}" ] || exit 1; ${REAL} exec mkdir "$@"`;
    script.succeeds("exit 1", {}, { fakes: { mkdir: full } });
    assert.equal(script.has(INCOMING), false);
  });

  it("is reported by the rollback if it cannot create a folder", () => {
    const script = new JobScript("rollbackAside.sh", { aside: "t1", role: "first" });
    assert.equal(script.run("exit 1", {}, { fakes: { mkdir: "exit 1" } }).code, 24);
  });
});
