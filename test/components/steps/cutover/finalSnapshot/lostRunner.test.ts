import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { MIGRATION_METHODS } from "../../../../../components/config/migrationMethod.ts";
import { runPhases } from "../../../../../components/steps/runStep.ts";
import type { Step, AnyContext } from "../../../../../components/run/step.ts";
import { finalSnapshot } from "../../../../../components/steps/cutover/finalSnapshot.ts";
import { restore } from "../../../../../components/steps/cutover/restore.ts";
import { snapshot } from "../../../../../components/steps/backup/snapshot.ts";
import { EmptyStoreFixture, keySecretOf } from "../../../../support/fixtures/emptyStoreFixture.ts";
import { KEY_SECRET } from "../../../../support/fixtures/stepContext.ts";
import { refuses } from "../../../../support/refuses.ts";
import { packed, snapshotParts } from "../../../../support/fixtures/snapshotFile.ts";
import { resultOf } from "../../../../../components/run/state/readState.ts";

const COPY = /jobs\/openbao-raft-final-snapshot$/;
const SCALE = /statefulsets\/openbao\/scale$/;

describe("step restore, if the machine with the snapshot files is lost after the old store was moved aside (F28),", () => {
  let empty: EmptyStoreFixture;
  beforeEach(async () => (empty = await new EmptyStoreFixture("restore").ready()));

  const run = (step: Step = restore) =>
    runPhases(step, { ...empty.context, input: { ...empty.context.input, step: step.id } });

  /** Interrupts a run of step restore just before this request to the server. */
  async function diesAt(request: string): Promise<void> {
    empty.killAt("before", request);
    await assert.rejects(run(), /killed here/);
    empty.server.before.length = 0;
  }

  const newest = async () => String((await resultOf(empty.context, "final-snapshot"))?.observed["file"]);

  const written = (path: RegExp) => empty.kube.writes.filter((write) => path.test(write.path)).length;

  async function endsEqual(): Promise<void> {
    assert.equal((await run()).observed["clusterId"], "source");
    assert.equal(existsSync(await newest()), true);
    assert.equal(empty.claim?.["state"], "kept");
  }

  for (const [what, request] of [
    ["an empty store", undefined],
    ["a store with a temporary key", "POST /v1/sys/storage/raft/snapshot-force"],
  ] as const)
    it(`stops a server that runs on ${what}, takes the snapshot again from the old store, and restores it`, async () => {
      if (request !== undefined) await diesAt(request);
      empty.loseRunner();
      empty.copy.before.push(() => assert.equal(empty.server.up, false));
      await endsEqual();
      assert.ok(empty.copy.requests.includes("PUT /v1/sys/unseal"));
    });

  for (const [when, path] of [
    ["after it stopped the server", SCALE],
    ["while a test server ran on the old store", /\/jobs$/],
    ["before the journal recorded the new snapshot", /configmaps\/openbao-raft-migration-journal$/],
  ] as const)
    it(`takes the snapshot again and restores it in the next run if a run was interrupted ${when}`, async () => {
      empty.loseRunner();
      let stopped = false;
      let died = false;
      empty.kube.onWrite((write) => {
        stopped ||= SCALE.test(write.path);
        if (!stopped || died || !path.test(write.path)) return;
        died = true;
        throw new Error("killed here");
      });
      await assert.rejects(run(), /killed here/);
      assert.equal(empty.server.up, false);
      await endsEqual();
    });

  it("removes a leftover snapshot Job before it starts the server, because that Job may have the volume on another node", async () => {
    const at = "/apis/batch/v1/namespaces/openbao/jobs/openbao-raft-final-snapshot";
    empty.kube.put(at, {});
    empty.stopped();
    empty.server.up = false;
    empty.kube.onWrite(({ path }) => {
      if (SCALE.test(path)) assert.equal(empty.kube.peek(at), undefined);
    });
    await endsEqual();
  });

  it("finishes without stopping the server or taking a new snapshot if the snapshot was already restored", async () => {
    await diesAfterRestore();
    empty.loseRunner();
    empty.server.restart();
    assert.equal((await run()).observed["clusterId"], "source");
    assert.deepEqual([written(SCALE), written(COPY)], [0, 0]);
  });

  async function diesAfterRestore(): Promise<void> {
    const journal = Object.create(empty.context.journal) as typeof empty.context.journal;
    journal.append = (entry) =>
      entry.beat === "done" ? Promise.reject(new Error("killed here")) : empty.context.journal.append(entry);
    await assert.rejects(runPhases(restore, { ...empty.context, journal }), /killed here/);
  }

  it("refuses without stopping the server if the key Secret has another key than the one that was tested (F26)", async () => {
    empty.loseRunner();
    empty.kube.put(KEY_SECRET, keySecretOf("x", "y"));
    await refuses(run(), "F26");
    assert.equal(written(SCALE), 0);
  });

  it("needs no repeat of the steps snapshot and final-snapshot, which both report that they are already done", async () => {
    empty.loseRunner();
    for (const step of [snapshot, finalSnapshot]) assert.equal((await run(step)).result, "already-done");
  });
});

describe("step restore, if a run was interrupted and the journal names a newer snapshot file by now,", () => {
  let empty: EmptyStoreFixture;
  beforeEach(async () => {
    empty = await new EmptyStoreFixture("restore").ready();
    await first();
  });

  const first = () => empty.done("snapshot", { file: empty.file, sha256: empty.digest });
  const run = (other: Partial<AnyContext> = {}) => {
    const input = {
      ...empty.context.input,
      method: MIGRATION_METHODS["restore-file"],
    } as AnyContext["input"];
    return runPhases(restore, { ...empty.context, ...other, input });
  };
  const sent = () =>
    empty.server.requests.filter((one) => one === "POST /v1/sys/storage/raft/snapshot-force").length;

  /** Records that stage backup has read a newer snapshot file. */
  async function newer(): Promise<void> {
    const [file, bytes] = [join(empty.folder, "newer.snap"), packed(snapshotParts())];
    writeFileSync(file, bytes);
    const sha256 = createHash("sha256").update(bytes).digest("hex");
    empty.server.snapshots.set(sha256, { ...empty.server.snapshots.get(empty.digest)!, clusterId: "newer" });
    await empty.done("snapshot", { file, sha256 });
  }

  it("refuses, names both files and keeps the store if the server has already restored the older snapshot (F30)", async () => {
    const journal = Object.create(empty.context.journal) as typeof empty.context.journal;
    journal.append = (entry) =>
      entry.beat === "done" ? Promise.reject(new Error("killed here")) : empty.context.journal.append(entry);
    await assert.rejects(run({ journal }), /killed here/);
    await newer();
    await refuses(run(), "F85", /serves the snapshot ".*source\.snap" .* names ".*newer\.snap" /);
    assert.deepEqual([sent(), empty.wipes], [1, 0]);
    await first();
    assert.equal((await run()).observed["sha256"], empty.digest);
  });

  it("restores the newer snapshot if the older one never reached the server (F30)", async () => {
    empty.server.before.push((name) => {
      if (name.endsWith("/snapshot-force") && sent() <= 1) throw new Error("killed here");
    });
    await assert.rejects(run(), /killed here/);
    empty.server.before.length = 0;
    await newer();
    assert.equal((await run()).observed["clusterId"], "newer");
  });
});
