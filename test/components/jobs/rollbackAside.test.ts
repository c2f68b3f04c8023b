import assert from "node:assert/strict";
import { readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readJobScripts } from "../../../components/jobs/jobFiles";
import { COPYING_BAO, JobScript, REAL } from "../../support/jobScript";
import { needs } from "../../support/needs";
import { tempFolder } from "../../support/tempFolder";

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
    // Both work on one volume, one after the other.
    Object.assign(carry, { data: script.data });
  });
  afterEach(() => {
    others = [];
  });

  /** Step set-aside's, on the same volume. */
  function setOldRaftAside(migration = "this-migration"): JobScript {
    const other = new JobScript("setOldRaftAside.sh", {}, { MIGRATION: migration });
    others.push(other);
    return Object.assign(other, { data: script.data });
  }

  it("leaves the file storage alone at the root and deletes nothing of Raft (hazard F68)", () => {
    assert.equal(carry.run(COPYING_BAO).code, 0);
    script.succeeds(NO_BAO);
    assert.deepEqual(readdirSync(script.data).sort(), [".openbao-raft-migration", "core", "logical", "sys"]);
    assert.equal(script.read("logical/m1/_one"), '{"Value":"b25l"}');
    assert.equal(script.read(`${ASIDE}/vault.db`), "store\n");
    assert.equal(script.read(`${ASIDE}/raft/raft.db`), "log\n");
  });

  it("proves that the file storage is what was carried over, by the manifest's digest", () => {
    const carried = carry.run(COPYING_BAO);
    assert.equal(script.run(NO_BAO).result["manifest"], carried.result["manifest"]);
  });

  it("lets a later carry take the new writes over, and not the old store (hazard F68)", () => {
    carry.run(COPYING_BAO);
    script.put("vault.db", "a server has run here");
    script.run(NO_BAO);
    script.put("logical/m1/_late", '{"Value":"bA=="}');
    const again = carry.succeeds(COPYING_BAO);
    assert.equal(again.result["entries"], 6);
    assert.equal(script.read("vault.db"), "store\n");
  });

  it("gives 0 when it runs twice, and moves nothing again", () => {
    carry.run(COPYING_BAO);
    script.run(NO_BAO);
    const second = script.run(NO_BAO);
    assert.deepEqual([second.code, second.result["moved"]], [0, 0]);
    assert.equal(script.read(`${ASIDE}/vault.db`), "store\n");
  });

  it("goes on after a death between its renames (hazard F67)", () => {
    carry.run(COPYING_BAO);
    script.put(`${ASIDE}/raft/raft.db`, script.read("raft/raft.db"));
    rmSync(join(script.data, "raft"), { recursive: true });
    script.succeeds(NO_BAO);
    assert.equal(script.has("vault.db") || script.has(".openbao-raft-migration/carried.sum"), false);
  });

  it("keeps the first store where a server has started on none after a killed try (hazard F68)", () => {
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

  it("goes on where one started so, and the old server took writes after the carry (hazard F67)", () => {
    carry.run(COPYING_BAO);
    script.removeEntry("core/_migration");
    script.put("logical/m1/_one", '{"Value":"bmV3"}');
    script.put(`${ASIDE}/vault.db`, script.read("vault.db"));
    script.put("vault.db", "empty");
    assert.equal(script.run(NO_BAO).code, 0);
    assert.equal(script.read(`${ASIDE}/vault.db`), "store\n");
  });

  it("keeps what the old server took after the carry, while none has run on the copy (hazard F68)", () => {
    carry.run(COPYING_BAO);
    script.removeEntry("core/_migration");
    script.put("logical/m1/_one", '{"Value":"bmV3"}');
    script.succeeds(NO_BAO);
    assert.equal(script.read("logical/m1/_one"), '{"Value":"bmV3"}');
    assert.equal(script.has("vault.db"), false);
  });

  it("goes on after a death between its renames where the old server took writes after the carry (hazard F67)", () => {
    carry.run(COPYING_BAO);
    script.removeEntry("core/_migration");
    script.put("logical/m1/_one", '{"Value":"bmV3"}');
    script.put(`${ASIDE}/vault.db`, script.read("vault.db"));
    rmSync(join(script.data, "vault.db"));
    script.succeeds(NO_BAO);
    assert.deepEqual([script.has("raft"), script.read("logical/m1/_one")], [false, '{"Value":"bmV3"}']);
  });

  it("refuses when both were written to since, and moves nothing (hazard F68)", () => {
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

  it("takes the lock of a killed migrate away, with which the server would not start (hazard F17)", () => {
    script.put("core/_migration", "{}");
    assert.equal(script.run(NO_BAO).code, 0);
    assert.deepEqual([script.has("core/_migration"), script.has(`${ASIDE}/_migration`)], [false, true]);
  });

  it("leaves a volume that a later reseed takes, whose marks are not its own (hazard F68)", () => {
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

  it("refuses where the source was a Raft store, though older file storage lies beside it (hazard F67)", () => {
    const aside = setOldRaftAside();
    script.put("vault.db", "the source");
    assert.equal(aside.run(NO_BAO).code, 0);
    script.put("vault.db", "of the reseed");
    assert.equal(script.run(NO_BAO).code, 28);
    assert.equal(script.read("vault.db"), "of the reseed");
    assert.equal(script.read(".openbao-raft-migration/old-raft/vault.db"), "the source");
  });

  it("puts aside what lay beside a source that was on file storage, such as the copy of a carry (hazard F67)", () => {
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
  it("puts old Raft state aside, so that the node starts empty (hazard I33)", () => {
    const script = new JobScript("rollbackAside.sh", { aside: "t1", role: "follower" });
    rmSync(script.data, { recursive: true });
    script.put("vault.db", "old");
    script.put("raft/raft.db", "old log");
    script.put("node-id", "x");
    script.succeeds(NO_BAO);
    assert.deepEqual(readdirSync(script.data), [".openbao-raft-migration"]);
    assert.equal(script.read(`${ASIDE}/raft/raft.db`), "old log");
  });

  it("needs only the scripts that every Job has", () => {
    const script = new JobScript("rollbackAside.sh", { aside: "t1", role: "follower" });
    script.scripts = tempFolder("scripts");
    for (const [name, text] of Object.entries(readJobScripts({ script: "rollbackAside.sh" })))
      writeFileSync(join(script.scripts, name), text);
    script.succeeds(NO_BAO);
  });
});

needs("Linux").describe("a data volume that is full (hazard F33)", () => {
  it("does not stop the way back: what a killed carry has left there goes first", () => {
    const script = new JobScript("rollbackAside.sh", { aside: "t1", role: "first" });
    script.put(`${INCOMING}/vault.db`, "half");
    const full = `[ ! -e "$DATA/${INCOMING}" ] || exit 1; ${REAL} exec mkdir "$@"`;
    script.succeeds("exit 1", {}, { fakes: { mkdir: full } });
    assert.equal(script.has(INCOMING), false);
  });

  it("is told by the way back where it has no room for a folder", () => {
    const script = new JobScript("rollbackAside.sh", { aside: "t1", role: "first" });
    assert.equal(script.run("exit 1", {}, { fakes: { mkdir: "exit 1" } }).code, 24);
  });
});
