import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import {
  CARRY,
  COPY_AT_START,
  entry,
  FAILING_BAO,
  FakeVolume,
  FENCE_FILE,
  GUARD,
  STORING_BAO,
} from "../../support/jobScripts/fakeVolume.ts";
import { filesOf } from "../../support/jobScripts/killedJob.ts";
import { needs } from "../../support/needs.ts";

const WRITE = { "logical/m1/_new": entry("new") };

needs("Linux").describe("the init container that copies the data to Raft", () => {
  let volume: FakeVolume;
  beforeEach(() => {
    volume = new FakeVolume();
    volume.complete(GUARD);
  });

  it("copies the file storage, locks it with the fence file, and leaves nothing in the server's memory", () => {
    assert.equal(volume.complete(COPY_AT_START)["entries"], 5);
    assert.deepEqual([volume.raftEntries(), volume.has(FENCE_FILE)], [volume.fileEntries(), true]);
    assert.deepEqual(readdirSync(join(volume.dir, "work")), []);
  });

  it("changes nothing after a reboot once clients have written on Raft, and reports the first result", () => {
    const first = volume.complete(COPY_AT_START);
    volume.serveFromRaft(WRITE);
    const before = filesOf(volume.data);
    const { code, result } = volume.job(COPY_AT_START, FAILING_BAO);
    const { finishedAt, ...facts } = result;
    assert.deepEqual([code, facts, filesOf(volume.data)], [0, first, before]);
    assert.ok(Math.abs(Date.now() - Date.parse(String(finishedAt))) < 120_000);
    assert.deepEqual(volume.job(CARRY).result["carried"], first);
  });

  it("keeps the server from starting after a failure, and says that the data is intact and how to go back", () => {
    const before = filesOf(volume.data);
    const { code, output } = volume.job(COPY_AT_START, FAILING_BAO);
    assert.deepEqual([code, filesOf(volume.data)], [30, before]);
    assert.match(output, /could not be copied to Raft[^]*Your data is intact[^]*rollback prod/);
  });

  it("does not call a damaged file storage intact", () => {
    volume.write({ "logical/m1/_one": "" });
    const { code, output } = volume.job(COPY_AT_START);
    assert.equal(code, 21);
    assert.match(output, /could not be copied to Raft: .*empty[^]*has deleted none of your data/);
  });

  it("uses a work folder on the disk after a first attempt that ran out of memory", () => {
    const bao = `grep -qF '"${volume.disk}/work/raft"' "\${3#*=}" || kill -9 $$\n${STORING_BAO}`;
    assert.match(volume.job(COPY_AT_START, bao).output, /could not be copied to Raft: .* \(killed\)\./);
    assert.deepEqual(readdirSync(volume.disk), ["unfinished"]);
    assert.equal(volume.job(COPY_AT_START, bao).code, 0);
    assert.deepEqual([volume.raftEntries(), readdirSync(volume.disk)], [volume.fileEntries(), []]);
  });

  it("copies again if the old server has run again, unless a server has used Raft, too", () => {
    const serveFromFiles = (value: string): void => {
      volume.removeEntry(FENCE_FILE);
      volume.write({ "logical/m1/_one": entry(value) });
    };
    volume.complete(COPY_AT_START);
    serveFromFiles("second");
    volume.complete(COPY_AT_START);
    assert.equal(volume.raftEntries()["logical/m1/_one"], entry("second"));
    volume.serveFromRaft(WRITE);
    serveFromFiles("third");
    assert.equal(volume.job(COPY_AT_START).result["problem"], "both-have-been-live");
  });

  it("neither copies the outdated file storage nor lets an empty server start if vault.db was removed", () => {
    volume.complete(COPY_AT_START);
    volume.removeEntry("vault.db");
    assert.deepEqual([volume.job(COPY_AT_START).code, volume.has("vault.db")], [38, false]);
    assert.equal(volume.job(CARRY).code, 38);
  });
});
