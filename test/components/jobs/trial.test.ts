import assert from "node:assert/strict";
import type { OpenBao } from "../../../components/openbao/openBaoClient.ts";
import { runTrialMigration } from "../../../components/server/trialRun.ts";
import { JOBS, StepFixture, PODS } from "../../support/fixtures/stepContext.ts";
import { podOfJob } from "../../support/fakes/jobsEnd.ts";

const JOB = "openbao-raft-trial";

const running = (name: string) => ({
  metadata: { name, labels: { app: JOB, "job-name": JOB } },
  status: { phase: "Running" },
});

it("the trial migration connects to its own pod, and not to one that a killed run left behind (hazard F1)", async () => {
  const fixture = await new StepFixture("trial").rendered("file").provenKey();
  fixture.kube.put(`${JOBS}/${JOB}`, {}).put(`${PODS}/left`, running("left"));
  fixture.kube.onWrite(({ verb, path }) => {
    // The old Job's pod takes a while to terminate.
    if (verb === "remove" && path === `${JOBS}/${JOB}`)
      setTimeout(() => fixture.kube.drop(`${PODS}/left`).drop(`${PODS}/own`), 300);
    if (verb === "create" && path === JOBS) fixture.kube.put(`${PODS}/own`, running("own"));
  });
  const asked: string[] = [];
  const bao = (pod: string): OpenBao => {
    if (pod === "openbao-0") return fixture.context.bao(pod);
    asked.push(pod);
    // The trial's Job fails with a message, which ends the trial.
    const job = fixture.kube.peek(`${JOBS}/${JOB}`);
    fixture.kube.put(`${JOBS}/${JOB}`, {
      ...job,
      status: { conditions: [{ type: "Failed", status: "True" }] },
    });
    podOfJob(fixture.kube, JOB, { exitCode: 28, message: '{"start":1,"said":"enough"}' });
    throw new Error("no answer");
  };
  const options = {
    node: "node-1",
    quiet: [],
    read: () => Promise.resolve(undefined),
    needsControl: () => Promise.resolve(false),
  };
  await assert.rejects(runTrialMigration({ ...fixture.context, bao }, options), /enough/);
  assert.deepEqual(asked, ["own"]);
});
