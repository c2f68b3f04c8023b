import assert from "node:assert/strict";
import { stop } from "../../../../../components/steps/cutover/stop";
import { runPhases } from "../../../../../components/steps/runStep";
import { carry } from "../../../../../components/steps/cutover/carry";
import { refusesToAct, refuses } from "../../../../support/refuses";
import { StepFixture, RELEASE, SCALE, pausedOnRaft } from "../../../../support/fixtures/stepContext";
import { pausedFixture, resumeAs } from "../../../../support/fixtures/pausedFixture";
import { OWNER } from "../../../../support/fixtures/ownedRelease";
import { threeNodes } from "../../../../support/fixtures/rollbackFixture";
import { underLease } from "../../../../../components/access/underLease";

describe("step stop refuses before it writes", () => {
  it("stop: Flux is not paused and would start the server again (hazard I1)", () =>
    refusesToAct(stop, new StepFixture("stop"), "F53"));

  it("stop: no file copy and no inventory are in the journal (hazard H2)", () =>
    refusesToAct(stop, new StepFixture("stop").release({}, true), "F72"));

  it("stop: a file copy alone is not enough (hazard H2)", async () =>
    refusesToAct(stop, await new StepFixture("stop").release({}, true).done("file-copy"), "F72"));

  it("stop: no key is proven to open this store (hazard F24)", async () => {
    const fixture = await new StepFixture("stop").release({}, true).done("file-copy");
    return refusesToAct(stop, await fixture.tried(), "F72");
  });

  it("stop: the key was changed after it was proven (hazard F26)", async () => {
    const fixture = await new StepFixture("stop").release({}, true).done("file-copy");
    await fixture.provenKey("0d".repeat(32));
    return refusesToAct(stop, await fixture.tried(), "F72");
  });

  it("stop: a Raft source that nobody has snapshotted is not taken for one that was moved (H2)", () =>
    refusesToAct(stop, pausedOnRaft("stop"), "F72", "restore"));

  it("stop: an inventory without a snapshot is not enough (H2)", async () =>
    refusesToAct(stop, await pausedOnRaft("stop").done("inventory-cutover"), "F72", "restore"));

  it("stop: a reseed that was not judged (I48 by H2)", async () =>
    refusesToAct(stop, await pausedOnRaft("stop").done("inventory-cutover"), "F72", "reseed"));
});

describe("the fence (hazards F4, F10)", () => {
  it("stops a step that lost the Lease before it writes anything", async () => {
    const fixture = await new StepFixture("stop").release({}, true).done("file-copy");
    await fixture.provenKey();
    await fixture.tried();
    const fence = { ...fixture.context.lease, assertHeld: () => Promise.reject(new Error("lost the Lease")) };
    await assert.rejects(runPhases(stop, underLease(fixture.context, fence)), /lost the Lease/);
    assert.deepEqual(fixture.kube.writes, []);
  });
});

describe("the key proof of file storage, on the migration methods that have none (F24)", () => {
  it("is not asked for by stop where a snapshot was proved, or the store gets new keys", async () => {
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

  it("is not taken from a snapshot that lay at hand, which may be of another store: stop refuses a restore (H2)", async () => {
    const fixture = await pausedOnRaft("stop").done("inventory-cutover");
    await fixture.done("snapshot", { file: "/tmp/at-hand.snap" });
    const seen = await stop.observe(fixture.on("restore"));
    assert.match(
      seen.state === "refuse" ? seen.why : seen.state,
      /the journal has no record of step snapshot, so stage backup has to run first/,
    );
  });

  it("is asked for by stop on migrate, whatever else was proved", async () => {
    const fixture = new StepFixture("stop").release({}, true);
    for (const step of ["file-copy", "inventory-cutover", "trial-cutover", "snapshot"])
      await fixture.done(step);
    const seen = await stop.observe(fixture.context);
    assert.deepEqual([seen.state, seen.state === "refuse" && seen.hazard], ["refuse", "F72"]);
  });
});

describe("step stop when somebody ends the pause (hazard F53)", () => {
  it("stops step stop before it scales: Flux would start the server again", async () => {
    const fixture = (await pausedFixture()).statefulSet(1).pod0("rev-1");
    await fixture.kube.mergePatch(RELEASE, { spec: { values: { server: { ha: null } } } });
    for (const step of ["file-copy", "inventory-cutover", "trial-cutover"]) await fixture.done(step);
    await fixture.provenKey();
    await resumeAs(fixture, OWNER);
    await refuses(fixture.runAs(stop), "F53", /kustomizations\/apps/);
    assert.deepEqual(fixture.kube.writesTo(SCALE), []);
  });
});

describe("a node that is lost", () => {
  it("with openbao-0 on it: the stop says for whom it waited, and no second pod mounts the volume (F41)", async () => {
    const fixture = await new StepFixture("stop").release({}, true).rendered("raft").done("file-copy");
    await (await fixture.provenKey()).tried();
    // Nobody is there to end the pod: it stays, whatever the StatefulSet says.
    fixture.kube.onWrite(({ path }) => void (path.endsWith("/scale") && fixture.statefulSet(0)));
    await assert.rejects(fixture.run(stop), /waited 1 s for openbao-0 to be gone/);
    // The Job that was started beside the server does nothing until it is told to.
    fixture.kube.writes.length = 0;
    await refuses(fixture.runAs(carry), "F22");
    assert.deepEqual(fixture.kube.writes, []);
  });
});

describe("a restore with a node lost", () => {
  it("that of a follower: the others are stopped for a snapshot at hand, also by a second run (F41)", async () => {
    const fixture = await threeNodes("stop", 2);
    fixture.statefulSet(0);
    await stop.act(fixture.context);
    assert.deepEqual(await stop.verify(fixture.context), { replicas: 0 });
  });
});
