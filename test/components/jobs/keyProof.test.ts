import { readFileSync, readdirSync, utimesSync } from "node:fs";
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { basename, join } from "node:path";
import { JobScript, df } from "../../support/jobScripts/jobScript.ts";
import { type SealedStore, fileOf, sealedStore } from "../../support/fixtures/sealedStore.ts";
import { filesOf } from "../../support/jobScripts/killedJob.ts";
import { needs } from "../../support/needs.ts";

needs("Linux").describe("a data volume that is full (hazard F33)", () => {
  it("is detected by keyProof.sh just before the stop, because step file-copy may have measured it days ago", () => {
    const script = new JobScript("keyProof.sh", { offset: "0" });
    const [, times, over, margin] = /used \* (\d+) \/ (\d+) \+ (\d+)/
      .exec(readFileSync("components/sources/fileStorage/fileCopy.sh", "utf8"))!
      .map(Number);
    const stat = 'case "$*" in */core/*) echo 1000000 2000000 ;; esac';
    // This is the space that file-copy required, minus the backup copy, which already exists.
    const needed = 1_000_000 * (times! / over! - 1) + margin!;
    const less = script.run("exit 1", {}, { fakes: { stat, df: df(needed - 1) } });
    const expected = { problem: "no-space", freeKiB: needed - 1, neededKiB: needed };
    assert.deepEqual([less.code, less.result], [24, expected], less.output);
    assert.equal(script.run("exit 1", {}, { fakes: { stat, df: df(needed) } }).code, 0);
    // A repeated copy to Raft first removes its earlier Raft store, which frees the space.
    script.put(".openbao-raft-migration/carried", "x");
    assert.equal(script.run("exit 1", {}, { fakes: { stat, df: df(needed - 1) } }).code, 0);
  });
});

needs("Linux").describe("keyProof.sh", () => {
  let script: JobScript;
  beforeEach(() => (script = new JobScript("keyProof.sh")));

  function put(store: SealedStore): string {
    const { storedKeys, keyring } = store.entries;
    if (storedKeys !== undefined) script.put("core/hsm/_barrier-unseal-keys", fileOf(storedKeys));
    script.put("core/_keyring", fileOf(keyring));
    return `${storedKeys?.toString("base64") ?? ""}.${keyring.toString("base64")}`;
  }

  function slices(): string[] {
    const found: string[] = [];
    for (let offset = 0, total = 1; offset < total;) {
      const { result, output } = script.succeeds("exit 1", { offset: String(offset) });
      assert.equal(output, "", "nothing of the entries is in the log");
      assert.ok(JSON.stringify(result).length < 4096, "a termination message takes 4096 bytes");
      total = Number(result["total"]);
      found.push(String(result["slice"]));
      offset += found.at(-1)!.length;
    }
    return found;
  }

  it("returns the stored keys and the keyring in one termination message, with their digest", () => {
    const text = put(sealedStore());
    assert.deepEqual(slices(), [text]);
    const { result } = script.run("exit 1", { offset: "0" });
    assert.equal(result["digest"], createHash("sha256").update(text).digest("hex"));
  });

  it("reports the current size of the largest entry, but only with the first slice of its result (hazard I13)", () => {
    put(sealedStore());
    script.put("logical/m1/_late", `{"Value":"${"x".repeat(1_999_988)}"}`);
    for (const path of ["raft/raft.db", "lost+found/x", ".openbao-raft-migration/backup/x"])
      script.put(path, "x".repeat(3_000_000));
    assert.equal(script.run("exit 1", { offset: "0" }).result["largest"], 2_000_000);
    assert.equal(script.run("exit 1", { offset: "5" }).result["largest"], 0);
  });

  it("reads every entry before the stop, so that the copy to Raft finds them in the node's page cache (hazard F23)", () => {
    put(sealedStore());
    script.put("logical/m1/deep/_late", '{"Value":""}');
    const grep = `for one in "$@"; do echo "$one" >> "$DATA/../read"; done\nPATH=/usr/bin:/bin exec grep "$@"`;
    assert.equal(script.run("exit 1", { offset: "0" }, { fakes: { grep } }).code, 0);
    const read = script.read("../read").split("\n");
    const entries = readdirSync(script.data, { recursive: true }).map(String);
    for (const entry of entries.filter((path) => basename(path).startsWith("_")))
      assert.ok(read.includes(`./${entry}`), `${entry} is not among ${read.join(", ")}`);
  });

  it("returns a keyring with 60 key terms in several slices that add up to the whole", () => {
    const text = put(sealedStore({ terms: 60 }));
    const parts = slices();
    assert.ok(parts.length > 2);
    assert.equal(parts.join(""), text);
  });

  it("returns only the keyring if the store has no stored keys", () => {
    const text = put(sealedStore({ legacy: true }));
    assert.match(text, /^\./);
    assert.equal(slices().join(""), text);
  });

  it("changes no file on the volume", () => {
    put(sealedStore());
    const before = filesOf(script.data);
    slices();
    assert.deepEqual(filesOf(script.data), before);
  });

  it("reports empty entries and old .temp files, which would otherwise stop the copy during the outage (hazard F20)", () => {
    put(sealedStore());
    script.put("logical/m1/_empty", "");
    assert.deepEqual(script.run("exit 1", { offset: "0" }).result["zeroByte"], 1);
    script.removeEntry("logical/m1/_empty");
    script.put("logical/m1/_one.temp", "half");
    // A running server writes each entry to a .temp file and then renames it, so a recent one is not damage.
    assert.equal(script.run("exit 1", { offset: "0" }).code, 0);
    const hourAgo = new Date(Date.now() - 3_600_000);
    utimesSync(join(script.data, "logical/m1/_one.temp"), hourAgo, hourAgo);
    const run = script.run("exit 1", { offset: "0" });
    assert.deepEqual([run.code, run.result["temp"]], [25, 1]);
  });

  it("requires no free space for a copy in the rollback of a reseed, which makes no copy (hazard F67)", () => {
    put(sealedStore());
    const fakes = { df: "printf 'x\\nx x x 10 x\\n'" };
    assert.equal(script.run("exit 1", { offset: "0" }, { fakes }).code, 24);
    script.put(".openbao-raft-migration/fresh", "this-migration 0");
    assert.equal(script.run("exit 1", { offset: "0" }, { fakes }).code, 0);
  });

  it("refuses a volume without a keyring (hazard I18)", () => {
    script.removeEntry("core/_keyring");
    assert.equal(script.run("exit 1", { offset: "0" }).code, 22);
  });
});
