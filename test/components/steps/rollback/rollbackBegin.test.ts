import assert from "node:assert/strict";
import { isPaused } from "../../../../components/release/pause/pauseRecord";
import { rollbackBegin } from "../../../../components/steps/rollback/rollbackBegin";
import { APPLYING_ANNOTATION } from "../../../../components/release/release";
import type { MethodName } from "../../../../components/config/migrationMethod";
import { RAFT_VALUES, StepFixture, RELEASE, JOBS, pausedOnRaft } from "../../../support/fixtures/stepContext";
import { annotated, moved, noServer, OLD_VALUES } from "../../../support/fixtures/rollbackFixture";
import { findsDone, refusesToAct } from "../../../support/refuses";
import { type HelmRelease, fluxRelease } from "../../../../components/release/flux/helmRelease";

describe("a rollback is refused (hazard F67)", () => {
  it("once the move has landed, with the loss stated", async () => {
    const fixture = await moved("rollback-begin").done("stop");
    await fixture.done("resume");
    const { message } = await refusesToAct(rollbackBegin, fixture, "F79");
    assert.match(
      message,
      /made permanent by stage land.*file storage was last written at .* ago.*every write since then would be lost/,
    );
  });

  it("once landing has begun: Flux may have its work back already", async () =>
    refusesToAct(rollbackBegin, await moved("rollback-begin").wrote("resume", "act"), "F79"));

  it("when a journal that is lost says nothing, and the pause is gone while the server is on Raft", () =>
    refusesToAct(rollbackBegin, new StepFixture("rollback-begin").onRaft().release(RAFT_VALUES), "F79"));

  it("when nobody knows the old values (hazard I1)", () =>
    refusesToAct(rollbackBegin, pausedOnRaft("rollback-begin"), "F96"));
});

describe("a rollback without the record of the old values (hazard F67)", () => {
  const marked = () => pausedOnRaft("rollback-begin");

  it("tells nobody to start the old storage where the journal knows of no stop: the move has landed", async () => {
    const { message } = await refusesToAct(rollbackBegin, marked(), "F96");
    assert.match(message, /has completed the migration, and the file storage lacks everything written since/);
    assert.doesNotMatch(message, /by hand/);
  });

  it("says how they come back where it does", async () => {
    const { message } = await refusesToAct(rollbackBegin, await marked().done("stop"), "F96");
    assert.match(message, /by hand as .* leave the release paused/);
  });
});

describe("a rollback", () => {
  it("begins with a mark in the journal, which a second run finds", async () => {
    const fixture = moved("rollback-begin");
    assert.equal((await fixture.run(rollbackBegin)).result, "done");
    fixture.kube.writes.length = 0;
    await findsDone(rollbackBegin, fixture);
  });

  it("waits again for a Job that writes: the pause alone is not all of it (hazard F22)", async () => {
    const fixture = await moved("rollback-begin").wrote("rollback-begin", "act");
    assert.equal((await rollbackBegin.observe(fixture.context)).state, "todo");
    await fixture.done("rollback-begin");
    assert.equal((await rollbackBegin.observe(fixture.context)).state, "done");
    // It was called off, and the way forward has started Jobs since.
    await fixture.wrote("reseed-jobs", "act");
    assert.equal((await rollbackBegin.observe(fixture.context)).state, "todo");
  });

  it("begins where a run died while Flux was let to apply once: that is no landed move (hazard F67)", async () => {
    const fixture = annotated(moved("rollback-begin"), { [APPLYING_ANNOTATION]: "a dead run" });
    fixture.kube.patch(RELEASE, { spec: { suspend: false } });
    await fixture.run(rollbackBegin);
    assert.equal(isPaused(fluxRelease(fixture.kube.peek<HelmRelease>(RELEASE)!)), true);
  });
});

describe("a rollback of another migration method than migrate (F67)", () => {
  const begins = async (method: MethodName, storage: string | undefined) => {
    const fixture = moved("rollback-begin");
    // What it serves from now is Raft in any case.
    if (storage !== undefined) await fixture.wrote("set-aside", "act", { storage });
    const seen = await rollbackBegin.observe(fixture.on(method));
    return seen.state === "refuse" ? seen.hazard : seen.state;
  };

  it("goes back to file storage, which a reseed or a snapshot at hand leaves where it is", async () => {
    assert.equal(await begins("reseed", "file"), "todo");
    assert.equal(await begins("restore-file", "file"), "todo");
  });

  it("is refused where the source was on Raft, or nothing says what it was on", async () => {
    for (const method of ["none", "restore", "restore-file", "reseed"] as const)
      for (const storage of ["raft", undefined]) assert.equal(await begins(method, storage), "F80", method);
    assert.equal(await begins("none", "file"), "F80");
  });

  for (const step of ["set-aside", "restore", "init"]) {
    it(`is refused once step ${step} has acted, though the config says migrate by now`, async () =>
      refusesToAct(rollbackBegin, await moved("rollback-begin").wrote(step, "act"), "F80"));
  }
});

describe("the Jobs of a rollback", () => {
  it("do not wait for such a carry, which may work on for an hour while the server is down (hazard F17)", async () => {
    const fixture = noServer(new StepFixture("rollback-begin").release(OLD_VALUES, true).rendered("file"));
    await fixture.done("stop");
    await fixture.wrote("carry", "act");
    const labels = { "app.kubernetes.io/managed-by": "openbao-raft-migration" };
    const left = { metadata: { name: "openbao-raft-carry", labels }, status: { active: 1 } };
    fixture.kube.put(`${JOBS}/openbao-raft-carry`, left);
    await fixture.run(rollbackBegin);
    assert.equal(fixture.kube.peek(`${JOBS}/openbao-raft-carry`), undefined);
  });
});
