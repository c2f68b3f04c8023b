import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { MIGRATION_METHODS } from "../../../../../components/config/migrationMethod";
import { runPhases } from "../../../../../components/steps/runStep";
import type { Step, AnyContext } from "../../../../../components/run/step";
import { finalSnapshot } from "../../../../../components/steps/cutover/finalSnapshot";
import { restore } from "../../../../../components/steps/cutover/restore";
import { snapshot } from "../../../../../components/steps/backup/snapshot";
import { EmptyStoreFixture, keySecretOf } from "../../../../support/fixtures/emptyStoreFixture";
import { KEY_SECRET } from "../../../../support/fixtures/stepContext";
import { refuses } from "../../../../support/refuses";
import { packed, snapshotParts } from "../../../../support/fixtures/snapshotFile";

const COPY = /jobs\/openbao-raft-final-snapshot$/;
const SCALE = /statefulsets\/openbao\/scale$/;

describe("a runner that dies with its disk once the source's store is set aside (F28)", () => {
  let empty: EmptyStoreFixture;
  beforeEach(async () => (empty = await new EmptyStoreFixture("restore").ready()));

  const run = (step: Step = restore) =>
    runPhases(step, { ...empty.context, input: { ...empty.context.input, step: step.id } });

  /** The run dies at that request to the server, and never runs again on its machine. */
  async function diesAt(request: string): Promise<void> {
    empty.killAt("before", request);
    await assert.rejects(run(), /killed here/);
    empty.server.before.length = 0;
  }

  const newest = async () => String((await empty.context.journal.done("final-snapshot"))?.observed["file"]);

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
    it(`takes its snapshot again while the server rests, which runs on ${what}`, async () => {
      if (request !== undefined) await diesAt(request);
      empty.loseRunner();
      empty.copy.before.push(() => assert.equal(empty.server.up, false));
      await endsEqual();
      assert.ok(empty.copy.requests.includes("PUT /v1/sys/unseal"));
    });

  for (const [when, path] of [
    ["after the stop", SCALE],
    ["while the copy is served", /\/jobs$/],
    ["before the journal names the new one", /configmaps\/openbao-raft-migration-journal$/],
  ] as const)
    it(`died ${when}: the next run takes it again, and starts the server`, async () => {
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

  it("leaves a copy at work, which ends before the server starts: it may hold the volume on another node", async () => {
    const at = "/apis/batch/v1/namespaces/openbao/jobs/openbao-raft-final-snapshot";
    empty.kube.put(at, {});
    empty.stopped();
    empty.server.up = false;
    empty.kube.onWrite(({ path }) => {
      if (SCALE.test(path)) assert.equal(empty.kube.peek(at), undefined);
    });
    await endsEqual();
  });

  it("has restored it, and clients write: the stored key is enough, and nothing is stopped", async () => {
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

  it("is no reason to stop a server for another key than the one that was proved (F26)", async () => {
    empty.loseRunner();
    empty.kube.put(KEY_SECRET, keySecretOf("x", "y"));
    await refuses(run(), "F26");
    assert.equal(written(SCALE), 0);
  });

  it("takes Pulumi's state along, too: the steps before it have nothing to do", async () => {
    empty.loseRunner();
    for (const step of [snapshot, finalSnapshot]) assert.equal((await run(step)).result, "already-done");
  });
});

describe("a snapshot at hand that a run has sent, and died before it could say so", () => {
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

  /** Stage backup has read another one since. */
  async function newer(): Promise<void> {
    const [file, bytes] = [join(empty.folder, "newer.snap"), packed(snapshotParts())];
    writeFileSync(file, bytes);
    const sha256 = createHash("sha256").update(bytes).digest("hex");
    empty.server.snapshots.set(sha256, { ...empty.server.snapshots.get(empty.digest)!, clusterId: "newer" });
    await empty.done("snapshot", { file, sha256 });
  }

  it("is not taken for a newer one that is named by now: what is served is named, and kept (F30)", async () => {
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

  it("gives way to the newer one where the server has never heard of it (F30)", async () => {
    empty.server.before.push((name) => {
      if (name.endsWith("/snapshot-force") && sent() <= 1) throw new Error("killed here");
    });
    await assert.rejects(run(), /killed here/);
    empty.server.before.length = 0;
    await newer();
    assert.equal((await run()).observed["clusterId"], "newer");
  });
});
