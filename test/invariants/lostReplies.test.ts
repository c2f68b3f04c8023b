import assert from "node:assert/strict";
import { KubeError } from "../../components/cluster/kubeClient.ts";
import type { Step } from "../../components/run/step.ts";
import { carry } from "../../components/steps/cutover/carry.ts";
import { externalSecrets } from "../../components/steps/verify/externalSecrets.ts";
import { stop } from "../../components/steps/cutover/stop.ts";
import { JOBS, StepFixture, SCALE } from "../support/fixtures/stepContext.ts";
import { jobsEnd } from "../support/fakes/jobsEnd.ts";
import { resultOf } from "../../components/run/state/readState.ts";

const DB = { namespace: "apps", name: "db" };

/**
 * Lets the write to `path` take effect but loses its reply, and then runs the step again. Returns the second
 * result.
 */
async function afterLostReply(step: Step, fixture: StepFixture, path: string): Promise<string> {
  let lost = false;
  fixture.kube.onWrite((write) => {
    if (lost || write.path !== path) return;
    lost = true;
    throw new KubeError("socket hang up", 0, "NoAnswer");
  });
  await assert.rejects(fixture.run(step), /socket hang up/);
  return (await fixture.run(step)).result;
}

describe("when a step runs again after its write took effect but the reply was lost (F13),", () => {
  it("step stop finds nothing to do, and does not scale down a second time", async () => {
    const fixture = await new StepFixture("stop").release({}, true).rendered("raft").provenKey();
    await (await fixture.done("file-copy")).tried();
    fixture.kube.onWrite(({ path }) => void (path === SCALE && fixture.stopped()));
    assert.equal(await afterLostReply(stop, fixture, SCALE), "already-done");
    assert.equal(fixture.kube.writesTo(SCALE).length, 1);
  });

  it("step carry replaces the Job of the first run, so that only one exists, and succeeds (F7)", async () => {
    const fixture = jobsEnd(new StepFixture("carry").release({}, true).stopped(), 0, {
      entries: 5,
    });
    assert.equal(await afterLostReply(carry, fixture, JOBS), "done");
    assert.equal((await fixture.kube.list(JOBS)).length, 1);
    assert.equal((await resultOf(fixture.context, "carry"))?.observed["entries"], 5);
  });

  it("step external-secrets requests another refresh of the ExternalSecret, and succeeds", async () => {
    const path = "/apis/external-secrets.io/v1/namespaces/apps/externalsecrets/db";
    const fixture = new StepFixture("external-secrets");
    Object.assign(fixture.context.input, { externalSecrets: [DB] });
    const ready = (version: number) => ({
      spec: {},
      status: {
        refreshTime: "2026-11-24T09:00:00Z",
        syncedResourceVersion: `${version}-a`,
        conditions: [{ type: "Ready", status: "True" }],
      },
    });
    fixture.kube.put(path, ready(0));
    fixture.kube.onWrite((write) => void (write.path === path && fixture.kube.put(path, ready(++reads))));
    let reads = 0;
    assert.equal(await afterLostReply(externalSecrets, fixture, path), "done");
    assert.equal(reads, 2);
  });
});
