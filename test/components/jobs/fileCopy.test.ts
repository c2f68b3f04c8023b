import assert from "node:assert/strict";
import { chownSync, chmodSync } from "node:fs";
import { join } from "node:path";
import { sameManifestClaim } from "../../../rehearsal/claims/fileStorageClaim.ts";
import { JobScript, COPYING_BAO, REAL, df } from "../../support/jobScripts/jobScript.ts";
import { needs } from "../../support/needs.ts";

/**
 * The user's own files. The file storage also has a folder "audit", and the last file is in a folder of
 * secrets.
 */
const FOREIGN: Readonly<Record<string, string>> = {
  "audit/audit.log": "x".repeat(2_000_000),
  "audit/empty.log": "",
  "plugins/some-plugin": "binary",
  "logical/m1/old.temp": "mine",
};
const DENIED = 'echo "sha256sum: $path: Permission denied" >&2';
const CANARY = "logical/m1/_canary-name";

/**
 * A sha256sum that runs `deed` instead of reading the canary, and then exits with 1 as the real one would.
 */
function blind(deed: string): string {
  return `${REAL}
[ $# -gt 0 ] || exec sha256sum
end=0
for path; do
  case $path in *canary-name*) ${deed}; end=1 ;; *) sha256sum "$path" || end=1 ;; esac
done
exit $end`;
}

/** A grep that reports this error for the file with that name. */
const failingGrep = (name: string, error: string): string =>
  `${REAL}; case "$*" in *${name}*) echo "grep: ${name}: ${error}" >&2 ;; esac; exec grep "$@"`;

/** A find that reports this error for a folder below logical. */
const failingFind = (error: string): string =>
  `${REAL}; find "$@"; case "$*" in *./logical*-type*) echo "find: canary: ${error}" >&2; exit 1 ;; esac`;

needs("Linux").describe("a data volume that is full (hazard F33)", () => {
  it("is accepted by fileCopy.sh if the missing space is taken by a complete or partial backup copy of an earlier run", () => {
    const script = new JobScript("fileCopy.sh");
    script.put("logical/big/_x", `{"Value":"${"x".repeat(20_000_000)}"}`);
    const size = "$(PATH=/usr/bin:/bin du -sk";
    // The volume has exactly the size that the script requires.
    const disk = `total=$(( ${size} "$DATA/core" "$DATA/logical" "$DATA/sys" | PATH=/usr/bin:/bin awk '{ n += $1 } END { print n }') * 7 / 2 + 65600 ))`;
    const sized = {
      df: `${disk}\nused=${size} "$DATA" | PATH=/usr/bin:/bin cut -f1)\n${df(0).replace("9 9 0", "9 9 $((total - used))")}`,
    };
    script.succeeds("exit 1", {}, { fakes: sized });
    assert.equal(script.run("exit 1", {}, { fakes: sized }).code, 0, "its run died before it was noted");
    script.put(".openbao-raft-migration/backup.partial/logical/big/_x", "x".repeat(20_000_000));
    assert.equal(script.run("exit 1", {}, { fakes: sized }).code, 0, "a run died in the middle of it");
  });
});

needs("Linux").describe("an entry with a backslash in its name, which GNU sha256sum escapes", () => {
  it("is included in the backup copy even if the entries of its folder are copied one by one", () => {
    const script = new JobScript("fileCopy.sh");
    script.put("logical/m1/_domain\\user", '{"Value":"eA=="}');
    script.put("logical/m1/notes.txt", "not an entry");
    const { result } = script.succeeds("exit 1", {}, {});
    assert.deepEqual([result["entries"], result["moving"]], [6, 0]);
    assert.ok(script.has(".openbao-raft-migration/backup/logical/m1/_domain\\user"));
  });
});

needs("Linux").describe("an entry that cannot be read (hazards I18, F20)", () => {
  let script: JobScript;
  beforeEach(() => {
    script = new JobScript("fileCopy.sh");
    script.put(CANARY, "{}");
  });

  const kept = () => script.has(".openbao-raft-migration/backup");

  for (const [name, code] of [
    ["fileCopy.sh", 25],
    ["keyProof.sh", 28],
    ["carry.sh", 28],
    ["rollbackAside.sh", 25],
  ] as const)
    // Only root can create a folder that belongs to another user.
    needs("root").it(
      `is reported by ${name} as a closed folder, and not as a missing file storage, if the Job may not enter the folder`,
      () => {
        const closed = new JobScript(name, { aside: "t1", role: "first", offset: "0" });
        const folder = join(closed.data, "core");
        for (const path of [closed.dir, closed.data]) chownSync(path, 65534, 65534);
        chmodSync(folder, 0o700);
        const run = closed.run("exit 1", {}, { uid: 65534 });
        const result = { problem: "closed-folder", folder, owner: 0, readBy: 65534 };
        assert.deepEqual([run.code, run.result], [code, result], run.output);
      },
    );

  it("makes fileCopy.sh fail in stage backup, before any outage, with a count but without the entry's name", () => {
    const run = script.run("exit 1", {}, { fakes: { grep: failingGrep(CANARY, "Permission denied") } });
    assert.deepEqual(
      [run.code, run.result],
      [25, { problem: "unreadable-entries", unreadable: 1 }],
      run.output,
    );
    assert.equal(kept(), false);
    assert.doesNotMatch(run.output, /canary/);
  });

  it("is counted by fileCopy.sh if it is the keyring", () => {
    const run = script.run("exit 1", {}, { fakes: { grep: failingGrep("core/_keyring", "I/O error") } });
    assert.deepEqual([run.code, run.result["unreadable"]], [25, 1], run.output);
  });

  it("is counted by fileCopy.sh if it is a whole folder, which find skips", () => {
    const find = failingFind("Permission denied");
    const run = script.run("exit 1", {}, { fakes: { find } });
    assert.deepEqual([run.code, run.result["unreadable"]], [25, 1], run.output);
  });

  it("is not reported if the running server has just removed the file or its folder", () => {
    const gone = "No such file or directory";
    const grep = `${REAL} rm -f "$DATA/${CANARY}"; ${failingGrep(CANARY, gone)}`;
    const run = script.succeeds("exit 1", {}, { fakes: { find: failingFind(gone), grep } });
    assert.equal(run.result["entries"], 5);
  });

  for (const name of ["carry.sh", "rollbackAside.sh"] as const)
    it(`makes ${name} fail without printing the entry's name`, () => {
      const other = new JobScript(name, { aside: "t1", role: "first" });
      Object.assign(other, { data: script.data });
      script.put(".openbao-raft-migration/carried.manifest", "x");
      if (name === "rollbackAside.sh") script.put("vault.db", "x");
      const run = other.run(COPYING_BAO, {}, { fakes: { sha256sum: blind(DENIED) } });
      assert.notEqual(run.code, 0);
      assert.doesNotMatch(JSON.stringify(run.result) + run.output, /canary/);
    });
});

needs("Linux").describe("files on the data volume that are not the file storage's (hazards F18, F20)", () => {
  let script: JobScript;
  beforeEach(() => {
    script = new JobScript("fileCopy.sh");
    script.put("audit/7c1e0a52-1b7e-4d0c-9a41-5f0e3c2d8b16/_salt", '{"Value":"c2FsdA=="}');
    for (const [path, text] of Object.entries(FOREIGN)) script.put(path, text);
  });
  afterEach(() => {
    for (const [path, text] of Object.entries(FOREIGN)) assert.equal(script.read(path), text, path);
  });

  /** Runs another script on the same volume. */
  function run(
    name: ConstructorParameters<typeof JobScript>[0],
    files: Readonly<Record<string, string>> = {},
  ) {
    const other = new JobScript(name, files);
    Object.assign(other, { data: script.data });
    const done = other.succeeds(COPYING_BAO);
    return done.result;
  }

  it("are neither included in the backup copy nor counted in its sizes", () => {
    const { result, output } = script.succeeds("exit 1");
    const { entries, zeroByte, temp, moving } = result;
    assert.deepEqual([entries, zeroByte, temp, moving], [6, 0, 0, 0]);
    assert.ok(Number(result["largest"]) < 100 && Number(result["bytes"]) < 1000, output);
    for (const path of Object.keys(FOREIGN))
      assert.throws(() => script.read(`.openbao-raft-migration/backup/${path}`), path);
    assert.equal(script.read(".openbao-raft-migration/backup/logical/m1/_one"), '{"Value":"b25l"}');
  });

  it("do not count towards the size of the largest entry, which keyProof.sh reports (hazard I13)", () =>
    assert.ok(Number(run("keyProof.sh", { offset: "0" })["largest"]) < 100));

  it("stop neither the copy to Raft nor the rollback, and do not change the manifest", () => {
    const carried = run("carry.sh");
    assert.equal(carried["entries"], 6);
    assert.equal(sameManifestClaim(script.data, carried).holds, true);
    script.put("audit/audit.log", FOREIGN["audit/audit.log"]!);
    assert.deepEqual(run("carry.sh"), carried);
    assert.equal(run("rollbackAside.sh", { aside: "t1", role: "first" })["manifest"], carried["manifest"]);
  });

  it("stay when the file storage is removed (hazard F38)", () => {
    run("carry.sh");
    assert.equal(run("cleanup.sh")["removed"], 6);
  });
});
