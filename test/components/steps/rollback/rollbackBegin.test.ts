import assert from "node:assert/strict";
import { isPaused } from "../../../../components/release/pause/pauseRecord.ts";
import { rollbackBegin } from "../../../../components/steps/rollback/rollbackBegin.ts";
import { APPLYING_ANNOTATION } from "../../../../components/release/release.ts";
import type { MethodName } from "../../../../components/config/migrationMethod.ts";
import {
  RAFT_VALUES,
  StepFixture,
  RELEASE,
  JOBS,
  pausedOnRaft,
} from "../../../support/fixtures/stepContext.ts";
import { annotated, moved, noServer, OLD_VALUES } from "../../../support/fixtures/rollbackFixture.ts";
import { findsDone, refusesToAct } from "../../../support/refuses.ts";
import { type HelmRelease, fluxRelease } from "../../../../components/release/flux/helmRelease.ts";

describe("a rollback is refused (hazard F67)", () => {
  it("once the migration has landed, and the error says which writes would be lost", async () => {
    const fixture = await moved("rollback-begin").done("stop");
    await fixture.done("resume");
    const { message } = await refusesToAct(rollbackBegin, fixture, "F79");
    assert.match(
      message,
      /made permanent by stage land.*old store was last written at .* ago.*every write since then would be lost/,
    );
  });

  it("once stage land has begun, because Flux may already have been resumed", async () =>
    refusesToAct(rollbackBegin, await moved("rollback-begin").wrote("resume", "act"), "F79"));

  it("if the journal is lost, the release is not paused, and the server is on Raft", () =>
    refusesToAct(rollbackBegin, new StepFixture("rollback-begin").onRaft().release(RAFT_VALUES), "F79"));

  it("if there is no record of the old Helm values (hazard I1)", () =>
    refusesToAct(rollbackBegin, pausedOnRaft("rollback-begin"), "F96"));
});

describe("a rollback without the record of the old values (hazard F67)", () => {
  const marked = () => pausedOnRaft("rollback-begin");

  it("does not advise starting the old file storage if the journal records no stop, because the migration has landed", async () => {
    const { message } = await refusesToAct(rollbackBegin, marked(), "F96");
    assert.match(message, /has completed the migration, and the old store lacks everything written since/);
    assert.doesNotMatch(message, /by hand/);
  });

  it("explains how to restore the values by hand if the journal records the stop", async () => {
    const { message } = await refusesToAct(rollbackBegin, await marked().done("stop"), "F96");
    assert.match(message, /by hand as .* leave the release paused/);
  });
});

describe("a rollback", () => {
  it("begins with an entry in the journal, so that a second run finds step rollback-begin done", async () => {
    const fixture = moved("rollback-begin");
    assert.equal((await fixture.run(rollbackBegin)).result, "done");
    fixture.kube.writes.length = 0;
    await findsDone(rollbackBegin, fixture);
  });

  it("repeats step rollback-begin if it was interrupted or a later step may have started Jobs that write (hazard F22)", async () => {
    const fixture = await moved("rollback-begin").wrote("rollback-begin", "act");
    assert.equal((await rollbackBegin.observe(fixture.context)).state, "todo");
    await fixture.done("rollback-begin");
    assert.equal((await rollbackBegin.observe(fixture.context)).state, "done");
    // The rollback was cancelled, and the migration has started Jobs since.
    await fixture.wrote("reseed-jobs", "act");
    assert.equal((await rollbackBegin.observe(fixture.context)).state, "todo");
  });

  it("begins, and pauses Flux again, if a run was killed while Flux was briefly resumed to apply values (hazard F67)", async () => {
    const fixture = annotated(moved("rollback-begin"), { [APPLYING_ANNOTATION]: "a dead run" });
    fixture.kube.patch(RELEASE, { spec: { suspend: false } });
    await fixture.run(rollbackBegin);
    assert.equal(isPaused(fluxRelease(fixture.kube.peek<HelmRelease>(RELEASE)!)), true);
  });
});

describe("a rollback after a migration method other than migrate (F67)", () => {
  const begins = async (method: MethodName, storage: string | undefined) => {
    const fixture = moved("rollback-begin");
    // The server is on Raft in every case. Only the journal says what the source used.
    if (storage !== undefined) await fixture.wrote("set-aside", "act", { storage });
    const seen = await rollbackBegin.observe(fixture.on(method));
    return seen.state === "refuse" ? seen.hazard : seen.state;
  };

  it("is allowed after a reseed or a restore from a snapshot file if the source used file storage", async () => {
    assert.equal(await begins("reseed", "file"), "todo");
    assert.equal(await begins("restore-file", "file"), "todo");
  });

  it("is refused if the source used Raft, if its storage type was not recorded, or if the method is none", async () => {
    for (const method of ["none", "restore", "restore-file", "reseed"] as const)
      for (const storage of ["raft", undefined]) assert.equal(await begins(method, storage), "F80", method);
    assert.equal(await begins("none", "file"), "F80");
  });

  for (const step of ["set-aside", "restore", "init"]) {
    it(`is refused once step ${step} has begun, even if the config now says migrate`, async () =>
      refusesToAct(rollbackBegin, await moved("rollback-begin").wrote(step, "act"), "F80"));
  }
});

describe("step rollback-begin", () => {
  it("removes a copy Job that is still running instead of waiting for it while the server is down (hazard F17)", async () => {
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
