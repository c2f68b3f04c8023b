import assert from "node:assert/strict";
import { setAside } from "../../../../components/steps/cutover/setAside";
import { StepFixture, pausedOnRaft } from "../../../support/fixtures/stepContext";
import { refuses, refusesToAct } from "../../../support/refuses";
import { runPhases } from "../../../../components/steps/runStep";
import { jobsEnd } from "../../../support/jobsEnd";

describe("step set-aside refuses before it writes", () => {
  it("set-aside: the server runs on that store (F22)", () =>
    refusesToAct(setAside, pausedOnRaft("set-aside"), "F22", "restore"));

  it("set-aside: no snapshot of the stopped store is kept (H2)", () =>
    refusesToAct(setAside, pausedOnRaft("set-aside").stopped(), "F72", "restore"));
});

describe("step set-aside (F67)", () => {
  it("reads what the source is on before it is set aside", async () => {
    const fixture = new StepFixture("set-aside").release({}, true).stopped();
    await fixture.done("final-snapshot");
    for (const storage of ["file", "raft"] as const) {
      const seen = await setAside.observe(fixture.rendered(storage).on("reseed"));
      assert.deepEqual(seen, { state: "todo", observed: { storage } });
    }
  });
});

describe("a Job of step set-aside that refuses", () => {
  for (const [exitCode, hazard, movedNothing] of [
    [20, "F19", true],
    [21, "F93", true],
    [23, "F19", false],
  ] as const)
    it(`is ${movedNothing ? "" : "not "}recorded as having moved nothing: exit code ${exitCode}`, async () => {
      const fixture = jobsEnd(pausedOnRaft("set-aside").stopped().rendered("raft"), exitCode, {
        problem: "x",
      });
      await refuses(runPhases(setAside, fixture.on("reseed")), hazard);
      const entries = await fixture.context.journal.entries();
      assert.equal(
        entries.some(({ observed }) => "moved" in observed && observed.moved === 0),
        movedNothing,
      );
      assert.equal(await fixture.context.journal.done("set-aside"), undefined);
    });
});
