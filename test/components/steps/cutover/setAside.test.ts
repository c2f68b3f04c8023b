import assert from "node:assert/strict";
import { setAside } from "../../../../components/steps/cutover/setAside.ts";
import { StepFixture, pausedOnRaft } from "../../../support/fixtures/stepContext.ts";
import { refuses, refusesToAct } from "../../../support/refuses.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { jobsEnd } from "../../../support/fakes/jobsEnd.ts";
import { resultOf } from "../../../../components/run/state/readState.ts";

describe("step set-aside refuses before it writes anything", () => {
  it("if the server is still running on the old store (F22)", () =>
    refusesToAct(setAside, pausedOnRaft("set-aside"), "F22", "restore"));

  it("if a restore has no snapshot of the stopped store yet (H2)", () =>
    refusesToAct(setAside, pausedOnRaft("set-aside").stopped(), "F72", "restore"));
});

describe("step set-aside (F67)", () => {
  it("records whether the old server used file storage or Raft before it moves the store", async () => {
    const fixture = new StepFixture("set-aside").release({}, true).stopped();
    await fixture.done("final-snapshot");
    for (const storage of ["file", "raft"] as const) {
      const seen = await setAside.observe(fixture.rendered(storage).on("reseed"));
      assert.deepEqual(seen, { state: "todo", observed: { storage } });
    }
  });
});

describe("step set-aside, when its Job refuses,", () => {
  for (const [exitCode, hazard, movedNothing] of [
    [20, "F19", true],
    [21, "F93", true],
    [23, "F19", false],
  ] as const)
    it(`${movedNothing ? "records" : "does not record"} in the journal that no file was moved if the Job's exit code is ${exitCode}, for ${movedNothing ? "leftovers of another migration" : "files in both the old and the new place"}`, async () => {
      const fixture = jobsEnd(pausedOnRaft("set-aside").stopped().rendered("raft"), exitCode, {
        problem: "x",
      });
      await refuses(runPhases(setAside, fixture.on("reseed")), hazard);
      const entries = await fixture.context.journal.entries();
      assert.equal(
        entries.some(({ observed }) => "moved" in observed && observed.moved === 0),
        movedNothing,
      );
      assert.equal(await resultOf(fixture.context, "set-aside"), undefined);
    });
});
