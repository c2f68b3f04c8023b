import assert from "node:assert/strict";
import {
  OUTAGE_BEGINS,
  OUTAGE_ENDS,
  repeatOutageNotice,
  RESTART_BEGINS,
} from "../../../components/run/outageNotice.ts";
import type { Step } from "../../../components/run/step.ts";
import { runWithNext } from "../../../components/steps/runStep.ts";
import { StepFixture } from "../../support/fixtures/stepContext.ts";

/** Runs a step that only logs, as if in a new process. Returns the first line of each message. */
async function run(fixture: StepFixture, id: string, state: "todo" | "done" = "todo"): Promise<string[]> {
  const step: Step = {
    id,
    reads: [],
    observe: () => Promise.resolve({ state, observed: {} }),
    act: (ctx) => Promise.resolve(ctx.log("acting")),
    verify: () => Promise.resolve({}),
  };
  fixture.said.length = 0;
  await runWithNext(
    step,
    id,
    () => fixture.with({ step: id }),
    () => undefined,
  );
  return fixture.said.map((message) => message.split("\n")[0]!);
}

describe("the notice that OpenBao is down", () => {
  for (const [stop, between, unseal] of [
    ["stop", "roll", "unseal-0"],
    ["rollback-stop", "rollback-values", "rollback-unseal"],
  ] as const) {
    it(`is logged with the status command before each step that follows step ${stop}, until step ${unseal} announces the end of the outage`, async () => {
      const fixture = await new StepFixture(stop).done(stop);
      assert.deepEqual(await run(fixture, between), [OUTAGE_BEGINS, "acting"]);
      assert.match(
        fixture.said[0]!,
        /stays down.*\n {2}npm run status -- prod\nHelp in an outage: docs\/emergency.md$/,
      );
      assert.deepEqual(await run(fixture, unseal), [OUTAGE_BEGINS, "acting", OUTAGE_ENDS]);
      assert.deepEqual(await run(fixture, unseal, "done"), []);
      assert.deepEqual(await run(fixture, between), ["acting"]);
    });
  }

  for (const sealed of [true, false])
    it(`${sealed ? "speaks of a restart" : "is not logged"} if the init container has copied the data and the server is ${sealed ? "sealed" : "unsealed"}`, async () => {
      const fixture = new StepFixture("flip");
      await fixture.context.journal.append({ step: "stop", beat: "done", observed: { copiesInPod: true } });
      const request = () => Promise.resolve({ status: 200, body: { initialized: true, sealed } });
      await repeatOutageNotice({
        ...fixture.context,
        bao: () => ({ where: "pod", request, close: () => undefined }),
      });
      assert.deepEqual(
        fixture.said.map((text) => text.split("\n")[0]),
        sealed ? [RESTART_BEGINS] : [],
      );
    });

  it("is not logged by a rollback that has stopped no server", async () => {
    assert.deepEqual(await run(new StepFixture("rollback-values"), "rollback-values"), ["acting"]);
  });

  for (const [found, observed, notice] of [
    ["running on the old storage after a rollback by hand", { note: "it runs on the old storage" }, []],
    ["stopped by a failed cutover", { replicas: 0 }, [OUTAGE_BEGINS]],
  ] as const)
    it(`is ${notice.length === 0 ? "not logged" : "logged"} by a rollback that finds the server ${found}`, async () => {
      const fixture = new StepFixture("rollback-stop");
      await fixture.context.journal.append({ step: "rollback-stop", beat: "found", observed });
      assert.deepEqual(await run(fixture, "rollback-values"), [...notice, "acting"]);
    });

  it("is followed by the end of the outage even if key holders have unsealed the server between two runs", async () => {
    assert.deepEqual(await run(await new StepFixture("stop").done("stop"), "unseal-0", "done"), [
      OUTAGE_ENDS,
    ]);
  });
});
