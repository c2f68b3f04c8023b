import assert from "node:assert/strict";
import { runPhases } from "../../../../components/steps/runStep";
import { roll } from "../../../../components/steps/cutover/roll";
import {
  JOBS,
  RAFT_VALUES,
  StepFixture,
  SCALE,
  POD,
  pausedOnRaft,
} from "../../../support/fixtures/stepContext";
import { jobsEnd } from "../../../support/jobsEnd";
import { refuses, refusesToAct } from "../../../support/refuses";
import { scalings } from "../../../support/fixtures/stepFixtures";

/** The cluster after the flip: the template is new, the pod is not. */
function flipped(): StepFixture {
  return new StepFixture("roll").release(RAFT_VALUES, true).statefulSet(1, "rev-2").pod0("rev-1");
}

/** What the StatefulSet's controller does once the pod is gone. */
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

/** The StatefulSet's controller under a scaling, and the order of what was done. */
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

describe("step roll, since updateStrategy OnDelete replaces no pod (hazards I4, I40)", () => {
  for (const [what, fixture] of [
    ["of the old revision", flipped],
    ["of the new revision that started on the old ConfigMap", () => flipped().pod0("rev-2")],
    ["of the old revision that does not answer", () => silent(flipped())],
  ] as const)
    it(`stops a pod ${what}, and carries over what it has taken before Raft starts (F68)`, async () => {
      const done = scaled(jobsEnd(fixture(), 0, { entries: 6 }));
      const { result, observed } = await done.fixture.run(roll);
      assert.equal(result, "done");
      assert.deepEqual(done.acts, ["0", "openbao-raft-carry", "1"]);
      assert.deepEqual(observed, { storageType: "raft", revision: "rev-2", node: "node-1" });
      assert.equal((await done.fixture.context.journal.done("carry"))?.observed["entries"], 6);
    });

  it("starts no Raft server where the file storage and the copy were both written to (F68)", async () => {
    const { fixture, acts } = scaled(jobsEnd(flipped(), 25, {}));
    await refuses(fixture.run(roll), "F68");
    assert.deepEqual(acts, ["0", "openbao-raft-carry"]);
  });

  it("goes on with a copy on which a server has run, when nothing came to the file storage since (F68)", async () => {
    const { fixture, acts } = scaled(jobsEnd(silent(flipped()), 26, {}));
    assert.equal((await fixture.run(roll)).result, "done");
    assert.deepEqual(acts, ["0", "openbao-raft-carry", "1"]);
  });

  it("starts a server that a killed run has left stopped, once the Job has looked at its volume (F1, F68)", async () => {
    const left = (await flipped().done("carry")).statefulSet(0, "rev-2").noPod();
    const { fixture, acts } = scaled(jobsEnd(left, 0, { entries: 6 }));
    assert.equal((await fixture.run(roll)).result, "done");
    assert.deepEqual(acts, ["0", "openbao-raft-carry", "1"]);
  });

  it("starts none that was left stopped where the volume was not prepared (F40)", async () => {
    const { fixture, acts } = scaled(flipped().statefulSet(0, "rev-2").noPod());
    await assert.rejects(fixture.run(roll), /waited .* for pod openbao-0/);
    assert.deepEqual(acts, []);
  });

  it("starts a server that was left stopped on the volume that set-aside has emptied (F1)", async () => {
    const left = (await flipped().done("set-aside")).statefulSet(0, "rev-2").noPod();
    const { fixture, acts } = scaled(left, (one) => one.onRaft({ initialized: false, sealed: true }));
    assert.equal((await runPhases(roll, fixture.on("restore"))).result, "done");
    assert.deepEqual(acts, ["1"]);
  });

  it("leaves a server to the later step that stopped it, though it runs again itself: a newer program does that (F1)", async () => {
    const left = (await (await flipped().done("set-aside")).done("roll")).statefulSet(0, "rev-2").noPod();
    assert.equal((await runPhases(roll, left.on("restore"))).result, "already-done");
  });

  it("replaces a pod of the old revision that is on Raft already, that one by its uid: its template is not the one that was looked at", async () => {
    const fixture = flipped().onRaft();
    const removed = remakes(fixture, () => undefined);
    const { result, observed } = await fixture.run(roll);
    assert.equal(result, "done");
    assert.deepEqual(removed, [{ preconditions: { uid: "uid-0" } }]);
    assert.deepEqual(observed, { storageType: "raft", revision: "rev-2", node: "node-1" });
  });

  it("is not done while openbao-0 serves from file storage, whatever its revision says", async () => {
    const { fixture } = scaled(jobsEnd(flipped(), 0, { entries: 5 }), () => undefined);
    await assert.rejects(fixture.run(roll), {
      name: "Refused",
      message: /openbao-0 runs on storage "file" after its restart, expected "raft"/,
    });
  });

  it("replaces a pod whose server ended again and again: it would start only minutes later (F24)", async () => {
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
  it("roll: the Raft store is empty and is never initialised over the data (hazards I2, F56)", () =>
    refusesToAct(roll, new StepFixture("roll").onRaft({ initialized: false, sealed: true }), "I2"));

  it("roll: an empty store that nobody prepared is never waited for (I2)", () =>
    refusesToAct(
      roll,
      new StepFixture("roll").onRaft({ initialized: false, sealed: true }),
      "I2",
      "restore",
    ));

  it("roll: an empty store on a path that keeps its data (I2)", async () =>
    refusesToAct(
      roll,
      await new StepFixture("roll").onRaft({ initialized: false, sealed: true }).done("set-aside"),
      "I2",
      "none",
    ));
});

describe("a StatefulSet that somebody has scaled down", () => {
  it("is not scaled down by step roll, for an openbao-0 that is silent: that would cost the quorum (F1)", async () => {
    const fixture = jobsEnd(new StepFixture("roll").release(RAFT_VALUES, true), 26, {});
    fixture.statefulSet(3, "rev-2").pod0("rev-1");
    for (const step of ["carry", "roll", "follower-2"]) await fixture.done(step);
    fixture.servers["openbao-0"] = { ...fixture.servers["openbao-0"]!, up: false };
    const counts = scalings(fixture);
    assert.equal((await fixture.run(roll)).result, "already-done");
    assert.deepEqual(counts, []);
  });

  it("to one, and has mended its template for a follower: step roll does not restart the only server (F42)", async () => {
    const fixture = pausedOnRaft("roll").statefulSet(1, "rev-2");
    assert.equal((await roll.observe((await fixture.done("roll")).context)).state, "done");
  });
});
