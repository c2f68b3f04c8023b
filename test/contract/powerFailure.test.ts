// Each script that changes a data volume runs on a disk image. After each of its renames, removals and syncs,
// the test saves the disk as a power failure would leave it. The next run and each rollback mode then run on
// each of these disks.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import {
  ASIDE,
  BACKUP,
  CARRY,
  COPY_AT_START,
  DISCARD_WRITES,
  entry,
  FAILING_BAO,
  FakeVolume,
  FENCE_FILE,
  GUARD,
  KEEP,
  KEEP_WRITES,
  STORING_BAO,
  type Entries,
  type Job,
} from "../support/jobScripts/fakeVolume.ts";
import { putState } from "../support/jobScripts/killedJob.ts";
import { describeOnLoopDisk, LoopDisk } from "../support/jobScripts/loopDisk.ts";
import { tempFolder } from "../support/tempFolder.ts";
import { recordFailures, type Checks, checkEachDisk } from "../support/jobScripts/powerFailures.ts";

/** What the old server acknowledged just before its stop: a new entry in a new folder, and an overwritten one. */
const LAST_WRITES: Entries = { "logical/m1/new/_last": entry("last"), "logical/m1/_one": entry("changed") };
const RAFT_WRITES: Entries = { "logical/m1/_on-raft": entry("raft") };
const NAMESPACE_TABLE = "namespaces/0a1b2c3d-0000-4000-8000-0123456789ab/core/mounts/_m2";
const EXIT_TABLES_CHANGED = { carry: 27, carryBack: 26 };

/**
 * The trials start no server here. This replacement for serve.sh splits or joins the mount tables instead.
 */
const withTables = (table: string): Entries => ({
  "serve.sh": `report_server_log() { :; }; serve() { [ "$1" != 1 ] || echo '${table}:${entry("table")}' >> $WORK/raft/vault.db; }`,
});
const TRIAL: Job = { script: "trial.sh", files: withTables(NAMESPACE_TABLE) };
const TRIAL_BACK: Job = {
  script: "trialBack.sh",
  env: { COPY_OF: "store" },
  files: withTables("core/_mounts"),
};
const CARRY_WITH_TABLES: Job = { script: "carry.sh", env: { TABLES: "repaired" } };
const SET_ASIDE: Job = { script: "setOldRaftAside.sh", env: { MIGRATION: "this" } };

describeOnLoopDisk("with a power failure at any point of a Job's script (F18),", function () {
  this.timeout(300_000);
  let volume: FakeVolume;
  let disk: LoopDisk;
  /** The entries without LAST_WRITES, and with them. */
  let first: Entries;
  let all: Entries;

  beforeEach(() => {
    volume = new FakeVolume();
    first = volume.fileEntries();
    all = { ...first, ...LAST_WRITES };
    disk = new LoopDisk(volume.data);
  });
  afterEach(() => disk.unmount());

  const failuresDuring = (job: Job, unsynced: Entries = {}) =>
    recordFailures(volume, disk, job, () => volume.write(unsynced));
  const onEach = (states: readonly string[], checks: Checks) => checkEachDisk(volume, states, checks);

  function assertRollback(job: Job, wanted: Entries): void {
    volume.complete(job);
    assert.deepEqual(volume.fileEntries(), wanted);
    assert.deepEqual([volume.has("vault.db"), volume.has(FENCE_FILE)], [false, false]);
  }

  /** The rollback to one node runs no script on this volume: it relies on the Raft store, which other checks read. */
  const rollbacks = (onFiles: Entries, withEveryWrite = onFiles) => ({
    "a rollback that discards the writes": () => assertRollback(DISCARD_WRITES, onFiles),
    "a rollback that keeps the writes": () => assertRollback(KEEP_WRITES, withEveryWrite),
  });

  function assertCarried(wanted: Entries, job = CARRY): void {
    volume.complete(job);
    assert.deepEqual([volume.raftEntries(), volume.fileEntries()], [wanted, wanted]);
    assert.ok(volume.has("raft/raft.db") && volume.read(FENCE_FILE) !== "");
  }

  function assertOneIs(copies: readonly Entries[], ...wanted: readonly Entries[]): void {
    const isThere = copies.some((copy) => wanted.some((one) => isDeepStrictEqual(copy, one)));
    assert.ok(isThere, `no complete copy is left: ${JSON.stringify(copies)}`);
  }

  const raftStores = (): Entries[] => ["", `${KEEP}/incoming`, ASIDE].map((one) => volume.raftEntries(one));

  /** Splits the list of disks at the first disk that has the marker. */
  function splitAt(states: readonly string[], marker: string): [before: string[], after: string[]] {
    const at = states.findIndex((state) => (putState(volume, state), volume.has(`${KEEP}/${marker}`)));
    assert.ok(at >= 0, `no disk has the marker ${marker}`);
    return [states.slice(0, at), states.slice(at)];
  }

  const afterTheCarry = () => ({
    "the next carry": () => assertCarried(all),
    "a start of the pod, writes on Raft, and another reboot": () => {
      assertCarried(all, COPY_AT_START);
      volume.serveFromRaft(RAFT_WRITES);
      volume.complete(COPY_AT_START);
      assert.deepEqual(volume.raftEntries(), { ...all, ...RAFT_WRITES });
    },
    "a carry that fails": () => {
      volume.job(CARRY, FAILING_BAO);
      assertOneIs([volume.fileEntries(), ...raftStores()], all);
    },
    ...rollbacks(all),
    "a start on Raft, and a rollback that keeps the writes": () => {
      if (Object.keys(volume.raftEntries()).length === 0) return;
      volume.serveFromRaft(RAFT_WRITES);
      volume.putRollbackTables();
      assertRollback(KEEP_WRITES, { ...all, ...RAFT_WRITES });
    },
  });

  function carriedAndServed(): void {
    volume.complete(GUARD, CARRY);
    volume.serveFromRaft(RAFT_WRITES);
  }

  it("carry.sh has synced the old server's last writes before it puts a Raft store on the disk, and detects their loss before that", () => {
    volume.complete(BACKUP, GUARD);
    const [before, after] = splitAt(failuresDuring(CARRY, LAST_WRITES), "incoming/vault.db");
    onEach(after, { nothing: () => assert.deepEqual(volume.fileEntries(), all), ...afterTheCarry() });
    // Until the sync, the writes are only in the page cache. Their loss must not go unnoticed.
    onEach(before, {
      "the next carry": () =>
        isDeepStrictEqual(volume.fileEntries(), all)
          ? assertCarried(all)
          : assert.equal(volume.job(CARRY).result["problem"], "damaged-entries"),
    });
  });

  it("guard.sh has synced the storage entries before the server is stopped, so the next copy has them all", () => {
    volume.complete(BACKUP);
    disk.sync();
    volume.write(LAST_WRITES);
    assert.equal(volume.job(GUARD, STORING_BAO, {}).code, 0);
    onEach(disk.cutPower(), { "the next carry": () => assertCarried(all) });
  });

  it("the current scripts lose nothing on the disks left by carry.sh of release 9d4c711, which did not sync the entries", () => {
    const released = tempFolder("released");
    const input = execFileSync("git", ["archive", "9d4c711", "components/jobs"], { cwd: PROJECT_ROOT });
    execFileSync("tar", ["-x", "-C", released], { input });
    const scripts = [join(released, "components/jobs")];
    volume.complete({ ...BACKUP, scripts }, { ...GUARD, scripts });
    const [, verified] = splitAt(failuresDuring({ ...CARRY, scripts }, LAST_WRITES), "promoting");
    onEach(verified, afterTheCarry());
  });

  it("carry.sh keeps an outdated Raft store until the new one is verified", () => {
    volume.complete(GUARD, CARRY);
    volume.removeEntry(FENCE_FILE);
    volume.write(LAST_WRITES);
    onEach(failuresDuring(CARRY), {
      nothing: () => assertOneIs(raftStores(), first, all),
      "a start on Raft": () => assert.ok(volume.has("vault.db"), "a server would create an empty store"),
      "the next carry": () => assertCarried(all),
      "a start of the pod": () => assertCarried(all, COPY_AT_START),
      ...rollbacks(all),
    });
  });

  it("carry.sh's repair of damaged file storage entries is completed by the next copy or by a rollback", () => {
    volume.complete(GUARD, CARRY);
    volume.write({ "logical/m1/_one": "\0\0\0\0", "sys/policy/_default": "" });
    onEach(failuresDuring(CARRY), { "the next carry": () => assertCarried(first), ...rollbacks(first) });
  });

  it("fileCopy.sh keeps the earlier backup until the new one is complete", () => {
    volume.complete(BACKUP);
    volume.write(LAST_WRITES);
    const copies = (): Entries[] =>
      ["backup", "backup.partial"].map((one) => volume.fileEntries(`${KEEP}/${one}`));
    onEach(failuresDuring(BACKUP), {
      "the next backup": () => {
        assertOneIs(copies(), first, all);
        if (volume.has(`${KEEP}/backup.manifest`))
          assert.match(volume.read(`${KEEP}/backup.manifest`), /_keyring/);
        volume.complete(BACKUP);
        assert.deepEqual(copies(), [all, {}]);
      },
      "the carry": () => assertCarried(all),
      ...rollbacks(all),
    });
  });

  it("trial.sh leaves mount tables that are either complete, or refused by carry.sh until the trial is repeated", () => {
    volume.put("namespaces/0a1b2c3d-0000-4000-8000-0123456789ab/core/_mounts", entry("joined"));
    onEach(failuresDuring(TRIAL), {
      "the carry": () => {
        if (volume.job(CARRY_WITH_TABLES).code === EXIT_TABLES_CHANGED.carry) volume.complete(TRIAL);
        assertCarried(first, CARRY_WITH_TABLES);
        assert.ok(volume.read("vault.db").includes(`${NAMESPACE_TABLE}:${entry("table")}`));
      },
      ...rollbacks(first),
    });
  });

  for (const [guard, file] of [
    ["raft", "vault.db"],
    ["file", FENCE_FILE],
  ] as const)
    it(`guard.sh never leaves an empty ${file}, which a server would ignore`, () => {
      const states = failuresDuring({ ...GUARD, env: { GUARD: guard } });
      onEach(states, {
        "the carry": () => {
          assert.ok(!volume.has(file) || volume.read(file) !== "");
          assertCarried(first);
        },
        ...rollbacks(first),
      });
      onEach(states.slice(-1), { nothing: () => assert.ok(volume.has(file)) });
    });

  it("nodeId.sh leaves the former id or the new one, and the new one once it has ended", () => {
    volume.write({ "vault.db": "a store", "node-id": "former" });
    const states = failuresDuring({ script: "nodeId.sh", files: { id: "first" } });
    onEach(states, { "a start": () => assert.match(volume.read("node-id"), /^(former|first)$/) });
    onEach(states.slice(-1), { "a start": () => assert.equal(volume.read("node-id"), "first") });
  });

  it("trialBack.sh leaves mount tables that are either complete, or refused by the rollback until the trial is repeated", () => {
    carriedAndServed();
    onEach(failuresDuring(TRIAL_BACK), {
      "a rollback that discards the writes": () => assertRollback(DISCARD_WRITES, first),
      "a rollback that keeps the writes": () => {
        if (volume.job(KEEP_WRITES).code === EXIT_TABLES_CHANGED.carryBack) volume.complete(TRIAL_BACK);
        assertRollback(KEEP_WRITES, { ...first, ...RAFT_WRITES });
        assert.equal(volume.read("core/_mounts"), entry("table"));
      },
    });
  });

  it("rollbackAside.sh loses no write when it keeps the writes, and either rollback mode completes a swap of stores that has begun", () => {
    carriedAndServed();
    volume.putRollbackTables();
    const everyWrite = { ...first, ...RAFT_WRITES };
    const [before, after] = splitAt(failuresDuring(KEEP_WRITES), "returning");
    const nothing = (): void => {
      assertOneIs(raftStores(), everyWrite);
      const mayStart = volume.has("core/_keyring") && !volume.has(FENCE_FILE);
      if (mayStart) assert.deepEqual(volume.fileEntries(), everyWrite);
    };
    onEach(before, { nothing, ...rollbacks(first, everyWrite) });
    onEach(after, { nothing, ...rollbacks(everyWrite) });
    onEach(after.slice(-1), { "the next migration": () => assertCarried(everyWrite) });
  });

  it("rollbackAside.sh still sets the whole Raft store aside when it discards the writes", () => {
    carriedAndServed();
    const states = failuresDuring(DISCARD_WRITES);
    onEach(states, {
      "the next run": () => {
        assertRollback(DISCARD_WRITES, first);
        assert.deepEqual(volume.raftEntries(ASIDE), { ...first, ...RAFT_WRITES });
      },
    });
    onEach(states.slice(-1), { "the next migration": () => assertCarried(first) });
  });

  it("rollbackAside.sh still sets a follower's whole Raft store aside", () => {
    volume.serveFromRaft(RAFT_WRITES);
    volume.put("raft/raft.db", "log");
    const follower: Job = { ...DISCARD_WRITES, files: { role: "follower" } };
    onEach(failuresDuring(follower), {
      "the next run": () => {
        volume.complete(follower);
        assert.deepEqual([volume.raftEntries(ASIDE), volume.has("raft")], [RAFT_WRITES, false]);
      },
    });
  });

  it("setOldRaftAside.sh loses neither the old Raft store nor the file storage", () => {
    volume.serveFromRaft(RAFT_WRITES);
    volume.put("raft/raft.db", "log");
    onEach(failuresDuring(SET_ASIDE), {
      "the next run": () => {
        volume.complete(SET_ASIDE);
        assert.deepEqual(
          [volume.raftEntries(`${KEEP}/old-raft`), volume.has("vault.db")],
          [RAFT_WRITES, false],
        );
        assert.equal(volume.read(`${KEEP}/fresh`), "this 2\n");
      },
      "a rollback": () => assertRollback(DISCARD_WRITES, first),
    });
  });

  it("wipeFresh.sh still sets aside a Raft store of unknown origin, instead of deleting it", () => {
    volume.complete(SET_ASIDE);
    volume.serveFromRaft(RAFT_WRITES);
    volume.put("raft/raft.db", "log");
    const wipe: Job = { script: "wipeFresh.sh", env: { MIGRATION: "this", ASIDE: "t1" } };
    onEach(failuresDuring(wipe), {
      "the next run": () => {
        volume.complete(wipe);
        assert.deepEqual(
          [volume.raftEntries(`${KEEP}/unknown-stores/t1`), volume.has("raft")],
          [RAFT_WRITES, false],
        );
      },
      "a rollback": () => assertRollback(DISCARD_WRITES, first),
    });
  });

  it("cleanup.sh keeps the Raft store and the fence file, and its next run removes the rest of the file storage", () => {
    volume.complete(BACKUP);
    carriedAndServed();
    const cleanup: Job = { script: "cleanup.sh" };
    onEach(failuresDuring(cleanup), {
      "the next run": () => {
        assert.equal(volume.complete(cleanup)["kept"], 0);
        assert.deepEqual([volume.fileEntries(), volume.has(`${KEEP}/backup`)], [{}, false]);
        assert.deepEqual(
          [volume.raftEntries(), volume.has(FENCE_FILE)],
          [{ ...first, ...RAFT_WRITES }, true],
        );
      },
    });
  });
});
