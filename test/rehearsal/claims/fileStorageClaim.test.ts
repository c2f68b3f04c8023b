import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { appendFileSync, mkdirSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { namesExceptFence } from "../../../rehearsal/claims/cleanupClaims";
import { fenceClaim, unmodifiedClaim, sameManifestClaim } from "../../../rehearsal/claims/fileStorageClaim";
import { tempFolder } from "../../support/tempFolder";
import { needs } from "../../support/needs";

needs("Linux").describe("the old file storage at the end of a rehearsal", () => {
  let folder: string;
  beforeEach(() => {
    folder = tempFolder("file-storage");
    for (const path of ["core/_keyring", "core/_lock", "logical/a/_b", "logical/a/_B", "raft/raft.db"]) {
      mkdirSync(dirname(join(folder, path)), { recursive: true });
      writeFileSync(join(folder, path), path);
    }
    writeFileSync(join(folder, "vault.db"), "raft");
  });

  /** As carry.sh makes it. */
  function carried() {
    const script = `cd "$1" && sha256sum core/_keyring logical/a/_b logical/a/_B | LC_ALL=C sort | sha256sum`;
    const [manifest] = execFileSync("sh", ["-c", script, "sh", folder], { encoding: "utf8" }).split(" ");
    return { entries: 3, manifest };
  }

  it("is the carried one, whatever a server and Raft have beside it", () => {
    const { holds, seen } = sameManifestClaim(folder, carried());
    assert.equal(holds, true, seen);
  });

  it("does not include the user's files, even if they are named like storage entries", () => {
    for (const path of ["old-logs/_rotated.log", "before-upgrade/core/_keyring"]) {
      mkdirSync(dirname(join(folder, path)), { recursive: true });
      writeFileSync(join(folder, path), path);
    }
    const { holds, seen } = sameManifestClaim(folder, carried());
    assert.equal(holds, true, seen);
  });

  it("is told from one that was written to, lost a file or got one (F38, F43)", () => {
    const before = carried();
    appendFileSync(join(folder, "logical/a/_b"), "!");
    assert.equal(sameManifestClaim(folder, before).holds, false);
    rmSync(join(folder, "logical/a/_b"));
    assert.equal(sameManifestClaim(folder, before).holds, false);
    writeFileSync(join(folder, "logical/a/_b"), "logical/a/_b");
    assert.equal(sameManifestClaim(folder, before).holds, true);
    writeFileSync(join(folder, "logical/a/_c"), "");
    assert.equal(sameManifestClaim(folder, before).holds, false);
  });

  it("may have got the fence, and no other entry beside it", () => {
    const before = carried();
    writeFileSync(join(folder, "core/_migration"), '{"Value":"e30="}\n');
    assert.deepEqual([sameManifestClaim(folder, before).holds, fenceClaim(folder).holds], [true, true]);
    for (const path of ["core/_migration.temp", "logical/_migration"]) {
      writeFileSync(join(folder, path), "");
      assert.equal(sameManifestClaim(folder, before).holds, false, path);
      rmSync(join(folder, path));
    }
  });

  it("is not fenced without that entry, or by an empty file", () => {
    assert.deepEqual(
      [fenceClaim(folder).holds, fenceClaim(folder).seen],
      [false, "core/_migration is absent"],
    );
    writeFileSync(join(folder, "core/_migration"), "");
    assert.equal(fenceClaim(folder).holds, false);
  });

  it("counts as cleaned up when the fence is all that its folder core holds", () => {
    writeFileSync(join(folder, "core/_migration"), '{"Value":"e30="}');
    assert.ok(namesExceptFence(folder).includes("core"));
    for (const name of ["_keyring", "_lock"]) rmSync(join(folder, "core", name));
    assert.deepEqual(namesExceptFence(folder), ["logical", "raft", "vault.db"]);
  });

  it("proves nothing without a carry in the journal, or without a file", () => {
    assert.equal(sameManifestClaim(folder, {}).holds, false);
    const { manifest } = carried();
    rmSync(join(folder, "core"), { recursive: true });
    rmSync(join(folder, "logical"), { recursive: true });
    assert.equal(sameManifestClaim(folder, { entries: 0, manifest }).holds, false);
  });

  it("is told, where a reseed gave it up, from one that was written to, lost a file, or is gone (F38)", () => {
    const stopped = new Date(Date.now() - 60_000);
    const isLeftAlone = () => unmodifiedClaim(folder, stopped.toISOString()).holds;
    const age = () => {
      for (const path of ["core/_keyring", "core/_lock", "logical/a/_b", "logical/a/_B"])
        utimesSync(join(folder, path), stopped, stopped);
      for (const path of ["logical/a", "logical", "core"]) utimesSync(join(folder, path), stopped, stopped);
    };
    age();
    assert.equal(isLeftAlone(), true, "Raft's own files beside it are new");
    appendFileSync(join(folder, "logical/a/_b"), "!");
    assert.equal(isLeftAlone(), false);
    age();
    rmSync(join(folder, "logical/a/_b"));
    assert.equal(isLeftAlone(), false);
    rmSync(join(folder, "logical"), { recursive: true });
    rmSync(join(folder, "core"), { recursive: true });
    assert.equal(isLeftAlone(), false);
    assert.equal(unmodifiedClaim(folder).holds, false, "a journal without step set-aside proves nothing");
  });
});
