import assert from "node:assert/strict";
import { briefingOf } from "../../../../components/gate/approval/briefing";
import { configOf, standaloneFixture } from "../../../support/fixtures/gateFixture";
import { withJournal } from "../../../support/fixtures/movedStates";

async function questionAfter(trial: Record<string, unknown>): Promise<string> {
  const config = configOf({ stage: "cutover" });
  const { state } = await withJournal(standaloneFixture(), [["trial", "done", trial]]).gate(config);
  return (briefingOf(state, config).outage ?? []).join(" ").replace(/ +/g, " ");
}

describe("the question before the cutover", () => {
  it("says how many needed files the trial migration could not test, and where they are named", async () =>
    assert.match(await questionAfter({ needsNotProven: 2 }), /Not proven .* 2 files .*warning I52/));

  it("has no such line if the trial migration has tested every file", async () =>
    assert.doesNotMatch(await questionAfter({}), /I52/));
});
