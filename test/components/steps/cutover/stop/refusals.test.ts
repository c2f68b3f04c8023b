import assert from "node:assert/strict";
import { stop } from "../../../../../components/steps/cutover/stop.ts";
import { runPhases } from "../../../../../components/steps/runStep.ts";
import { carry } from "../../../../../components/steps/cutover/carry.ts";
import { refusesToAct, refuses } from "../../../../support/refuses.ts";
import { StepFixture, RELEASE, SCALE, pausedOnRaft } from "../../../../support/fixtures/stepContext.ts";
import { pausedFixture, resumeAs } from "../../../../support/fixtures/pausedFixture.ts";
import { OWNER } from "../../../../support/fixtures/ownedRelease.ts";
import { threeNodes } from "../../../../support/fixtures/rollbackFixture.ts";
import { underLease } from "../../../../../components/access/underLease.ts";

describe("step stop refuses before it writes anything", () => {
  it("if Flux is not paused and would start the server again (hazard I1)", () =>
    refusesToAct(stop, new StepFixture("stop"), "F53"));

  it("if the journal records neither a backup copy nor an inventory (hazard H2)", () =>
    refusesToAct(stop, new StepFixture("stop").release({}, true), "F72"));

  it("if the journal records a backup copy but no inventory or trial migration (hazard H2)", async () =>
    refusesToAct(stop, await new StepFixture("stop").release({}, true).done("file-copy"), "F72"));

  it("if the unseal key was not tested on this store (hazard F24)", async () => {
    const fixture = await new StepFixture("stop").release({}, true).done("file-copy");
    return refusesToAct(stop, await fixture.tried(), "F72");
  });

  it("if the unseal key has changed since it was tested (hazard F26)", async () => {
    const fixture = await new StepFixture("stop").release({}, true).done("file-copy");
    await fixture.provenKey("0d".repeat(32));
    return refusesToAct(stop, await fixture.tried(), "F72");
  });

  it("if the old server of a restore runs on Raft and has no snapshot, instead of treating it as migrated (H2)", () =>
    refusesToAct(stop, pausedOnRaft("stop"), "F72", "restore"));

  it("if a restore has an inventory but no snapshot (H2)", async () =>
    refusesToAct(stop, await pausedOnRaft("stop").done("inventory-cutover"), "F72", "restore"));

  it("if step reseed-check has not run before a reseed (I48 by H2)", async () =>
    refusesToAct(stop, await pausedOnRaft("stop").done("inventory-cutover"), "F72", "reseed"));
});

describe("step stop, if its run has lost the Lease (hazards F4, F10),", () => {
  it("fails before it writes anything", async () => {
    const fixture = await new StepFixture("stop").release({}, true).done("file-copy");
    await fixture.provenKey();
    await fixture.tried();
    const fence = { ...fixture.context.lease, assertHeld: () => Promise.reject(new Error("lost the Lease")) };
    await assert.rejects(runPhases(stop, underLease(fixture.context, fence)), /lost the Lease/);
    assert.deepEqual(fixture.kube.writes, []);
  });
});

describe("step stop, when it checks which earlier steps have run (F24),", () => {
  it("does not require the unseal key's test on file storage for a restore or a reseed", async () => {
    for (const [method, needed] of [
      ["restore", ["snapshot", "inventory-cutover"]],
      ["restore-file", ["snapshot"]],
      ["reseed", ["reseed-check"]],
    ] as const) {
      const fixture = pausedOnRaft("stop");
      for (const step of needed) await fixture.done(step, { nodeId: "openbao-0" });
      assert.equal((await stop.observe(fixture.on(method))).state, "todo", method);
    }
  });

  it("refuses a restore from the server if the journal only has a snapshot from an existing file, which may be of another store (H2)", async () => {
    const fixture = await pausedOnRaft("stop").done("inventory-cutover");
    await fixture.done("snapshot", { file: "/tmp/at-hand.snap" });
    const seen = await stop.observe(fixture.on("restore"));
    assert.match(
      seen.state === "refuse" ? seen.why : seen.state,
      /the journal has no record of step snapshot, so stage backup has to run first/,
    );
  });

  it("requires the unseal key's test on file storage for migration method migrate, even if a snapshot was verified", async () => {
    const fixture = new StepFixture("stop").release({}, true);
    for (const step of ["file-copy", "inventory-cutover", "trial-cutover", "snapshot"])
      await fixture.done(step);
    const seen = await stop.observe(fixture.context);
    assert.deepEqual([seen.state, seen.state === "refuse" && seen.hazard], ["refuse", "F72"]);
  });
});

describe("step stop, if somebody has resumed Flux's Kustomization (hazard F53),", () => {
  it("refuses before it scales down, because Flux would start the server again", async () => {
    const fixture = (await pausedFixture()).statefulSet(1).pod0("rev-1");
    await fixture.kube.mergePatch(RELEASE, { spec: { values: { server: { ha: null } } } });
    for (const step of ["file-copy", "inventory-cutover", "trial-cutover"]) await fixture.done(step);
    await fixture.provenKey();
    await resumeAs(fixture, OWNER);
    await refuses(fixture.runAs(stop), "F53", /kustomizations\/apps/);
    assert.deepEqual(fixture.kube.writesTo(SCALE), []);
  });
});

describe("step stop, if the Kubernetes node of openbao-0 is lost,", () => {
  it("times out with the pod's name, and step carry then refuses to use the volume (F41)", async () => {
    const fixture = await new StepFixture("stop").release({}, true).rendered("raft").done("file-copy");
    await (await fixture.provenKey()).tried();
    // No kubelet ends the pod, so it remains after the StatefulSet is scaled to 0.
    fixture.kube.onWrite(({ path }) => void (path.endsWith("/scale") && fixture.statefulSet(0)));
    await assert.rejects(fixture.run(stop), /waited 1 s for openbao-0 to be gone/);
    // Ignore the Job that step stop started beside the server. It does nothing until it is told to begin.
    fixture.kube.writes.length = 0;
    await refuses(fixture.runAs(carry), "F22");
    assert.deepEqual(fixture.kube.writes, []);
  });
});

describe("step stop in a restore, if the Kubernetes node of a follower is lost,", () => {
  it("counts the servers as stopped although that follower's pod remains after the scale to 0 (F41)", async () => {
    const fixture = await threeNodes("stop", 2);
    fixture.statefulSet(0);
    await stop.act(fixture.context);
    assert.deepEqual(await stop.verify(fixture.context), { replicas: 0 });
  });
});
