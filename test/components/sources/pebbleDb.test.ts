// The scripts for PebbleDB, on a stand-in for its store. test/contract/pebbleDb.test.ts runs them with a real one.
import assert from "node:assert/strict";
import {
  BACKUP,
  CARRY,
  DISCARD_WRITES,
  entry,
  GUARD,
  KEEP,
  KEEP_WRITES,
  type Job,
} from "../../support/jobScripts/fakeVolume.ts";
import { needs } from "../../support/needs.ts";
import { PebbleDbVolume } from "../../support/jobScripts/pebbleDbVolume.ts";

const CLEANUP: Job = { script: "cleanup.sh" };
const UUID = "0a1b2c3d-0000-4000-8000-0123456789ab";
const CHILD = `namespaces/${UUID}/core`;

for (const folder of ["pebbledb", ""])
  needs("Linux").describe(
    `the scripts for a PebbleDB store in ${folder === "" ? "the volume's root" : "a subfolder"}`,
    () => {
      let volume: PebbleDbVolume;
      const inStore = (name: string) => (folder === "" ? name : `${folder}/${name}`);
      const tablesIn = (file: string) => volume.read(file).match(/^\S*core\/(?:_mounts|mounts\/\w+)/gm);

      beforeEach(() => {
        volume = new PebbleDbVolume(folder);
      });

      it("never forget that the log was cut short, and give up its writes only in the rollback that discards writes", () => {
        volume.append({ "logical/m1/_last": entry("last") });
        volume.complete(GUARD);
        volume.put(inStore("000006.log"), "");
        for (const job of [CARRY, GUARD, CARRY, KEEP_WRITES])
          assert.equal(volume.job(job).result["problem"], "log-cut-short", job.script);
        volume.complete(DISCARD_WRITES, GUARD, CARRY);
      });

      it("neither take a user's later file with a name like a log for a write, nor delete it", () => {
        volume.complete(GUARD, CARRY);
        volume.serveFromRaft({});
        volume.put(inStore("20261010.log"), "the user's");
        assert.equal(volume.complete(CLEANUP)["kept"], 0);
        assert.deepEqual(
          [volume.has(inStore("CURRENT")), volume.has(inStore("20261010.log"))],
          [false, true],
        );
      });

      it("keep a store that a server has opened since the copy, and refuse a rollback if Raft has writes too", () => {
        volume.complete(GUARD, CARRY);
        volume.serveFromRaft({});
        volume.put(inStore("MANIFEST-000007"), "later");
        assert.equal(volume.job(KEEP_WRITES).result["problem"], "both-have-been-live");
        assert.equal(volume.complete(CLEANUP)["removed"], 0);
      });

      it("call only that file storage outdated from which the store descends", () => {
        volume.append({ [`logical/${UUID}/_one`]: entry("one") });
        volume.write({ "file/core/_keyring": "k", [`file/logical/${UUID}/_one`]: "1" });
        volume.write({ "other/core/_keyring": "k", [`other/logical/${UUID.replace("0a", "ff")}/_one`]: "1" });
        volume.complete(GUARD, CARRY);
        assert.deepEqual(volume.complete(CLEANUP)["outdatedIn"], ["file"]);
        assert.ok(volume.has("file/core/_keyring"));
      });

      describe("that was converted from file storage, and would not survive a restart (openbao/openbao#3921),", () => {
        const CURED = ["core/mounts/_misplaced", `${CHILD}/mounts/_tuned`];

        beforeEach(() => {
          const paths = [`${CHILD}/_mounts`, "core/mounts/_tuned", ...CURED];
          volume.append(Object.fromEntries(paths.map((path) => [path, entry(path)])));
        });

        it("make a backup without the tables that keep a server sealed", () => {
          volume.complete(BACKUP);
          assert.deepEqual(tablesIn(`${KEEP}/backup/000002.log`), CURED);
          assert.deepEqual(volume.storeEntries(`${KEEP}/backup`), volume.storeEntries());
        });

        it("never copy those tables to Raft", () => {
          volume.complete(GUARD);
          assert.equal(volume.job(CARRY).result["problem"], "tables-changed");
        });

        for (const [mode, rollback] of Object.entries({ keeps: KEEP_WRITES, discards: DISCARD_WRITES }))
          it(`rebuild the store in a rollback that ${mode} writes, also after a failed copy`, () => {
            const entries = volume.storeEntries();
            // A trial that was killed leaves this marker empty.
            volume.put(`${KEEP}/tables.replaced`, "");
            volume.complete(GUARD);
            const { rebuilt, kept } = volume.complete(rollback);
            assert.deepEqual([rebuilt, kept, tablesIn(inStore("000002.log"))], [true, undefined, CURED]);
            assert.deepEqual([volume.storeEntries(), volume.has(volume.fence)], [entries, false]);
          });
      });
    },
  );
