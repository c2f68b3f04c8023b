import assert from "node:assert/strict";
import type { KubeObject } from "../../../../components/cluster/kubeObject.ts";
import { runJob, startJob } from "../../../../components/jobs/nodeJob.ts";
import { waitForTestServerPod } from "../../../../components/server/testServerPod.ts";
import { reseedJobs } from "../../../../components/steps/cutover/reseedJobs.ts";
import { networkProbe } from "../../../../components/steps/network/networkProbe.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import {
  JOBS,
  pausedOnRaft,
  PODS,
  STATEFUL_SET,
  StepFixture,
} from "../../../support/fixtures/stepContext.ts";
import { node, statefulSet, waits } from "../../../support/fixtures/workloadObjects.ts";
import { jobPassesDeadline } from "../../../support/fakes/jobsEnd.ts";
import { prints } from "../../../support/printed.ts";

const JOB = { name: "openbao-raft-carry", script: "carry.sh", timeoutSeconds: 3600 };
const EVENTS = "/api/v1/namespaces/openbao/events";
const SHORT = { podTimeoutSeconds: 0.1 };

function warn({ kube }: StepFixture, kind: string, path: string, reason: string): void {
  const { name, uid } = kube.peek<KubeObject>(path)!.metadata!;
  kube.put(`${EVENTS}/${uid}`, {
    type: "Warning",
    involvedObject: { kind, name, uid },
    reason,
    message: "why",
  });
}

/** Each new Job gets a warning with this reason. Unless that is FailedCreate, it also gets a pending pod. */
function jobsHang(reason: string, fixture = new StepFixture("carry")): StepFixture {
  fixture.kube.onWrite(({ verb, path, body }) => {
    if (verb !== "create" || path !== JOBS) return;
    const job = `${JOBS}/${(body as KubeObject).metadata?.name}`;
    if (reason === "FailedCreate") return warn(fixture, "Job", job, reason);
    const labels = { "controller-uid": fixture.kube.peek<KubeObject>(job)!.metadata!.uid! };
    fixture.kube.put(`${PODS}/p`, {
      metadata: { labels },
      status: { ...waits("ContainerCreating"), phase: "Pending" },
    });
    warn(fixture, "Pod", `${PODS}/p`, reason);
  });
  return fixture;
}

describe("a pod of this program that does not start (F37, F59)", () => {
  for (const reason of ["FailedCreate", "FailedScheduling", "FailedMount", "FailedAttachVolume", "Failed"])
    it(`is reported with the event ${reason} after podTimeoutSeconds, and its Job is removed`, async () => {
      const fixture = jobsHang(reason);
      await assert.rejects(
        runJob(fixture.with(SHORT), JOB),
        prints(new RegExp(`within 0.1 s.*${reason}: why`), /podTimeoutSeconds/),
      );
      assert.deepEqual(await fixture.kube.list(JOBS), []);
    });

  it("is reported with its event after the Job's deadline has removed it", async () => {
    const { kube, context } = jobsHang("FailedMount");
    setTimeout(() => jobPassesDeadline(kube.drop(`${PODS}/p`), JOB.name), 100);
    await assert.rejects(runJob(context, JOB), /before its deadline.*FailedMount: why/);
  });

  it("is not explained with the event of an earlier Job of the same name", async () => {
    const fixture = new StepFixture("carry");
    await startJob(fixture.context, JOB);
    warn(fixture, "Job", `${JOBS}/${JOB.name}`, "FailedCreate");
    await assert.rejects(runJob(fixture.with(SHORT), JOB), /within 0.1 s$/);
  });

  it("is reported with its status to a user who may not list events", async () => {
    const fixture = jobsHang("FailedMount");
    fixture.kube.fail("get", EVENTS, 403);
    await assert.rejects(runJob(fixture.with(SHORT), JOB), /ContainerCreating.*"list events"/);
  });

  it("is reported with its event if it is a test server", async () => {
    const ctx = jobsHang("FailedCreate").with(SHORT);
    await startJob(ctx, JOB);
    await assert.rejects(waitForTestServerPod(ctx, JOB.name), /FailedCreate: why/);
  });

  it("is reported with its event, and its Job is removed, if it belongs to a reseed Job", async () => {
    const fixture = jobsHang("FailedMount", await pausedOnRaft("reseed-jobs").done("init"));
    fixture.kube.put(`${JOBS}/seed`, { spec: { template: { spec: { containers: [] } } } });
    const reseed = { jobs: [{ kind: "Job" as const, name: "seed", rebuilds: [] }], discard: [] };
    await assert.rejects(
      runPhases(reseedJobs, fixture.on("reseed", { ...SHORT, reseed })),
      /FailedMount: why/,
    );
    assert.equal(fixture.kube.writesTo(`${JOBS}/openbao-reseed-0-seed`, "remove").length, 1);
  });

  it("is reported with its event if it is a network probe", async () => {
    const fixture = new StepFixture("network-probe");
    fixture.kube
      .put(STATEFUL_SET, statefulSet(1))
      .put("/api/v1/nodes/node-0", node(0))
      .onWrite(({ path, body }) => {
        if (path !== PODS) return;
        const pod = `${PODS}/${(body as KubeObject).metadata?.name}`;
        fixture.kube.patch(pod, { status: { phase: "Pending" } });
        warn(fixture, "Pod", pod, "FailedCreatePodSandBox");
      });
    await assert.rejects(runPhases(networkProbe, fixture.with(SHORT)), /FailedCreatePodSandBox: why/);
  });
});
