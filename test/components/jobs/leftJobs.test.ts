// Longhorn's NodePublishVolume (longhorn-manager, csi/node_server.go) aborts if no pod that names the claim is Pending
// and not all of them are Running. So one finished pod prevents a remount: https://github.com/longhorn/longhorn/issues/13723
import assert from "node:assert/strict";
import { underLease } from "../../../components/access/underLease.ts";
import { OUR_LABELS } from "../../../components/cluster/fieldOwners.ts";
import { nameOf } from "../../../components/cluster/fields.ts";
import { LeaseHeld } from "../../../components/cluster/lease.ts";
import { throwUnlessSucceeded } from "../../../components/jobs/jobResult.ts";
import { removeLeftJobs } from "../../../components/jobs/leftJobs.ts";
import { runJob, startJob } from "../../../components/jobs/nodeJob.ts";
import { guardJob } from "../../../components/jobs/stepJobs.ts";
import type { Step } from "../../../components/run/step.ts";
import { runWithNext } from "../../../components/steps/runStep.ts";
import { JOBS, PODS, StepFixture } from "../../support/fixtures/stepContext.ts";
import { jobsEnd, podOfJob } from "../../support/fakes/jobsEnd.ts";
import { withSimulatedTime } from "../../support/simulatedTime.ts";

const step: Step = {
  id: "file-copy",
  reads: [],
  observe: async () => ({ state: "todo", observed: {} }),
  act: async (ctx) => throwUnlessSucceeded(await runJob(ctx, guardJob(ctx.input, "none")), {}),
  verify: async () => ({}),
};

describe("the Jobs at the end of a step", () => {
  let fixture: StepFixture;
  beforeEach(() => void (fixture = new StepFixture(step.id)));

  const run = () =>
    runWithNext(
      step,
      step.id,
      () => fixture.context,
      () => undefined,
    );
  const left = async () => (await fixture.kube.list(JOBS)).map(nameOf);
  function putJob(name: string, type?: "Complete" | "Failed", log = ""): void {
    const status = { conditions: type === undefined ? [] : [{ type, status: "True" }] };
    fixture.kube.put(`${JOBS}/${name}`, { metadata: { labels: OUR_LABELS }, status });
    podOfJob(fixture.kube, name, {});
    fixture.kube.answer("lines", `${PODS}/${name}-x/log`, () => log);
  }

  it("are removed without a message, after the journal has recorded the result", async () => {
    jobsEnd(fixture, 0, {});
    await run();
    assert.deepEqual([await left(), fixture.said, fixture.kube.writes.at(-1)?.verb], [[], [], "remove"]);
  });

  it("have their pod deleted at once if this step has the script's result, and otherwise keep their grace period", async () => {
    putJob("abandoned");
    jobsEnd(fixture, 0, {});
    await run();
    const removals = fixture.kube.writes.filter(({ verb }) => verb === "remove");
    assert.deepEqual(Object.fromEntries(removals.map(({ path, body }) => [path, body])), {
      [`${JOBS}/openbao-raft-guard`]: { propagationPolicy: "Background" },
      [`${PODS}/openbao-raft-guard-x`]: { gracePeriodSeconds: 0 },
      [`${JOBS}/abandoned`]: { propagationPolicy: "Foreground" },
    });
  });

  it("keep their grace period if a later Job of the same name has no result yet", async () => {
    const job = guardJob(fixture.context.input, "none");
    jobsEnd(fixture, 0, {});
    await runJob(fixture.context, job);
    await startJob(fixture.context, job);
    await removeLeftJobs(fixture.context, false);
    assert.deepEqual(fixture.kube.writes.at(-1)?.body, { propagationPolicy: "Foreground" });
  });

  for (const [exitCode, facts] of [
    [1, {}],
    [0, undefined],
  ] as const)
    it(`are removed after a script has ended with exit code ${exitCode}${facts ? "" : " but without a result"}, and the failed Job's log is shown once`, async () => {
      jobsEnd(fixture, exitCode, facts).kube.answer("lines", /log$/, () => "@facts data\nmv: \x1bI/O error");
      await assert.rejects(run(), /ended with exit/);
      assert.deepEqual(await left(), []);
      assert.deepEqual(fixture.said, ["The log of the failed Job openbao-raft-guard:\n  mv: ?I/O error"]);
    });

  it("are removed together with those of earlier runs, but templates and the user's Jobs stay", async () => {
    putJob("passed", "Complete", "fine");
    putJob("failed", "Failed", "disk full");
    putJob("abandoned");
    fixture.kube.put(`${JOBS}/template`, { metadata: { labels: OUR_LABELS }, spec: { suspend: true } });
    fixture.kube.put(`${JOBS}/theirs`, { status: { conditions: [{ type: "Complete", status: "True" }] } });
    await removeLeftJobs(fixture.context, false);
    assert.deepEqual(await left(), ["template", "theirs"]);
    assert.deepEqual(fixture.said, ["The log of the failed Job failed:\n  disk full"]);
  });

  it("stay during the outage, unless the run fails, which removes all but those whose script still runs", async () => {
    await fixture.done("stop");
    putJob("ended", "Complete");
    putJob("just-ended", undefined, "@result 24 {}");
    putJob("copying", undefined, "@copied 7");
    await removeLeftJobs(fixture.context, false);
    assert.equal((await left()).length, 3);
    await removeLeftJobs(fixture.context, true);
    assert.deepEqual(await left(), ["copying"]);
  });

  it("stay until the reseed is recorded as done, so that none of the user's Jobs runs twice", async () => {
    await fixture.context.journal.append({ step: "reseed-jobs", beat: "act", observed: {} });
    putJob("openbao-reseed-0-a", "Complete");
    putJob("openbao-reseed-1-b", "Failed", "a password");
    await removeLeftJobs(fixture.context, true);
    assert.equal((await left()).length, 2);
    await fixture.done("reseed-jobs");
    await removeLeftJobs(fixture.context, false);
    assert.deepEqual([await left(), fixture.said], [[], []]);
  });

  it("stay if another run holds the Lease", async () => {
    putJob("of-the-other-run");
    const assertHeld = () => Promise.reject(Object.create(LeaseHeld.prototype) as Error);
    await removeLeftJobs(underLease(fixture.context, { ...fixture.context.lease, assertHeld }), true);
    assert.deepEqual([await left(), fixture.said], [["of-the-other-run"], []]);
  });

  it("do not fail the step if they cannot be removed", async () => {
    jobsEnd(fixture, 0, {}).kube.fail("remove", /jobs/, 403);
    assert.equal((await run()).result, "done");
    assert.match(fixture.said.join(), /could not be removed[^]*delete job openbao-raft-guard/);
  });

  it("do not keep the step from ending if the API server is silent", () =>
    withSimulatedTime(() => {
      fixture.kube.list = () => new Promise(() => undefined);
      return removeLeftJobs(fixture.context, true);
    }));
});
