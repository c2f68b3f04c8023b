import assert from "node:assert/strict";
import { existsSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { V1Job } from "@kubernetes/client-node";
import { MIGRATION_METHODS } from "../../../../../components/config/migrationMethod.ts";
import type { OpenBaoStream } from "../../../../../components/openbao/openBaoClient.ts";
import { provenKey } from "../../../../../components/server/unseal/provenKey.ts";
import { runPhases } from "../../../../../components/steps/runStep.ts";
import type { Step, AnyContext } from "../../../../../components/run/step.ts";
import { finalSnapshot } from "../../../../../components/steps/cutover/finalSnapshot.ts";
import { setAside } from "../../../../../components/steps/cutover/setAside.ts";
import { JOBS, RAFT_VALUES, StepFixture } from "../../../../support/fixtures/stepContext.ts";
import { jobsEnd } from "../../../../support/fakes/jobsEnd.ts";
import { RaftModel } from "../../../../support/fakes/raftModel.ts";
import { packed, SNAPSHOT_KEY, snapshotParts } from "../../../../support/fixtures/snapshotFile.ts";
import { tempFolder } from "../../../../support/tempFolder.ts";
import { prints } from "../../../../support/printed.ts";
import { concealedKeys } from "../../../../support/fixtures/concealedKeys.ts";
import { conceal } from "../../../../../components/openbao/keys/concealed.ts";
import { resultOf } from "../../../../../components/run/state/readState.ts";

const COPY = "openbao-raft-final-snapshot";
const ASIDE = "openbao-raft-set-aside";
const KEYS = { unsealKey: SNAPSHOT_KEY.toString("base64"), rootToken: "token" };

describe("after step final-snapshot has saved a snapshot of the old Raft server (hazard F68),", () => {
  let folder = "";
  let fixture: StepFixture;
  let jobs: string[] = [];
  beforeEach(async () => {
    folder = tempFolder("snapshot-again");
    fixture = jobsEnd(new StepFixture("set-aside"), 0, {}).release(RAFT_VALUES, true).rendered("raft");
    fixture.stopped();
    await fixture.done("snapshot", { nodeId: "openbao-0", address: "openbao-0:8201" });
    jobs = [];
    fixture.kube.onWrite(({ verb, path, body }) => {
      if (verb !== "create" || path !== JOBS) return;
      const name = (body as V1Job).metadata?.name ?? "";
      jobs.push(name);
      if (name === COPY) copyRuns();
    });
    await run(finalSnapshot);
    jobs = [];
  });

  function copyRuns(): void {
    const pod = { metadata: { labels: { app: COPY } }, status: { phase: "Running" } };
    fixture.kube.put(`/api/v1/namespaces/openbao/pods/${COPY}-x`, pod);
  }

  function run(step: Step) {
    const server = new RaftModel();
    server.store = { key: KEYS.unsealKey, token: KEYS.rootToken, clusterId: "source" };
    server.stream = (_method: string, _path: string, { sink }: OpenBaoStream) =>
      new Promise((resolve) => sink!.end(packed(snapshotParts()), () => resolve(200)));
    const snapshot = { file: join(folder, "source.snap"), from: "source", maxAgeHours: 24 };
    const input = { ...fixture.context.input, step: step.id, method: MIGRATION_METHODS.restore, snapshot };
    return runPhases(step, {
      ...fixture.context,
      input: input as AnyContext["input"],
      bao: () => server,
      keys: () => Promise.resolve(concealedKeys(KEYS)),
      token: () => Promise.resolve(conceal(KEYS.rootToken)),
    });
  }

  const newest = async () => (await resultOf(fixture.context, "final-snapshot"))?.observed["file"];

  it("no new snapshot is taken if the StatefulSet has not been scaled since", async () => {
    assert.equal((await run(finalSnapshot)).result, "already-done");
    await run(setAside);
    assert.deepEqual(jobs, [ASIDE]);
  });

  it("step set-aside takes a new snapshot, and records it as the newest, if the server was started and stopped again", async () => {
    const before = await newest();
    fixture.statefulSet(1).statefulSet(0);
    await run(setAside);
    assert.deepEqual(jobs, [COPY, ASIDE]);
    assert.notEqual(await newest(), before);
  });

  it("a repeated snapshot adds one complete file, and removes the partial file of an interrupted run (F28, H1)", async () => {
    writeFileSync(join(folder, "source.snap.final-2026-12-19T192524197Z.partial"), "a piece of the store");
    fixture.statefulSet(1).statefulSet(0);
    await run(setAside);
    const names = readdirSync(folder);
    assert.equal(names.length, 2);
    assert.ok(
      names.every((name) => /^source\.snap\.final-[-\w]+$/.test(name)),
      names.join(),
    );
  });

  it("only the unseal key that was recorded with the snapshot is accepted for unsealing a follower (F26)", async () => {
    const { input } = fixture.context;
    const restored: AnyContext = {
      ...fixture.context,
      input: { ...input, method: MIGRATION_METHODS.restore },
    };
    await provenKey({ ...restored, keys: () => Promise.resolve(concealedKeys(KEYS)) });
    await assert.rejects(provenKey(restored), /\[F26\]$/);
  });

  it("the step runs again although its file exists if the server was started and stopped again", async () => {
    fixture.statefulSet(1).statefulSet(0);
    assert.equal((await run(finalSnapshot)).result, "done");
    assert.deepEqual(jobs, [COPY]);
  });

  it("step set-aside first takes the snapshot again if the file is missing on this machine (F28)", async () => {
    const before = await newest();
    rmSync(String(before));
    await run(setAside);
    assert.deepEqual(jobs, [COPY, ASIDE]);
    assert.equal(existsSync(String(await newest())), true);
  });

  it("the steps final-snapshot and set-aside refuse if the server runs again, and say how to stop it and that its writes are migrated (F22)", async () => {
    fixture.statefulSet(1).pod0("rev-1");
    for (const step of [finalSnapshot, setAside])
      await assert.rejects(
        run(step),
        prints(
          /What (?:they|clients) have written will be migrated, too \[F22\]\nStop the server:\n.* --replicas=0$/,
        ),
      );
  });

  it("step set-aside does not move the store if the server starts while the snapshot is being repeated (F22)", async () => {
    fixture.statefulSet(1).statefulSet(0);
    fixture.kube.onWrite(({ verb, path }) => {
      if (verb === "create" && path === JOBS) fixture.statefulSet(1);
    });
    await assert.rejects(run(setAside), /\[F22\]$/);
    assert.deepEqual(jobs, [COPY]);
  });
});
