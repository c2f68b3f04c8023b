import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { migrateConfigs } from "../../../../components/jobs/migrateConfigs.ts";
import { FENCE } from "../../../../components/jobs/stepJobs.ts";
import { DEFAULT_MAX_ENTRY_BYTES } from "../../../../components/run/entrySize.ts";
import { CANCELED, COPYING_BAO, JobScript, REAL } from "../../../support/jobScripts/jobScript.ts";
import { needs } from "../../../support/needs.ts";

/** Waits until the file storage is hashed. */
const HASHED = "for _ in $(seq 100); do [ -f $WORK/source.manifest ] && break; sleep 0.05; done";

needs("Linux").describe("carry.sh", () => {
  let script: JobScript;
  beforeEach(() => (script = new JobScript("carry.sh")));

  const promoted = () => script.has("vault.db");
  const incoming = () => script.has(".openbao-raft-migration/incoming");

  it("puts the Raft store beside the file storage, which it locks with the fence file, and reports how many entries it verified", () => {
    const run = script.succeeds(COPYING_BAO);
    assert.equal(run.result["entries"], 5);
    assert.equal(run.result["copied"], 5);
    assert.equal(promoted() && script.has("raft/raft.db"), true);
    assert.equal(script.read("logical/m1/_one"), '{"Value":"b25l"}');
    assert.equal(script.read("core/_migration"), FENCE);
  });

  it("verifies all entries of a store with 1,500 long names (hazard F18)", () => {
    for (let n = 0; n < 1500; n++)
      script.put(`logical/m1/${"long-name".repeat(16)}/_${n}`, `{"Value":"${n}"}`);
    const run = script.succeeds(COPYING_BAO);
    assert.equal(run.result["entries"], 1505);
  });

  it("reports its progress as the sum of what migrate has logged so far", () => {
    const slow = `case "$*" in *forth.hcl*) for round in 1 2; do echo 'copied key' >&2
      until [ -f $WORK/round$round ]; do ${REAL} sleep 0.05; done; done ;; esac`;
    // The progress loop sleeps until migrate has logged a further line, and lets migrate go on at its next sleep.
    const sleep = `${REAL}; echo >> $WORK/sleeps; round=$(wc -l < $WORK/sleeps); : > $WORK/round$((round - 1))
      [ $round -le 2 ] || exit 1
      until [ "$(wc -l < $WORK/forth.log)" -ge $round ]; do sleep 0.05; done`;
    const { output } = script.succeeds(slow + COPYING_BAO, {}, { fakes: { sleep } });
    assert.deepEqual(output.match(/@copied \d+/g), ["@copied 1", "@copied 2", "@copied 7"]);
  });

  it("gives the same result when it runs twice, and copies nothing again", () => {
    const first = script.run(COPYING_BAO);
    const second = script.succeeds("exit 1");
    assert.deepEqual(second.result, first.result);
  });

  it("does not install the Raft store if syncing it to the disk fails", () => {
    const sync = '[ $# -eq 0 ] || { echo "sync: error syncing: Input/output error" >&2; exit 1; }';
    assert.notEqual(script.run(COPYING_BAO, {}, { fakes: { sync } }).code, 0);
    assert.deepEqual([promoted(), script.has(".openbao-raft-migration/carried")], [false, false]);
  });

  it("copies again if an interrupted run left a damaged Raft store just before its last rename", () => {
    script.succeeds(COPYING_BAO);
    const store = script.read("vault.db");
    script.removeEntry("vault.db");
    script.put(".openbao-raft-migration/promoting", "");
    script.put(".openbao-raft-migration/incoming/vault.db", "");
    script.succeeds(COPYING_BAO);
    assert.notEqual(store, "");
    assert.equal(script.read("vault.db").length, store.length);
  });

  it("fails and keeps the outdated Raft store if a server writes to it during the new copy (hazard F68)", () => {
    script.succeeds(COPYING_BAO);
    script.removeEntry("core/_migration");
    script.put("logical/m1/_later", '{"Value":"eA=="}');
    assert.equal(script.run(`echo written >> $DATA/vault.db\n${COPYING_BAO}`).code, 25);
    assert.match(script.read("vault.db"), /written\n$/);
  });

  it("prints no entry's name, because the names of KV v1 secrets are not encrypted", () => {
    script.put("logical/m1/_canary-name", '{"Value":"eA=="}');
    assert.doesNotMatch(script.run(COPYING_BAO).output, /canary-name/);
  });

  describe("after the trial migration has repaired the mount tables", () => {
    const CHILD = "namespaces/0a1b2c3d-0000-4000-8000-0123456789ab";
    const OLD = ["core/_mounts", "core/_auth", `${CHILD}/core/_mounts`, `${CHILD}/core/_auth`];
    const NEW = ["core/mounts/_m1", `${CHILD}/core/mounts/_m2`, `${CHILD}/core/auth/_a1`];
    const KEEP = ".openbao-raft-migration";
    beforeEach(() => {
      script = new JobScript("carry.sh", {}, { TABLES: "repaired" });
      for (const path of OLD) script.put(path, `{"Value":"${path}"}`);
      for (const path of NEW) script.put(`${KEEP}/tables/${path}`, `{"Value":"${path}"}`);
      const sums = execFileSync("sha256sum", OLD, { cwd: script.data, encoding: "utf8" });
      script.put(`${KEEP}/tables.replaced`, `${sums.trimEnd().split("\n").sort().join("\n")}\n`);
    });

    it("copies the repaired tables to Raft instead of the original ones, which stay in the file storage", () => {
      script.succeeds(`${COPYING_BAO}\n(cd $WORK/back && find . -type f) > $DATA/../carried`);
      const carried = readFileSync(join(script.dir, "carried"), "utf8");
      for (const path of NEW) assert.ok(carried.includes(`./${path}\n`), path);
      for (const path of OLD) assert.ok(!carried.includes(`./${path}\n`), path);
      assert.equal(script.read("core/_mounts"), '{"Value":"core/_mounts"}');
    });

    it("takes no table in the user's copy of a namespace's folder for a mount table", () => {
      script.put(`${CHILD}.bak/core/_mounts`, script.read(`${CHILD}/core/_mounts`));
      script.succeeds(COPYING_BAO);
      assert.equal(promoted(), true);
    });

    it("fails and installs no Raft store if a mount table has changed since the trial", () => {
      script.put(`${CHILD}/core/_mounts`, '{"Value":"one more"}');
      assert.deepEqual(script.run(COPYING_BAO).code, 27);
      assert.equal(promoted(), false);
    });
  });

  it("lets migrate read only through the read-only mount, because migrate deletes empty entries (hazard F20)", () => {
    script.put("logical/m1/_empty", "");
    cpSync(script.data, script.source, { recursive: true });
    const { code } = script.run(`find -L $WORK/view -type f -size 0 -exec rm '{}' +\n${COPYING_BAO}`);
    assert.equal(code, 21);
    assert.equal(existsSync(join(script.source, "logical/m1/_empty")), false);
    assert.equal(script.has("logical/m1/_empty"), true);
  });

  it("refuses to overwrite a Raft store that it did not create (hazard F19)", () => {
    script.put("vault.db", "foreign");
    assert.equal(script.run(COPYING_BAO).code, 20);
    assert.equal(script.read("vault.db"), "foreign");
  });

  it("copies again if an earlier run was killed between the two renames that install the Raft store", () => {
    script.put(".openbao-raft-migration/promoting", "");
    script.put("raft/raft.db", "half");
    script.succeeds(COPYING_BAO);
    assert.equal(script.read("raft/raft.db"), "log\n");
  });

  for (const [what, path] of [
    ["zero-byte", "logical/m1/_empty"],
    [".temp", "logical/m1/_x.temp"],
  ] as const) {
    it(`refuses a ${what} entry, which migrate would silently drop (hazard F20)`, () => {
      script.put(path, what === "zero-byte" ? "" : "{}");
      assert.equal(script.run(COPYING_BAO).code, 21);
      assert.equal(promoted(), false);
    });
  }

  it("refuses a volume without a keyring at its root (hazard I18)", () => {
    rmSync(join(script.data, "core/_keyring"));
    assert.equal(script.run(COPYING_BAO).code, 22);
    assert.equal(promoted(), false);
  });

  it("refuses a file storage that has the lock of another migration (hazard F17)", () => {
    script.put("core/_migration", '{"Value":"e30="}');
    assert.equal(script.run(COPYING_BAO).code, 23);
    assert.equal(promoted(), false);
  });

  it("fails if migrate exits with 0 but does not print its success message (finding 1, hazard F16)", () => {
    const run = script.run(
      `${COPYING_BAO.replace('echo "Success! All of the keys have been migrated."', "exit 0")}`,
    );
    assert.equal(run.code, 30);
    assert.equal(promoted(), false);
  });

  it("fails and removes its copy if an entry is missing on Raft, although migrate reported success (hazard F18)", () => {
    const lossy = COPYING_BAO.replace("'{}' + ;;", "'{}' +; rm $WORK/back/logical/m1/_one ;;");
    const run = script.run(lossy);
    assert.equal(run.code, 32);
    assert.equal(promoted(), false);
    assert.equal(incoming(), false, "its copy waits on the volume, which may have no room for the way back");
  });

  it("fails if an entry's bytes differ on Raft, although migrate reported success (hazard F18)", () => {
    const flipping = COPYING_BAO.replace("'{}' + ;;", "'{}' +; echo other > $WORK/back/logical/m1/_one ;;");
    assert.equal(script.run(flipping).code, 32);
  });

  it("does not install a Raft store that reads back from the volume with different bytes (hazard F18)", () => {
    const cp = 'PATH=/usr/bin:/bin; cp "$@"; case "$*" in *incoming/vault.db) echo x >> "$2" ;; esac';
    const run = script.run(COPYING_BAO, {}, { fakes: { cp } });
    assert.deepEqual([run.code, run.result["problem"]], [33, "copy-to-volume-differs"], run.output);
    assert.deepEqual([promoted(), incoming()], [false, false]);
  });

  for (const [words, why] of [
    ["put failed due to value being too large; got 2000000 bytes, max: 1048576 bytes", "too large"],
    ["write /scratch/raft/vault.db: no space left on device", "no space left"],
    ["open /scratch/view/logical/u/app/_canary-name: permission denied", "permission denied"],
    ["read /scratch/view/logical/u/app/_canary-name: input/output error", "input/output error"],
    ["/scratch/view/logical/u/app/_canary-name: unexpected end of JSON input", "other"],
  ] as const)
    it(`reports why migrate failed without naming the entry, for the cause "${why}"`, () => {
      const log = "echo 'copied key: path=logical/u/app/canary-name' >&2";
      const run = script.run(`${log}; echo 'Error migrating: error copying data: ${words}' >&2`);
      assert.equal(run.code, 30);
      assert.equal(run.result["why"], why);
      assert.doesNotMatch(JSON.stringify(run.result) + run.output, /canary|scratch/);
    });

  for (const [why, fileBytes, fakes] of [
    ["too large", 1_400_000, {}],
    ["unreadable entry", 100, { sha256sum: 'echo "sha256sum: $1: Input/output error" >&2; exit 1' }],
    ["other", 1_300_000, {}],
  ] as const)
    it(`determines the cause "${why}" itself if migrate reports only that it was canceled`, () => {
      script.put("logical/m1/_canary-name", `{"Value":"${"xxxx".repeat(fileBytes / 4)}"}`);
      const run = script.run(CANCELED, migrateConfigs("openbao", DEFAULT_MAX_ENTRY_BYTES), { fakes });
      assert.deepEqual([run.code, run.result["why"]], [30, why], run.output);
      assert.doesNotMatch(run.output, /canary/);
    });

  for (const words of ["context canceled", "put failed due to value being too large"])
    it(`finds an oversized entry as the cause if other log lines are mixed into migrate's error "${words}"`, () => {
      script.put("logical/m1/_large", `{"Value":"${"xxxx".repeat(350_000)}"}`);
      const copied = "echo '2027-01-04T04:30:00.123Z [INFO]  copied key: path=killed' >&2; ";
      const bao = `printf 'Error migrating: ${words}' >&2; ${copied.repeat(5)}echo >&2`;
      const run = script.run(bao, migrateConfigs("openbao", DEFAULT_MAX_ENTRY_BYTES));
      assert.deepEqual([run.code, run.result["why"]], [30, "too large"], run.output);
    });

  it("fails and discards its copy if the file storage was written to after it was hashed (hazard F22)", () => {
    const late = `case "$*" in *back.hcl*) ${HASHED}
      echo '{"Value":"bGF0ZQ=="}' > $DATA/logical/m1/_late ;; esac`;
    const run = script.run(`${COPYING_BAO}\n${late}`);
    assert.deepEqual([run.code, run.result], [36, { problem: "source-changed" }], run.output);
    assert.equal(script.has("vault.db"), false);
    assert.equal(script.run(COPYING_BAO).result["entries"], 6);
  });

  it("reports a full work folder, and not a changed file storage, if the manifests differ while that folder is full (hazard F33)", () => {
    const df =
      'case "$*" in */work) free=9 ;; *) free=9999 ;; esac; echo Filesystem; echo "tmpfs 9 9 $free 1% /"';
    const late = `case "$*" in *back.hcl*) ${HASHED}; echo x > $DATA/logical/m1/_late ;; esac`;
    const run = script.run(`${COPYING_BAO}\n${late}`, {}, { fakes: { df } });
    assert.deepEqual([run.code, run.result["why"]], [34, "no space left"], run.output);
  });

  it("reports whether migrate was killed, for example for lack of memory, or its work folder was full (hazard F33)", () => {
    const killed = script.run("kill -9 $$");
    assert.deepEqual([killed.code, killed.result["why"]], [30, "killed"], killed.output);
    const df = 'echo Filesystem; echo "tmpfs 9 9 0 100% /scratch"';
    // The log is also in the work folder, so migrate cannot write the reason to it.
    const full = script.run("exit 2", {}, { fakes: { df } });
    assert.deepEqual([full.code, full.result["why"]], [30, "no space left"], full.output);
    const back = script.run(`case "$*" in *back.hcl*) kill -9 $$ ;; esac${COPYING_BAO}`);
    assert.deepEqual([back.code, back.result["why"]], [31, "killed"], back.output);
  });

  it("syncs the marker files and the Raft store to the disk before it renames them into place (hazard F18)", () => {
    const noted = (name: string) => `echo ${name} "$@" >> $WORK/calls; PATH=/usr/bin:/bin; ${name} "$@"`;
    script.succeeds(COPYING_BAO, {}, { fakes: { sync: noted("sync"), mv: noted("mv") } });
    const calls = readFileSync(join(script.dir, "work/calls"), "utf8").trim().split("\n");
    const moved = (name: string) => calls.findIndex((call) => call.startsWith("mv") && call.endsWith(name));
    // Each file must be synced by name. A global sync would also wait for the writes of the node's other
    // pods.
    const flushed = (name: string, before: number) =>
      calls.slice(0, before).some((call) => call.startsWith("sync") && call.split(" ").includes(keep + name));
    const keep = `${script.data}/.openbao-raft-migration/`;
    for (const name of ["carried.partial", "carried.manifest", "carried.sum"])
      assert.ok(flushed(name, moved("/carried")), name);
    for (const name of ["incoming/vault.db", "incoming/raft/raft.db", "promoting"])
      assert.ok(flushed(name, moved("/data/raft")), name);
  });

  it("copies again if the file storage has new writes and no server has run on the Raft store (hazard F68)", () => {
    script.run(COPYING_BAO);
    script.removeEntry("core/_migration");
    script.put("logical/m1/_late", '{"Value":"bA=="}');
    const again = script.run(COPYING_BAO);
    assert.deepEqual([again.code, again.result["entries"]], [0, 6], again.output);
    assert.equal(script.run(COPYING_BAO).result["manifest"], again.result["manifest"]);
  });

  it("copies again if an earlier run was killed before it had removed the outdated Raft store (hazard F68)", () => {
    script.run(COPYING_BAO);
    script.removeEntry("core/_migration");
    script.put("logical/m1/_late", '{"Value":"bA=="}');
    script.put(".openbao-raft-migration/promoting", "");
    rmSync(join(script.data, ".openbao-raft-migration/carried"));
    assert.equal(script.run(COPYING_BAO).result["entries"], 6);
  });

  it("fails if both the file storage and the Raft store were written to after the copy (hazard F68)", () => {
    script.run(COPYING_BAO);
    script.removeEntry("core/_migration");
    script.put("logical/m1/_late", '{"Value":"bA=="}');
    script.put("vault.db", "written by a server");
    assert.equal(script.run(COPYING_BAO).code, 25);
    assert.equal(script.read("vault.db"), "written by a server");
  });

  it("refuses to copy again over a Raft store on which a server has run (hazard F68)", () => {
    script.run(COPYING_BAO);
    script.put("vault.db", "written by a server");
    assert.equal(script.run(COPYING_BAO).code, 26);
  });
});

needs("Linux").describe("fileCopy.sh", () => {
  let script: JobScript;
  beforeEach(() => (script = new JobScript("fileCopy.sh")));

  it("makes a backup copy on the same volume, and reports the number of entries and the size of the largest", () => {
    script.put("logical/m1/_large", "x".repeat(5000));
    const run = script.succeeds("exit 1");
    assert.equal(run.result["entries"], 6);
    assert.equal(run.result["largest"], 5000);
    assert.equal(
      script.read(".openbao-raft-migration/backup/logical/m1/_one"),
      script.read("logical/m1/_one"),
    );
  });

  it("reports sizes above 2 GiB correctly, although %d in busybox's awk overflows there (hazard F33)", () => {
    const awk = 'PATH=/usr/bin:/bin; busybox awk "$@" || awk "$@"';
    const stat = '[ "$2" = %b ] || { echo 3221225472; echo 3221225473; }';
    const { result, output } = script.run("exit 1", {}, { fakes: { awk, stat } });
    assert.deepEqual([result["bytes"], result["largest"]], [6442450945, 3221225473], output);
  });

  it("refuses an entry with a line break in its name, which carry.sh could not verify later (hazard F20)", () => {
    script.put("logical/m1/line\nbreak/_one", "{}");
    const { code, result, output } = script.run("exit 1");
    assert.deepEqual([code, result["problem"]], [26, "line-break-in-name"]);
    assert.doesNotMatch(output, /break\//);
  });

  it("fails on the lock of a killed migrate, which would keep the server from starting again (hazard F17)", () => {
    script.put("core/_migration", "{}");
    const { code, result } = script.run("exit 1");
    assert.deepEqual([code, result["problem"]], [21, "migration-lock"]);
  });

  for (const path of ["vault.db", "raft/raft.db"])
    it(`fails on a ${path} that this program did not create (hazard F19)`, () => {
      script.put(path, "foreign");
      const { code, result } = script.run("exit 1");
      assert.deepEqual([code, result["problem"]], [20, "foreign-raft-state"]);
      assert.equal(script.read(path), "foreign");
      assert.equal(script.has(".openbao-raft-migration"), false);
      script.put(".openbao-raft-migration/carried", "{}");
      assert.equal(script.run("exit 1").code, 0);
    });

  it("counts empty entries and leftover .temp files (hazard F20)", () => {
    script.put("logical/m1/_empty", "");
    script.put("logical/m1/_x.temp", "{}");
    const { result } = script.run("exit 1");
    assert.deepEqual([result["zeroByte"], result["temp"]], [1, 1]);
  });
});
