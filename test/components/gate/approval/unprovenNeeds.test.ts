import assert from "node:assert/strict";
import { briefingOf } from "../../../../components/gate/approval/briefing.ts";
import { configOf, standaloneFixture } from "../../../support/fixtures/gateFixture.ts";
import { withJournal } from "../../../support/fixtures/movedStates.ts";

async function questionAfter(trial: Record<string, unknown>): Promise<string> {
  const config = configOf({ stage: "cutover" });
  const { state } = await withJournal(standaloneFixture(), [["trial", "done", trial]]).gate(config);
  return (briefingOf(state, config).outage ?? []).join(" ").replace(/ +/g, " ");
}

describe("the question before the cutover", () => {
  it("says that the trial migration could not test some needed files, and refers to its warning", async () =>
    assert.match(await questionAfter({ needsNotProven: 2 }), /Not proven .* files .*warning I52/));

  it("does not mention untested files if the trial migration has tested every file", async () =>
    assert.doesNotMatch(await questionAfter({}), /I52/));
});
