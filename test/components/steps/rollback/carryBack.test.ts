import type { V1Job } from "@kubernetes/client-node";
import assert from "node:assert/strict";
import { otherModeRefusal } from "../../../../components/run/state/rollbackProgress.ts";
import { rollbackSwap } from "../../../../components/steps/rollback/rollbackSwap.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { moved, noServer } from "../../../support/fixtures/rollbackFixture.ts";
import { JOBS, SCALE, type StepFixture } from "../../../support/fixtures/stepContext.ts";
import { fileOfJob, jobsEnd, jobsEndInTurn } from "../../../support/fakes/jobsEnd.ts";
import { refuses } from "../../../support/refuses.ts";
import { commandsOf } from "../../../../components/config/remedy.ts";
import { rollback } from "../../../../components/config/commands.ts";
import { loadInventory } from "../../../../components/openbao/inventory/inventoryStore.ts";
import { modelContent } from "../../../support/fakes/modelOpenBao.ts";
import { trialJobs } from "../../../support/fakes/trialJobs.ts";
import { asColleague } from "../../../support/takeOver/colleague.ts";
import { storeOf } from "../../../support/fixtures/inventoryAccess.ts";
import { deriveState } from "../../../../components/run/state/deriveState.ts";

async function stopped(exitCode: number, facts: object): Promise<StepFixture> {
  const fixture = await moved("rollback-swap").wrote("rollback-begin", "act", { way: "keep-writes" });
  fixture.kube.onWrite(({ path }) => path === SCALE && void fixture.pod0("rev-1").onRaft());
  return jobsEnd(noServer(fixture), exitCode, facts);
}

const swap = (fixture: StepFixture) => runPhases(rollbackSwap, fixture.with({ rollbackMode: "keep-writes" }));

describe("step rollback-swap, in a rollback that keeps the writes (hazard F67)", () => {
  it("tells its Job to keep the writes, and records how many entries were kept", async () => {
    const fixture = await stopped(0, { kept: 7 });
    assert.equal((await swap(fixture)).observed["kept"], 7);
    assert.match(JSON.stringify(fixture.kube.writesTo(JOBS, "create")), /"KEEP_WRITES","value":"yes"/);
  });

  it("gives its Job every script that the Job's scripts source", async () => {
    const fixture = await stopped(0, { kept: 7 });
    await swap(fixture);
    const job = fixture.kube.writesTo(JOBS, "create")[0]?.body as V1Job;
    const names = [...JSON.stringify(job).matchAll(/\. \/job\/(\w+\.sh)/g)].map(([, name]) => name!);
    assert.ok(names.includes("carriedFiles.sh") && names.includes("fromRaft.sh"));
    assert.deepEqual(
      names.filter((name) => fileOfJob(job, name) === undefined),
      [],
    );
  });

  it("restarts the server on Raft if an entry cannot be stored in file storage, and offers the rollback to one node", async () => {
    const fixture = await stopped(21, { problem: "unfit-name" });
    await refuses(
      swap(fixture),
      "F78",
      /cannot be a file name.*openbao-0 serves from Raft again.*rollback -- prod --one-node/s,
    );
    assert.equal(
      otherModeRefusal(deriveState(await fixture.context.journal.entries()), "one-node"),
      undefined,
    );
  });

  it("restarts the server on Raft if the old file storage is damaged, and says that the next run builds a new one (F18)", async () => {
    const fixture = await stopped(37, { problem: "file-storage-damaged", damagedEntries: 3 });
    await refuses(swap(fixture), "F18", /power failure.*serves from Raft again.*builds a new store/s);
  });

  it("restarts the server on Raft if a new trial is needed and there is no token (F27)", async () => {
    const { context } = await stopped(26, { problem: "tables-changed" });
    const run = runPhases(rollbackSwap, asColleague(context, { rollbackMode: "keep-writes" }));
    await refuses(run, "F27", /only be copied back with a token.*serves from Raft again.*Log in/s);
  });

  it("starts no server if its Job was killed, because the Job may have moved files", async () => {
    const fixture = await stopped(137, {});
    await assert.rejects(swap(fixture), /was killed/);
    assert.deepEqual(fixture.kube.writesTo(SCALE, "mergePatch"), []);
    assert.deepEqual(
      commandsOf(
        otherModeRefusal(deriveState(await fixture.context.journal.entries()), "one-node")?.remedy ?? [],
      ),
      [rollback("keep-writes")],
    );
  });

  it("starts no server after a failed Job if the Helm values already configure file storage", async () => {
    const fixture = (await stopped(24, { problem: "no-space" })).rendered("file");
    await assert.rejects(swap(fixture), /Nothing was moved\. The server is stopped.*\[F33\]/);
    assert.deepEqual(fixture.kube.writesTo(SCALE, "mergePatch"), []);
  });
});

describe("the Job of a rollback that keeps the writes (hazard F67)", () => {
  const JOB = "openbao-raft-rollback";
  const OTHER_TABLES = [26, { problem: "other-tables" }] as const;

  /** @param onFiles the content of the trial's copy after it was converted back to file storage */
  async function rollingBack(onFiles = modelContent()) {
    const fixture = await moved("rollback-swap").wrote("rollback-begin", "act", { way: "keep-writes" });
    await fixture.stopped().done("file-copy", { entries: 10, bytes: 1000 });
    fixture.kube.onWrite(({ path }) => path === SCALE && void fixture.pod0("rev-1").onRaft());
    const { jobs, ends, copy } = trialJobs(fixture, (_job, start) =>
      start === 1 ? modelContent() : onFiles,
    );
    ends.log = () => `${[1, 2, 3].map((start) => `@start ${start}\n@open ${start}\n`).join("")}@result 0 {}`;
    const bao = (pod: string) => (pod === "trial" ? copy() : fixture.context.bao(pod));
    const run = () => runPhases(rollbackSwap, { ...fixture.with({ rollbackMode: "keep-writes" }), bao });
    return { fixture, jobs, run, names: () => jobs.map(({ metadata }) => metadata?.name) };
  }

  it("runs once more, on the node's disk, if the memory runs out", async () => {
    const { fixture, jobs, run } = await rollingBack();
    jobsEndInTurn(fixture, JOB, [137], [0, { kept: 7 }]);
    assert.equal((await run()).observed["kept"], 7);
    assert.deepEqual(
      jobs.map((job) => JSON.stringify(job.spec?.template.spec?.volumes).includes('"Memory"')),
      [true, false],
    );
  });

  it("runs again after a new trial if the mounts have changed since the last one", async () => {
    const { fixture, run, names } = await rollingBack();
    jobsEndInTurn(fixture, JOB, OTHER_TABLES, [0, { kept: 7 }]);
    assert.equal((await run()).observed["kept"], 7);
    assert.deepEqual(names(), [JOB, "openbao-raft-trial", JOB]);
    assert.ok((await loadInventory(storeOf(fixture.kube), "rollback"))!.entries.length > 0);
  });

  it("does not run again if the new trial after a change of mounts loses a secret, and the server restarts on Raft", async () => {
    const onFiles = modelContent();
    delete onFiles.kv1["top"];
    const { fixture, run, names } = await rollingBack(onFiles);
    jobsEndInTurn(fixture, JOB, OTHER_TABLES);
    await refuses(
      run(),
      "F23",
      /the rollback would change this store.*Nothing was moved.*serves from Raft again/s,
    );
    assert.deepEqual(names(), [JOB, "openbao-raft-trial"]);
    assert.equal(await loadInventory(storeOf(fixture.kube), "rollback"), undefined);
  });

  it("says that OpenBao is down if the Job refuses and the server does not come back on Raft", async () => {
    const fixture = await stopped(24, { problem: "no-space" });
    fixture.kube.onWrite(({ path }) => path === SCALE && void fixture.noPod());
    await refuses(
      swap(fixture),
      "F33",
      /Nothing was moved.*could not be restarted on Raft, so OpenBao is NOT available/s,
    );
  });
});
