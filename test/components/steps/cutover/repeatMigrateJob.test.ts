import assert from "node:assert/strict";
import { mayHaveServed, repeatMigrateJob } from "../../../../components/steps/cutover/repeatMigrateJob";
import type { KubeObject } from "../../../../components/cluster/kubeObject";
import { carry } from "../../../../components/steps/cutover/carry";
import { flip } from "../../../../components/steps/cutover/flip";
import { readServerState } from "../../../../components/server/serverState";
import { JOBS, RAFT_VALUES, StepFixture, STATEFUL_SET } from "../../../support/fixtures/stepContext";
import { jobsEnd } from "../../../support/jobsEnd";
import { carried } from "../../../support/fixtures/stepFixtures";
import { prints } from "../../../support/printed";

const served = async (fixture: StepFixture) =>
  mayHaveServed(fixture.context, await readServerState(fixture.context));

describe("a server that was started by hand between the carry and the flip (hazard F68)", () => {
  it("is not supposed where nothing was scaled since", async () => {
    assert.equal(await served(await carried()), false);
  });

  it("is seen while it runs", async () => {
    assert.equal(await served((await carried()).pod0("rev-1")), true);
  });

  it("is seen by the StatefulSet's generation when it was stopped again", async () => {
    assert.equal(await served((await carried()).statefulSet(1).statefulSet(0)), true);
  });

  it("is seen where the journal does not tell the generation", async () => {
    const fixture = new StepFixture("flip").release(RAFT_VALUES, true).stopped();
    assert.equal(await served(await fixture.done("carry")), true);
  });

  it("is no matter once the data is on Raft", async () => {
    assert.equal(await served((await carried()).pod0("rev-2").onRaft()), false);
  });

  it("is stopped by step flip, and what it took is carried over before the values are applied", async () => {
    const fixture = (await carried()).statefulSet(1).pod0("rev-1");
    const acts: string[] = [];
    fixture.kube.onWrite(({ verb, path, body }) => {
      if (path === `${STATEFUL_SET}/scale`) fixture.stopped();
      if (verb === "create" && (body as KubeObject).metadata?.name === "openbao-raft-carry")
        acts.push("carry");
      // Flux's part: it applies once the HelmRelease is let go.
      const { spec } = body as { spec?: { suspend?: boolean } };
      if (spec?.suspend !== false) return;
      acts.push("applied");
      fixture.release(RAFT_VALUES).statefulSet(1).rendered("raft");
    });
    await fixture.run(flip).catch(() => undefined);
    assert.deepEqual(acts.slice(0, 2), ["carry", "applied"]);
  });

  for (const storageType of ["file", "raft"])
    it(`leaves it to the copy's Job alone to find that server's writes: ${storageType}`, async () => {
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

  it("may not have been carried at all where the journal is lost: it is, before a Raft server starts (F5, F40)", async () => {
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

  it("is not taken by step carry for the pod on Raft that starts", async () => {
    const fixture = (await carried()).statefulSet(1).pod0("rev-1");
    await assert.rejects(
      fixture.run(carry),
      prints(/clients can still write to the old store[^]*--replicas=0/),
    );
  });
});
