import assert from "node:assert/strict";
import { labelsAt } from "../../../components/cluster/fields.ts";
import { fileCopy } from "../../../components/steps/backup/fileCopy.ts";
import { pause } from "../../../components/steps/cutover/pause.ts";
import { networkProbe } from "../../../components/steps/network/networkProbe.ts";
import type { Step } from "../../../components/run/step.ts";
import { ExternalFixture } from "../../support/fixtures/externalFixture.ts";
import { POD, StepFixture } from "../../support/fixtures/stepContext.ts";

async function labelAfter(step: Step, fixture: StepFixture): Promise<string | undefined> {
  // The step sets the label first, so it does not matter whether the fixture lets the step finish.
  await step.act(fixture.context).catch(() => undefined);
  return labelsAt(fixture.kube.peek(POD), "metadata", "labels")["openbao-active"];
}

describe("the label openbao-active on the old server's pod", () => {
  for (const step of [networkProbe, fileCopy, pause] as readonly Step[])
    it(`is set by step ${step.id} if the user applies the Helm values, so that an early merge cuts off no client`, async () => {
      assert.equal(await labelAfter(step, new ExternalFixture(step.id)), "true");
    });

  it("is not set by step pause if this program applies the Helm values", async () => {
    assert.equal(await labelAfter(pause, new StepFixture("pause")), undefined);
  });
});
