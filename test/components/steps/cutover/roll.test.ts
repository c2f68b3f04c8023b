import assert from "node:assert/strict";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { roll } from "../../../../components/steps/cutover/roll.ts";
import { LIVE_COPY } from "../../../../components/steps/cutover/runMigrateJob.ts";
import {
  JOBS,
  RAFT_VALUES,
  StepFixture,
  SCALE,
  POD,
  pausedOnRaft,
} from "../../../support/fixtures/stepContext.ts";
import { jobsEnd } from "../../../support/fakes/jobsEnd.ts";
import { refuses, refusesToAct } from "../../../support/refuses.ts";
import { scalings } from "../../../support/fixtures/stepFixtures.ts";
import { resultOf } from "../../../../components/run/state/readState.ts";

/** The cluster after step flip: the pod template is new, but the pod is still the old one. */
function flipped(): StepFixture {
  return new StepFixture("roll").release(RAFT_VALUES, true).statefulSet(1, "rev-2").pod0("rev-1");
}

/** Recreates a deleted pod, as the StatefulSet's controller does, and returns the bodies of the deletions. */
function remakes(fixture: StepFixture, made: () => unknown): readonly (object | undefined)[] {
  const removed: (object | undefined)[] = [];
  const remove = fixture.kube.remove.bind(fixture.kube);
  fixture.kube.remove = async (path, body) => {
    if (path.includes("start-test")) return remove(path, body);
    removed.push(body);
    await remove(path, body);
    fixture.pod0("rev-2", "uid-1");
    made();
  };
  return removed;
}

/** A pod that was started by hand and gives no answer. */
function silent(fixture: StepFixture): StepFixture {
  fixture.servers["openbao-0"] = { ...fixture.servers["openbao-0"]!, up: false };
  return fixture;
}

/** Reacts to scaling as the StatefulSet's controller does, and records the order of scalings and Jobs. */
function scaled(fixture: StepFixture, started: (fixture: StepFixture) => unknown = (one) => one.onRaft()) {
  const acts: string[] = [];
  fixture.kube.onWrite(({ verb, path, body }) => {
    if (verb === "create" && path === JOBS) acts.push((body as { metadata: { name: string } }).metadata.name);
    if (verb !== "mergePatch" || path !== SCALE) return;
    const { replicas } = (body as { spec: { replicas: number } }).spec;
    acts.push(String(replicas));
    fixture.statefulSet(replicas, "rev-2");
    if (replicas === 0) fixture.noPod();
    else started(fixture.pod0("rev-2", "uid-1"));
  });
  return { fixture, acts };
}

describe("step roll (hazards I4, I40)", () => {
  for (const [what, fixture] of [
    ["of the old revision", flipped],
    ["of the new revision that started on the old ConfigMap", () => flipped().pod0("rev-2")],
    ["of the old revision that does not answer", () => silent(flipped())],
  ] as const)
    it(`stops a pod ${what}, and copies the old store again before it starts Raft (F68)`, async () => {
      const done = scaled(jobsEnd(fixture(), 0, { entries: 6 }));
      const { result, observed } = await done.fixture.run(roll);
      assert.equal(result, "done");
      assert.deepEqual(done.acts, ["0", "openbao-raft-carry", "1"]);
      assert.deepEqual(observed, { storageType: "raft", revision: "rev-2", node: "node-1" });
      assert.equal((await resultOf(done.fixture.context, "carry"))?.observed["entries"], 6);
    });

  it("refuses to start the server on Raft if both the file storage and its Raft copy were written to (F68)", async () => {
    const { fixture, acts } = scaled(jobsEnd(flipped(), 25, {}));
    await refuses(fixture.run(roll), "F68");
    assert.deepEqual(acts, ["0", "openbao-raft-carry"]);
  });

  it("keeps a Raft copy on which a server has run, if the file storage has not changed since (F68)", async () => {
    const { fixture, acts } = scaled(jobsEnd(silent(flipped()), LIVE_COPY, {}));
    assert.equal((await fixture.run(roll)).result, "done");
    assert.deepEqual(acts, ["0", "openbao-raft-carry", "1"]);
  });

  it("starts a server that a killed run has left stopped, after the copy Job has checked its volume (F1, F68)", async () => {
    const left = (await flipped().done("carry")).statefulSet(0, "rev-2").noPod();
    const { fixture, acts } = scaled(jobsEnd(left, 0, { entries: 6 }));
    assert.equal((await fixture.run(roll)).result, "done");
    assert.deepEqual(acts, ["0", "openbao-raft-carry", "1"]);
  });

  it("does not start a stopped server whose volume no earlier step has prepared (F40)", async () => {
    const { fixture, acts } = scaled(flipped().statefulSet(0, "rev-2").noPod());
    await assert.rejects(fixture.run(roll), /waited .* for pod openbao-0/);
    assert.deepEqual(acts, []);
  });

  it("starts a server that was left stopped on the volume that step set-aside has emptied (F1)", async () => {
    const left = (await flipped().done("set-aside")).statefulSet(0, "rev-2").noPod();
    const { fixture, acts } = scaled(left, (one) => one.onRaft({ initialized: false, sealed: true }));
    assert.equal((await runPhases(roll, fixture.on("restore"))).result, "done");
    assert.deepEqual(acts, ["1"]);
  });

  it("does not start a server that a later step has stopped, when a newer release runs the step again (F1)", async () => {
    const left = (await (await flipped().done("set-aside")).done("roll")).statefulSet(0, "rev-2").noPod();
    assert.equal((await runPhases(roll, left.on("restore"))).result, "already-done");
  });

  it("deletes a pod of the old revision that is already on Raft, with its uid as a precondition", async () => {
    const fixture = flipped().onRaft();
    const removed = remakes(fixture, () => undefined);
    const { result, observed } = await fixture.run(roll);
    assert.equal(result, "done");
    assert.deepEqual(removed, [{ preconditions: { uid: "uid-0" } }]);
    assert.deepEqual(observed, { storageType: "raft", revision: "rev-2", node: "node-1" });
  });

  it("fails if openbao-0 still runs on file storage after its restart, whatever its revision is", async () => {
    const { fixture } = scaled(jobsEnd(flipped(), 0, { entries: 5 }), () => undefined);
    await assert.rejects(fixture.run(roll), {
      name: "Refused",
      message: /openbao-0 runs on storage "file" after its restart, expected "raft"/,
    });
  });

  it("replaces a pod in CrashLoopBackOff, which would otherwise restart only minutes later (F24)", async () => {
    const fixture = silent(flipped().pod0("rev-2"));
    const pod = POD;
    const waiting = (name: string, reason: string) => ({ name, state: { waiting: { reason } } });
    const containerStatuses = [waiting("proxy", "x"), waiting("openbao", "CrashLoopBackOff")];
    fixture.kube.put(pod, { ...fixture.kube.peek(pod), status: { phase: "Running", containerStatuses } });
    const removed = remakes(fixture, () => fixture.onRaft());
    assert.equal((await fixture.run(roll)).result, "done");
    assert.deepEqual(removed, [{ preconditions: { uid: "uid-0" } }]);
  });

  it("leaves a pod alone that runs the new revision on Raft", async () => {
    const fixture = flipped().onRaft().pod0("rev-2");
    const removed = remakes(fixture, () => undefined);
    assert.equal((await fixture.run(roll)).result, "already-done");
    assert.deepEqual(removed, []);
  });
});

describe("step roll refuses before it writes", () => {
  it("if the Raft store is empty although the data should have been copied (hazards I2, F56)", () =>
    refusesToAct(roll, new StepFixture("roll").onRaft({ initialized: false, sealed: true }), "I2"));

  it("if a restore finds an empty Raft store that step set-aside has not prepared (I2)", () =>
    refusesToAct(
      roll,
      new StepFixture("roll").onRaft({ initialized: false, sealed: true }),
      "I2",
      "restore",
    ));

  it("if the Raft store is empty with migration method none, even after step set-aside (I2)", async () =>
    refusesToAct(
      roll,
      await new StepFixture("roll").onRaft({ initialized: false, sealed: true }).done("set-aside"),
      "I2",
      "none",
    ));
});

describe("step roll, when it runs again after it was done,", () => {
  it("does not scale three servers down because openbao-0 gives no answer, which would cost the quorum (F1)", async () => {
    const fixture = jobsEnd(new StepFixture("roll").release(RAFT_VALUES, true), LIVE_COPY, {});
    fixture.statefulSet(3, "rev-2").pod0("rev-1");
    for (const step of ["carry", "roll", "follower-2"]) await fixture.done(step);
    fixture.servers["openbao-0"] = { ...fixture.servers["openbao-0"]!, up: false };
    const counts = scalings(fixture);
    assert.equal((await fixture.run(roll)).result, "already-done");
    assert.deepEqual(counts, []);
  });

  it("does not restart the only server after somebody scaled to one replica and changed the pod template (F42)", async () => {
    const fixture = pausedOnRaft("roll").statefulSet(1, "rev-2");
    assert.equal((await roll.observe((await fixture.done("roll")).context)).state, "done");
  });

  it("does not restart the only server after a change of the pod template if step stop had replaced the pod", async () => {
    const fixture = flipped().onRaft();
    await fixture.context.journal.append({ step: "roll", beat: "found", observed: {} });
    const removed = remakes(fixture, () => undefined);
    assert.equal((await fixture.run(roll)).result, "already-done");
    assert.deepEqual(removed, []);
  });
});
