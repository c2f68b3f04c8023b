import assert from "node:assert/strict";
import { briefingOf } from "../../../../components/gate/approval/briefing.ts";
import { formatReport } from "../../../../components/gate/report.ts";
import {
  configOf,
  raftFixture,
  standaloneFixture,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import { withJournal } from "../../../support/fixtures/movedStates.ts";

const otherFiles = { data: { count: 1, first: [{ name: "logs/", kind: "other" }] } };

async function screens(fixture: GateFixture, observed: Record<string, unknown>): Promise<string[]> {
  const config = configOf({ stage: "cutover" });
  const { report, state } = await withJournal(fixture, [["file-copy", "done", observed]]).gate(config);
  const { lines, outage = [] } = briefingOf(state, config);
  return [formatReport(report), lines.join("\n"), outage.join("\n")];
}

describe("files on the first server's volume that are not storage entries", () => {
  it("are named in the preview and in the question before the outage", async () => {
    for (const screen of await screens(standaloneFixture(), { otherFiles }))
      assert.match(screen, /^ {2}- data volume: "logs\/"$/m);
  });

  it("are not mentioned in the preview or in the question before the outage if the journal records none, or if the server is on Raft", async () => {
    const shown = [await screens(standaloneFixture(), {}), await screens(raftFixture(), { otherFiles })];
    assert.doesNotMatch(shown.join(), /not storage entries/);
  });
});
