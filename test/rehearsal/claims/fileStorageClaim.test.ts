import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { appendFileSync, mkdirSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { namesExceptFence } from "../../../rehearsal/claims/cleanupClaims.ts";
import {
  fenceClaim,
  unmodifiedClaim,
  sameManifestClaim,
} from "../../../rehearsal/claims/fileStorageClaim.ts";
import { tempFolder } from "../../support/tempFolder.ts";
import { needs } from "../../support/needs.ts";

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

  it("matches the checksums from the copy to Raft, even with a server's lock file and Raft's files on the volume", () => {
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

  it("counts as changed if a file was modified, deleted or added since the copy to Raft (F38, F43)", () => {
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

  it("counts as unchanged if the fence file core/_migration was added, but not if any other entry was added", () => {
    const before = carried();
    writeFileSync(join(folder, "core/_migration"), '{"Value":"e30="}\n');
    assert.deepEqual([sameManifestClaim(folder, before).holds, fenceClaim(folder).holds], [true, true]);
    for (const path of ["core/_migration.temp", "logical/_migration"]) {
      writeFileSync(join(folder, path), "");
      assert.equal(sameManifestClaim(folder, before).holds, false, path);
      rmSync(join(folder, path));
    }
  });

  it("does not count as protected against a server start if the fence file core/_migration is absent or empty", () => {
    assert.deepEqual(
      [fenceClaim(folder).holds, fenceClaim(folder).seen],
      [false, "core/_migration is absent"],
    );
    writeFileSync(join(folder, "core/_migration"), "");
    assert.equal(fenceClaim(folder).holds, false);
  });

  it("has its folder core counted as cleaned up only if that folder contains nothing but the fence file", () => {
    writeFileSync(join(folder, "core/_migration"), '{"Value":"e30="}');
    assert.ok(namesExceptFence(folder).includes("core"));
    for (const name of ["_keyring", "_lock"]) rmSync(join(folder, "core", name));
    assert.deepEqual(namesExceptFence(folder), ["logical", "raft", "vault.db"]);
  });

  it("does not count as unchanged if the journal has no checksums from step carry, or if the storage has no files", () => {
    assert.equal(sameManifestClaim(folder, {}).holds, false);
    const { manifest } = carried();
    rmSync(join(folder, "core"), { recursive: true });
    rmSync(join(folder, "logical"), { recursive: true });
    assert.equal(sameManifestClaim(folder, { entries: 0, manifest }).holds, false);
  });

  it("counts as changed after migration method reseed if a file was modified or deleted, or if the whole storage is gone (F38)", () => {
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
