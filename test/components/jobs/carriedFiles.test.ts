import assert from "node:assert/strict";
import { mkdirSync, readdirSync, renameSync } from "node:fs";
import { join } from "node:path";
import {
  ASIDE,
  CARRY,
  DISCARD_WRITES,
  entry,
  FAILING_BAO,
  FakeVolume,
  FENCE_FILE,
  GUARD,
  KEEP,
  KEEP_WRITES,
  STORING_BAO,
  BACKUP,
  type Entries,
} from "../../support/jobScripts/fakeVolume.ts";
import { needs } from "../../support/needs.ts";

const ONE = "logical/m1/_one";

/** What a power failure can do to entries that were never synced. */
const DAMAGE: Readonly<Record<string, (volume: FakeVolume) => void>> = {
  empty: (volume) => volume.put(ONE, ""),
  "cut short": (volume) => volume.put(ONE, '{"Val'),
  "filled with zero bytes": (volume) => volume.put(ONE, "\0".repeat(16)),
  "not base64": (volume) => volume.put(ONE, '{"Value":"b2!l"}'),
};

/**
 * The writes of a server that started before the fence was set. A power failure can have the same effects.
 */
const WRITES: Readonly<Record<string, (volume: FakeVolume) => void>> = {
  changed: (volume) => volume.put(ONE, entry("newer")),
  deleted: (volume) => volume.removeEntry(ONE),
  added: (volume) => volume.put("sys/token/id/_new", entry("token")),
};

needs("Linux").describe("a file storage that differs from the manifest of its copy to Raft (F18)", () => {
  let volume: FakeVolume;
  let carried: Entries;
  beforeEach(() => {
    volume = new FakeVolume();
    carried = volume.fileEntries();
    volume.complete(GUARD, CARRY);
  });

  const supersededStores = (): Entries[] =>
    readdirSync(join(volume.data, KEEP, "superseded")).map((name) =>
      volume.raftEntries(`${KEEP}/superseded/${name}`),
    );

  for (const [kind, write] of Object.entries(WRITES))
    describe(`by an entry that a server may have ${kind} in spite of the fence file`, () => {
      let written: Entries;
      beforeEach(() => {
        write(volume);
        written = volume.fileEntries();
      });

      it("is copied to Raft again, and the earlier Raft store is kept", () => {
        assert.equal(volume.complete(CARRY)["superseded"], true);
        assert.deepEqual([volume.raftEntries(), volume.fileEntries()], [written, written]);
        assert.deepEqual(supersededStores(), [carried]);
      });

      for (const [mode, rollback] of Object.entries({ DISCARD_WRITES, KEEP_WRITES }))
        it(`keeps that difference in the rollback that ${mode === "KEEP_WRITES" ? "keeps" : "discards"} the writes, which repairs only another, damaged entry`, () => {
          volume.put("sys/policy/_default", "\0\0");
          volume.complete(rollback);
          assert.deepEqual([volume.fileEntries(), volume.raftEntries(ASIDE)], [written, carried]);
        });

      it("is left unchanged, and the copy and both rollbacks fail, if a server has also run on Raft", () => {
        volume.serveFromRaft({});
        const codes = [CARRY, DISCARD_WRITES, KEEP_WRITES].map((job) => volume.job(job).code);
        assert.deepEqual(
          [codes, volume.fileEntries(), volume.raftEntries()],
          [[25, 27, 27], written, carried],
        );
      });
    });

  it("is copied again, and the verified Raft store of a run that crashed before it wrote the fence file is kept", () => {
    volume.write({ [`${KEEP}/promoting`]: "", [`${KEEP}/incoming/vault.db`]: volume.read("vault.db") });
    for (const path of ["vault.db", FENCE_FILE, ONE]) volume.removeEntry(path);
    volume.complete(CARRY);
    assert.deepEqual([supersededStores(), volume.has(ONE)], [[carried], false]);
  });

  describe("while the fence file is in place", () => {
    for (const [kind, damage] of Object.entries(DAMAGE))
      it(`is repaired from the verified Raft store, which stays unchanged, if an entry is ${kind}`, () => {
        damage(volume);
        const { code, result, output } = volume.job(CARRY);
        assert.deepEqual([code, result["entries"], result["restoredEntries"]], [0, 5, 1], output);
        assert.deepEqual([volume.raftEntries(), volume.fileEntries()], [carried, carried]);
        assert.doesNotMatch(output, /logical/);
        for (const rollback of [DISCARD_WRITES, KEEP_WRITES]) {
          volume.complete(CARRY);
          damage(volume);
          assert.equal(volume.complete(rollback)["restoredEntries"], 1);
          assert.deepEqual(volume.fileEntries(), carried);
        }
      });

    it("keeps the damaged file in a separate folder when it is repaired", () => {
      const differing = { [ONE]: '{"Value":"b3' };
      volume.write(differing);
      volume.complete(CARRY);
      assert.deepEqual(volume.fileEntries(`${KEEP}/damaged`), differing);
    });

    it("does not stop the migration if it cannot be repaired, but stops both kinds of rollback", () => {
      volume.put(ONE, "");
      const forward = volume.job(CARRY, FAILING_BAO);
      assert.deepEqual([forward.code, forward.result["damagedEntries"]], [0, 1], forward.output);
      for (const rollback of [DISCARD_WRITES, KEEP_WRITES])
        assert.equal(volume.job(rollback, FAILING_BAO).code, 37);
      assert.deepEqual([volume.raftEntries(), volume.has(FENCE_FILE)], [carried, true]);
    });

    it("is not mistaken for writes to both stores if an entry is empty and a server has run on Raft", () => {
      volume.serveFromRaft({});
      volume.put(ONE, "");
      assert.equal(volume.job(CARRY).code, 26);
    });

    it("is not repaired with a newer value from Raft, so only the rollback that keeps the writes succeeds", () => {
      volume.serveFromRaft({ [ONE]: entry("newer") });
      volume.put(ONE, "");
      assert.equal(volume.job(DISCARD_WRITES).code, 37);
      volume.putRollbackTables();
      volume.complete(KEEP_WRITES);
      assert.deepEqual(volume.fileEntries(), { ...carried, [ONE]: entry("newer") });
    });

    it("is repaired from the backup copy if Raft has a newer value for the damaged entry", () => {
      volume.complete(DISCARD_WRITES, BACKUP, CARRY);
      volume.serveFromRaft({ [ONE]: entry("newer") });
      volume.put(ONE, "");
      volume.complete(DISCARD_WRITES);
      assert.deepEqual(volume.fileEntries(), carried);
    });

    it("is left unchanged if the manifest itself is damaged", () => {
      volume.put(`${KEEP}/carried.manifest`, "");
      volume.complete(CARRY);
      assert.deepEqual([volume.raftEntries(), volume.fileEntries()], [carried, carried]);
    });

    it("keeps the old server's last write in a rollback if step set-aside wrote the fence file after that write", () => {
      volume.removeEntry(FENCE_FILE);
      volume.put(ONE, entry("newer"));
      volume.complete({ script: "setOldRaftAside.sh", env: { MIGRATION: "this" } }, DISCARD_WRITES);
      assert.equal(volume.read(ONE), entry("newer"));
    });
  });

  describe("without the fence file, which earlier releases did not write during the copy", () => {
    beforeEach(() => volume.removeEntry(FENCE_FILE));

    it("gets its empty entries back from Raft, and keeps the old server's new writes", () => {
      volume.write({ [ONE]: "", "logical/m1/_late": entry("late") });
      volume.complete(CARRY);
      assert.deepEqual(volume.raftEntries(), { ...carried, "logical/m1/_late": entry("late") });
    });

    it("is repaired by a rollback that was killed after it had moved vault.db", () => {
      volume.put(ONE, "");
      mkdirSync(join(volume.data, ASIDE), { recursive: true });
      renameSync(join(volume.data, "vault.db"), join(volume.data, ASIDE, "vault.db"));
      volume.complete(KEEP_WRITES);
      assert.deepEqual(volume.fileEntries(), carried);
    });

    for (const [why, code, content, bao] of [
      ["migrate fails", 30, entry("late"), FAILING_BAO],
      ["a new entry is empty", 21, "", STORING_BAO],
    ] as const)
      it(`keeps the verified Raft store if the next copy fails because ${why}`, () => {
        volume.put("logical/m1/_late", content);
        assert.equal(volume.job(CARRY, bao).code, code);
        assert.deepEqual([volume.raftEntries(), volume.has("raft/raft.db")], [carried, true]);
      });
  });
});

needs("Linux").describe(
  "a damaged entry with a backslash in its name, which GNU's sha256sum escapes (F18)",
  () => {
    const NAME = "logical/m1/_CORP\\nina\\c";

    for (const [toolset, tools] of [
      ["this machine's own shell and tools", {}],
      ["busybox's shell and tools (if installed)", undefined],
    ] as const)
      for (const isFenced of [true, false])
        it(`is repaired by the rollback that keeps the writes, run with ${toolset}, if the fence file is ${isFenced ? "in place" : "missing"}`, () => {
          const volume = new FakeVolume();
          volume.put(NAME, entry("user"));
          const carried = volume.fileEntries();
          assert.equal(volume.job(CARRY, STORING_BAO, tools).code, 0);
          if (!isFenced) volume.removeEntry(FENCE_FILE);
          volume.put(NAME, "");
          const { code, result, output } = volume.job(KEEP_WRITES, STORING_BAO, tools);
          assert.deepEqual([code, result["restoredEntries"]], [0, 1], output);
          assert.deepEqual(volume.fileEntries(), carried);
        });
  },
);

needs("Linux").describe(
  "entries that a power failure emptied before any copy to Raft had read them (F20)",
  () => {
    it("are counted by a rollback, which still lets the old server start again", () => {
      const volume = new FakeVolume();
      volume.put(ONE, "");
      assert.equal(volume.complete(GUARD, KEEP_WRITES)["emptyEntries"], 1);
      assert.equal(volume.has("vault.db"), false);
    });

    it("do not replace their last good version in the backup copy", () => {
      const volume = new FakeVolume();
      const before = volume.fileEntries();
      volume.complete(BACKUP);
      volume.put(ONE, "");
      assert.equal(volume.complete(BACKUP)["zeroByte"], 1);
      assert.deepEqual(volume.fileEntries(`${KEEP}/backup`), before);
    });
  },
);
