import assert from "node:assert/strict";
import { cpSync, existsSync, readFileSync, rmSync, utimesSync } from "node:fs";
import { join } from "node:path";
import { COPYING_BAO, JobScript } from "../../../support/jobScripts/jobScript.ts";
import { needs } from "../../../support/needs.ts";

const KEEP = ".openbao-raft-migration";

/** A sha256sum that records which entries of the file storage carry.sh hashes. */
const noted = `PATH=/usr/bin:/bin
[ "$(pwd)" != $DATA ] || printf '%s\\n' "$@" >> $WORK/hashed
sha256sum "$@"`;

needs("Linux").describe("carry.sh after stage backup", () => {
  let script: JobScript;
  beforeEach(() => {
    script = new JobScript("carry.sh");
    const copy = new JobScript("fileCopy.sh");
    copy.succeeds("exit 1");
    cpSync(join(copy.data, KEEP), join(script.data, KEEP), { recursive: true, preserveTimestamps: true });
  });

  const carried = () => {
    const run = script.succeeds(COPYING_BAO, {}, { fakes: { sha256sum: noted } });
    const log = join(script.dir, "work/hashed");
    const hashed = existsSync(log) ? readFileSync(log, "utf8").trim().split("\n").sort() : [];
    return { hashed, ...run.result };
  };
  /** Returns the manifest's digest from a run that hashes every entry after the stop. */
  const digestAnew = () => {
    for (const name of ["carried", "backup.begun"]) rmSync(join(script.data, KEEP, name));
    for (const name of ["vault.db", "raft"]) rmSync(join(script.data, name), { recursive: true });
    return (script.run(COPYING_BAO).result as { manifest: string }).manifest;
  };

  it("hashes only the entries that were written since the backup copy (hazard F23)", () => {
    script.put("logical/m1/_one", '{"Value":"bmV3"}');
    script.put("logical/m1/_late", '{"Value":"bGF0ZQ=="}');
    script.removeEntry("logical/m1/deep/_two");
    const result = carried() as { hashed: string[]; entries?: number; manifest?: string };
    assert.deepEqual(result.hashed, ["./logical/m1/_late", "./logical/m1/_one"]);
    assert.equal(result.entries, 5);
    assert.equal(result.manifest, digestAnew());
  });

  it("hashes every entry if the backup copy's manifest does not match the volume (hazard F18)", () => {
    const manifest = `${KEEP}/backup.manifest`;
    const [first = "", ...others] = script.read(manifest).split("\n");
    script.put(manifest, [first.replace(/^.{64}/, "0".repeat(64)), ...others].join("\n"));
    const result = carried() as { hashed: string[]; manifest?: string };
    assert.equal(result.hashed.length, 5);
    assert.equal(result.manifest, digestAnew());
  });

  it("fails if Raft lacks an entry, even one that was added after the backup copy with an old timestamp (hazard F18)", () => {
    script.put("logical/m1/_put-back", '{"Value":"b2xk"}');
    utimesSync(join(script.data, "logical/m1/_put-back"), 1, 1);
    for (const lost of ["_one", "_put-back"]) {
      const lossy = COPYING_BAO.replace("'{}' + ;;", `'{}' +; rm $WORK/back/logical/m1/${lost} ;;`);
      assert.equal(script.run(lossy).code, 32, lost);
    }
  });
});
