import assert from "node:assert/strict";
import { mayHaveServed, repeatMigrateJob } from "../../../../components/steps/cutover/repeatMigrateJob.ts";
import type { KubeObject } from "../../../../components/cluster/kubeObject.ts";
import { carry } from "../../../../components/steps/cutover/carry.ts";
import { flip } from "../../../../components/steps/cutover/flip.ts";
import { readServerState } from "../../../../components/server/serverState.ts";
import { JOBS, RAFT_VALUES, StepFixture, STATEFUL_SET } from "../../../support/fixtures/stepContext.ts";
import { jobsEnd } from "../../../support/fakes/jobsEnd.ts";
import { carried } from "../../../support/fixtures/stepFixtures.ts";
import { prints } from "../../../support/printed.ts";

const served = async (fixture: StepFixture) =>
  mayHaveServed(fixture.context, await readServerState(fixture.context));

describe("between step carry and step flip, when the old server may have been started by hand (hazard F68),", () => {
  it("the copy counts as current if the StatefulSet has not been scaled since", async () => {
    assert.equal(await served(await carried()), false);
  });

  it("the copy counts as outdated if the old server's pod is running", async () => {
    assert.equal(await served((await carried()).pod0("rev-1")), true);
  });

  it("the copy counts as outdated if the StatefulSet's generation shows that the server was started and stopped again", async () => {
    assert.equal(await served((await carried()).statefulSet(1).statefulSet(0)), true);
  });

  it("the copy counts as outdated if the journal does not have the StatefulSet's generation", async () => {
    const fixture = new StepFixture("flip").release(RAFT_VALUES, true).stopped();
    assert.equal(await served(await fixture.done("carry")), true);
  });

  it("the copy counts as current if the running server already uses Raft", async () => {
    assert.equal(await served((await carried()).pod0("rev-2").onRaft()), false);
  });

  it("step flip stops a running old server and copies the data again before Flux applies the values", async () => {
    const fixture = (await carried()).statefulSet(1).pod0("rev-1");
    const acts: string[] = [];
    fixture.kube.onWrite(({ verb, path, body }) => {
      if (path === `${STATEFUL_SET}/scale`) fixture.stopped();
      if (verb === "create" && (body as KubeObject).metadata?.name === "openbao-raft-carry")
        acts.push("carry");
      // Simulates Flux, which applies the values as soon as the HelmRelease is resumed.
      const { spec } = body as { spec?: { suspend?: boolean } };
      if (spec?.suspend !== false) return;
      acts.push("applied");
      fixture.release(RAFT_VALUES).statefulSet(1).rendered("raft");
    });
    await fixture.run(flip).catch(() => undefined);
    assert.deepEqual(acts.slice(0, 2), ["carry", "applied"]);
  });

  for (const storageType of ["file", "raft"])
    it(`repeating the copy creates the copy Job and no other Job if the running server's storage is ${storageType}`, async () => {
      const fixture = jobsEnd((await carried()).statefulSet(1).pod0("rev-1"), 0, { entries: 5 });
      if (storageType === "raft") fixture.onRaft();
      const made: unknown[] = [];
      fixture.kube.onWrite(({ verb, path, body }) => {
        if (path === `${STATEFUL_SET}/scale`) fixture.stopped();
        if (verb === "create" && path === JOBS) made.push((body as KubeObject).metadata?.name);
      });
      await repeatMigrateJob(fixture.context);
      assert.deepEqual(made, ["openbao-raft-carry"]);
    });

  it("step flip copies the data before Flux applies the values if the journal is lost (F5, F40)", async () => {
    const fixture = jobsEnd(new StepFixture("flip").release(RAFT_VALUES, true).stopped(), 0, {
      entries: 5,
    });
    fixture.rendered("file");
    const acts: string[] = [];
    fixture.kube.onWrite(({ verb, path, body }) => {
      if (verb === "create" && path === JOBS) acts.push("carry");
      if ((body as { spec?: { suspend?: boolean } }).spec?.suspend === false) acts.push("applied");
    });
    await fixture.run(flip).catch(() => undefined);
    assert.deepEqual(acts.slice(0, 2), ["carry", "applied"]);
  });

  it("step carry does not mistake a running old server for the starting Raft pod, and says how to stop it", async () => {
    const fixture = (await carried()).statefulSet(1).pod0("rev-1");
    await assert.rejects(
      fixture.run(carry),
      prints(/clients can still write to the old store[^]*--replicas=0/),
    );
  });
});
