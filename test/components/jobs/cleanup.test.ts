import assert from "node:assert/strict";
import { readdirSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { COPYING_BAO, JobScript, REAL } from "../../support/jobScripts/jobScript.ts";
import { needs } from "../../support/needs.ts";

const NO_BAO = "exit 1";
const KEEP = ".openbao-raft-migration";
const ASIDE = `${KEEP}/rolled-back/20261124T090000Z`;

needs("Linux").describe("cleanup.sh", () => {
  let carry: JobScript;
  let script: JobScript;
  beforeEach(() => {
    script = new JobScript("cleanup.sh");
    carry = new JobScript("carry.sh");
    Object.assign(carry, { data: script.data });
  });

  it("removes the file storage and its backup copy, and leaves Raft's files and the user's files unchanged (hazard F38)", () => {
    script.put("lost+found/x", "x");
    assert.equal(carry.run(COPYING_BAO).code, 0);
    script.put(".openbao-raft-migration/backup/core/_keyring", "copy");
    script.put("vault.db", "live");
    script.put("core/leader/_x", "x");
    script.put("notes/mine", "stays");
    const run = script.succeeds(NO_BAO);
    assert.deepEqual([run.result["removed"], run.result["kept"]], [5, 0]);
    assert.deepEqual(
      ["logical", "sys", ".openbao-raft-migration/backup"].filter((path) => script.has(path)),
      [],
    );
    // The fence stays, so that old Helm values cannot start an empty server that somebody could initialise.
    assert.deepEqual(readdirSync(join(script.data, "core")), ["_migration"]);
    assert.equal(readFileSync(join(script.data, "vault.db"), "utf8"), "live");
    assert.equal(script.has("raft/raft.db") && script.has("notes/mine") && script.has("lost+found/x"), true);
  });

  it("keeps an entry that has changed since it was copied to Raft", () => {
    carry.run(COPYING_BAO);
    script.put("logical/m1/_one", "changed since");
    const { result } = script.run(NO_BAO);
    assert.deepEqual([result["removed"], result["kept"]], [4, 1]);
    assert.equal(script.read("logical/m1/_one"), "changed since");
  });

  // From version 9.2 on, GNU sha256sum also escapes the paths that it reports with --check.
  const ESCAPING = String.raw`${REAL} sha256sum "$@" | ${REAL} sed '/^[^\\].*\\/ { s/\\/&&/g; s/^/\\/; }'`;
  for (const [tool, fakes] of [
    ["this machine's sha256sum", {}],
    ["a sha256sum that escapes its report", { sha256sum: ESCAPING }],
  ] as const)
    it(`removes and counts entries with a backslash in their name, with ${tool}`, () => {
      const [same, changed] = ["logical/m1/_domain\\root", "logical/m1/_domain\\user"];
      for (const path of [same, changed]) script.put(path, '{"Value":"eA=="}');
      carry.succeeds(COPYING_BAO, {}, {});
      script.put(changed, "changed since");
      const { result } = script.succeeds(NO_BAO, {}, { fakes });
      assert.deepEqual([result["removed"], result["kept"]], [6, 1]);
      assert.deepEqual([script.has(same), script.has(changed)], [false, true]);
    });

  it("removes the file storage of an earlier attempt, but neither the user's files in it nor a Raft store", () => {
    const old = `${ASIDE}/file-storage`;
    const ours = ["core/_keyring", "core/_migration", "logical/m1/deep/_two", "sys/policy/_default"];
    const users = [
      "logical/m1/README",
      "logical/m1/README\nx/mine",
      "core/_keyring.bak",
      "backups/core/_keyring",
    ];
    carry.succeeds(COPYING_BAO);
    for (const path of [...ours, ...users]) script.put(`${old}/${path}`, "x");
    script.put(`${old}/logical/m1/README\nx/_entry`, "x");
    script.put(`${ASIDE}/vault.db`, "discarded writes");
    const { result } = script.succeeds(NO_BAO);
    assert.deepEqual(result["left"], ["rolled-back", "rolled-back-files"]);
    assert.deepEqual(
      [...ours, ...users].filter((path) => script.has(`${old}/${path}`)),
      users,
    );
    assert.equal(script.read(`${ASIDE}/vault.db`), "discarded writes");
  });

  it("leaves nothing of an earlier file storage, a repair, an unfinished rollback or OpenBao's workflows", () => {
    script.put("workflows/team/_join", '{"Value":"eA=="}');
    carry.succeeds(COPYING_BAO);
    const folders = [
      `${ASIDE}/file-storage`,
      ...["damaged", "outgoing", "file-tables"].map((name) => `${KEEP}/${name}`),
    ];
    for (const folder of folders) script.put(`${folder}/logical/m1/deep/_two`, "x");
    assert.deepEqual(script.succeeds(NO_BAO).result, { removed: 6, kept: 0, earlier: 1, left: [] });
    assert.deepEqual(
      [...folders, "workflows"].filter((path) => script.has(path)),
      [],
    );
  });

  it("does not follow a link out of the folder of a rollback", () => {
    carry.succeeds(COPYING_BAO);
    script.put("mine/core/_keyring", "copy");
    script.put(`${ASIDE}/node-id`, "x");
    symlinkSync(join(script.data, "mine"), join(script.data, ASIDE, "file-storage"));
    script.succeeds(NO_BAO);
    assert.equal(script.has("mine/core/_keyring"), true);
  });

  for (const [kind, path] of Object.entries({
    "changed-entries": "logical/m1/_added",
    "damaged-entries": ".damaged-abc/_one",
    superseded: `${KEEP}/superseded/abc/vault.db`,
    "unknown-stores": `${KEEP}/unknown-stores/abc/raft/raft.db`,
    "old-raft": `${KEEP}/old-raft/vault.db`,
    "rolled-back-files": `${ASIDE}/deleted-on-raft/custom/_key`,
  }))
    it(`does not delete the file ${path}, and reports a leftover of the kind "${kind}"`, () => {
      carry.succeeds(COPYING_BAO);
      script.put(path, "x");
      assert.deepEqual([script.succeeds(NO_BAO).result["left"], script.has(path)], [[kind], true]);
    });

  it("completes a cleanup that was killed halfway", () => {
    carry.run(COPYING_BAO);
    rmSync(join(script.data, "sys"), { recursive: true });
    const { code, result } = script.run(NO_BAO);
    assert.deepEqual([code, result["removed"], result["kept"]], [0, 4, 0]);
  });

  it("fails and keeps the file storage if there is no Raft store beside it", () => {
    assert.equal(script.run(NO_BAO).code, 28);
    assert.equal(script.has("core/_keyring"), true);
  });

  it("fails and keeps the file storage if this program did not create the Raft store", () => {
    script.put("vault.db", "x");
    script.put("raft/raft.db", "x");
    assert.equal(script.run(NO_BAO).code, 29);
    assert.equal(script.has("core/_keyring"), true);
  });
});
