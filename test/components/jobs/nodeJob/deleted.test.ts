import assert from "node:assert/strict";
import { removeJob, runJob } from "../../../../components/jobs/nodeJob.ts";
import { podOfJob } from "../../../support/fakes/jobsEnd.ts";
import { StepFixture, JOBS } from "../../../support/fixtures/stepContext.ts";
import { prints } from "../../../support/printed.ts";

const NS = "/api/v1/namespaces/openbao";
const NAME = "openbao-raft-carry";
const JOB = { name: NAME, script: "carry.sh", timeoutSeconds: 3600 };

describe("a Job that somebody deletes while it runs (hazard F17)", () => {
  /** Calls `deed` once the Job has been created and the step waits for it. */
  function whileItRuns(fixture: StepFixture, deed: () => void): void {
    fixture.kube.onWrite(({ verb, path }) => {
      if (verb === "create" && path === JOBS) setTimeout(deed, 20);
    });
  }

  it("fails the step at once with an error that names the Job, without waiting for the timeout", async () => {
    const fixture = new StepFixture("carry");
    whileItRuns(fixture, () => fixture.kube.drop(`${JOBS}/${NAME}`));
    await assert.rejects(
      runJob(fixture.context, JOB),
      prints(
        /^Job openbao-raft-carry was deleted by somebody else while it ran.*\[F16\]\nFind out who deletes Jobs/,
      ),
    );
  });

  it("fails the step as soon as it has a deletionTimestamp, because a finalizer may keep it for a long time", async () => {
    const fixture = new StepFixture("carry");
    whileItRuns(fixture, () => {
      const job = fixture.kube.peek<{ metadata: object }>(`${JOBS}/${NAME}`)!;
      const metadata = { ...job.metadata, deletionTimestamp: new Date().toISOString() };
      fixture.kube.put(`${JOBS}/${NAME}`, { ...job, metadata });
    });
    await assert.rejects(runJob(fixture.context, JOB), /was deleted by somebody else while it ran/);
  });

  it("still gives its result if it had completed before the deletion", async () => {
    const fixture = new StepFixture("carry");
    whileItRuns(fixture, () => {
      fixture.kube.put(`${JOBS}/${NAME}`, {
        metadata: { deletionTimestamp: new Date().toISOString() },
        status: { conditions: [{ type: "Complete", status: "True" }] },
      });
      podOfJob(fixture.kube, NAME, { exitCode: 0, message: '{"entries":3}' });
    });
    assert.deepEqual(await runJob(fixture.context, JOB), { exitCode: 0, facts: { entries: 3 } });
  });

  it("counts as removed only once its pod is gone, so that two pods never write to the volume (hazard F22)", async () => {
    const fixture = new StepFixture("carry");
    const pod = `${NS}/pods/openbao-raft-carry-x`;
    fixture.kube.put(pod, { metadata: { labels: { "job-name": NAME } }, status: { phase: "Running" } });
    let gone = false;
    const removal = removeJob(fixture.kube, "openbao", NAME).then(() => (gone = true));
    await new Promise((resolve) => setTimeout(resolve, 300));
    assert.equal(gone, false);
    fixture.kube.drop(pod);
    await removal;
  });
});
