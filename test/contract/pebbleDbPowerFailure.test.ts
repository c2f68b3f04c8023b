// As in powerFailure.test.ts, but with the scripts for PebbleDB, and with a stand-in for its store.
import assert from "node:assert/strict";
import { join } from "node:path";
import {
  BACKUP,
  CARRY,
  COPY_AT_START,
  DISCARD_WRITES,
  entry,
  GUARD,
  KEEP,
  KEEP_WRITES,
  type Entries,
  type Job,
} from "../support/jobScripts/fakeVolume.ts";
import { describeOnLoopDisk, LoopDisk } from "../support/jobScripts/loopDisk.ts";
import { PebbleDbVolume } from "../support/jobScripts/pebbleDbVolume.ts";
import { recordFailures, checkEachDisk } from "../support/jobScripts/powerFailures.ts";

const LAST_WRITES: Entries = { "logical/m1/new/_last": entry("last"), "logical/m1/_one": entry("changed") };
const RAFT_WRITES: Entries = { "logical/m1/_on-raft": entry("raft") };
const CLEANUP: Job = { script: "cleanup.sh" };

for (const folder of ["pebbledb", ""])
  describeOnLoopDisk(
    `with a power failure at any point of a script for PebbleDB in ${folder === "" ? "the volume's root" : "a subfolder"} (F18),`,
    function () {
      this.timeout(300_000);
      let volume: PebbleDbVolume;
      let disk: LoopDisk;
      let first: Entries;

      beforeEach(() => {
        volume = new PebbleDbVolume(folder);
        first = volume.storeEntries();
        disk = new LoopDisk(volume.data, 128);
      });
      afterEach(() => disk.unmount());

      function assertCarried(wanted: Entries, job = CARRY): void {
        volume.complete(job);
        assert.deepEqual([volume.raftEntries(), volume.storeEntries()], [wanted, wanted]);
        assert.ok(volume.has("raft/raft.db") && volume.has(volume.fence));
      }

      function assertRollback(job: Job, wanted: Entries): void {
        volume.complete(job);
        assert.deepEqual(volume.storeEntries(), wanted);
        assert.deepEqual([volume.has("vault.db"), volume.has(volume.fence)], [false, false]);
      }

      /** Without the fence, a server with the old values serves whatever is in the folder, even nothing. */
      function assertFencedUnless(wanted: Entries): void {
        if (volume.has(volume.fence)) return;
        assert.deepEqual([volume.storeEntries(), volume.raftEntries()], [wanted, {}]);
        assert.ok(volume.has(join(folder, volume.read(join(folder, "CURRENT")).trim())));
      }

      function carriedAndServed(): void {
        volume.complete(GUARD, CARRY);
        volume.serveFromRaft(RAFT_WRITES);
      }

      it("guard.sh has synced the log whose size it records, so the next copy neither refuses nor lacks a write", () => {
        const states = recordFailures(volume, disk, GUARD, () => volume.append(LAST_WRITES));
        checkEachDisk(volume, states, { "the carry": () => assertCarried(volume.storeEntries()) });
        checkEachDisk(volume, states.slice(-1), {
          "the carry": () => assertCarried({ ...first, ...LAST_WRITES }),
        });
      });

      it("carry.sh never leaves two stores on which a server can start, and each way on has every write", () => {
        volume.complete(GUARD);
        volume.append(LAST_WRITES);
        const all = { ...first, ...LAST_WRITES };
        checkEachDisk(volume, recordFailures(volume, disk, CARRY), {
          "a start with the old values": () => assertFencedUnless(all),
          "a start of the pod": () => assertCarried(all, COPY_AT_START),
          "a rollback": () => assertRollback(KEEP_WRITES, all),
        });
      });

      it("rollbackAside.sh lifts the fence only from a store that has every write", () => {
        carriedAndServed();
        const everyWrite = { ...first, ...RAFT_WRITES };
        const states = recordFailures(volume, disk, KEEP_WRITES);
        checkEachDisk(volume, states, {
          "a start with the old values": () => assertFencedUnless(everyWrite),
          "the next run": () => assertRollback(KEEP_WRITES, everyWrite),
          "a rollback in the other mode": () => {
            const wanted = volume.has(`${KEEP}/returning`) || !volume.has("vault.db") ? everyWrite : first;
            assertRollback(DISCARD_WRITES, wanted);
          },
        });
        checkEachDisk(volume, states.slice(-1), {
          "the next migration": () => (volume.complete(GUARD), assertCarried(everyWrite)),
        });
      });

      it("fileCopy.sh keeps the earlier backup until the new one is complete", () => {
        volume.complete(BACKUP);
        volume.append(LAST_WRITES);
        checkEachDisk(volume, recordFailures(volume, disk, BACKUP), {
          "the next backup": () => {
            const whole = ["backup", "backup.partial"].filter((copy) =>
              volume.has(`${KEEP}/${copy}.manifest`),
            );
            assert.ok(whole.length > 0, "no complete copy is left");
            volume.complete(BACKUP);
            assert.deepEqual(volume.storeEntries(`${KEEP}/backup`), { ...first, ...LAST_WRITES });
          },
        });
      });

      it("cleanup.sh keeps the Raft store and the fence, and its next run removes the rest of the old store", () => {
        volume.complete(BACKUP);
        carriedAndServed();
        checkEachDisk(volume, recordFailures(volume, disk, CLEANUP), {
          "the next run": () => {
            assert.ok(volume.has(volume.fence));
            assert.equal(volume.complete(CLEANUP)["kept"], 0);
            assert.deepEqual([volume.storeEntries(), volume.has(`${KEEP}/backup`)], [{}, false]);
            assert.deepEqual(
              [volume.raftEntries(), volume.has(volume.fence)],
              [{ ...first, ...RAFT_WRITES }, true],
            );
          },
        });
      });
    },
  );
