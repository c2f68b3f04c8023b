import assert from "node:assert/strict";
import type { Screen } from "../../../../components/gate/approval/boundPlan.ts";
import { screenOf } from "../../../../components/gate/approval/screen.ts";
import { FINAL_STAGE_VARIABLE } from "../../../../components/gate/approval/finalStage.ts";
import { runGate } from "../../../../components/gate/gate.ts";
import { placeOf, statusOf } from "../../../../components/gate/status/status.ts";
import { configOf, standaloneFixture, type GateFixture } from "../../../support/fixtures/gateFixture.ts";
import { UNTIL_BACKUP, withJournal } from "../../../support/fixtures/movedStates.ts";
import { keepEnvironment } from "../../../support/keptEnvironment.ts";

const TARGET = { stack: "prod", context: "eu" };

async function screenIn(
  fixture: GateFixture,
  values: Record<string, unknown>,
  goal = "verify",
): Promise<Screen> {
  process.env[FINAL_STAGE_VARIABLE] = goal;
  const asked = configOf(values);
  const gate = await runGate({ ok: true, config: asked }, fixture.access);
  const status = statusOf(gate.state, gate.config, TARGET);
  const report = { ...gate.report, status, place: placeOf(gate.config, TARGET) };
  return screenOf({ ...gate, report }, asked, "eu / openbao / openbao");
}

const flat = (lines: readonly string[] = []): string => lines.join(" ").replace(/\s+/g, " ");

describe("the screen of a preview in a multi-stage run", () => {
  keepEnvironment(FINAL_STAGE_VARIABLE);

  it("describes all stages at the start, and announces that the user is asked again before the outage", async () => {
    const screen = await screenIn(standaloneFixture(), { stage: "network" });
    assert.match(flat(screen.findings), /Nothing stops stages network to verify\./);
    assert.match(flat(screen.changes), /server\.ha\.replicas: .* -> 3/);
    assert.match(
      flat(screen.briefing),
      /^Stage network .* Stage backup .* Stage cutover .* Stage replicas .* Stage verify .* Outage from when .* Rollback possible .* asked once more/,
    );
    assert.deepEqual(
      [screen.question, screen.stopsServer],
      ["Run stages network to verify on eu / openbao / openbao?", false],
    );
  });

  it("shows the counted storage entries before the outage, and keeps the hash that identifies what the user has approved, unless the config changes", async () => {
    const first = await screenIn(standaloneFixture(), { stage: "network" });
    const fixture = withJournal(standaloneFixture(), UNTIL_BACKUP);
    const second = await screenIn(fixture, { stage: "cutover" });
    assert.match(flat(second.briefing), /^Stage cutover .* counted 6,184 storage entries/);
    assert.doesNotMatch(flat(second.briefing), /asked once more/);
    assert.deepEqual(
      [second.question, second.stopsServer, second.subject],
      ["Stop the server of eu / openbao / openbao?", true, first.subject],
    );
    const alone = await screenIn(fixture, { stage: "cutover", replicas: 1 });
    assert.notEqual(alone.subject, first.subject);
    assert.match(flat(alone.briefing), /again while stage verify restarts the only node/);
  });

  it("blocks the first stage because of a later stage's finding, but only if the run includes that later stage", async () => {
    const fixture = standaloneFixture();
    fixture.patch("/api/v1/persistentvolumes/pv-data-0", {
      spec: { persistentVolumeReclaimPolicy: "Delete" },
    });
    const blocked = await screenIn(fixture, { stage: "network" });
    assert.equal(blocked.question, undefined);
    assert.match(
      flat(blocked.findings),
      /Fix these first: - reclaim-policy: .* npm run stage -- prod verify$/,
    );
    const short = await screenIn(fixture, { stage: "network" }, "backup");
    assert.notEqual(short.question, undefined);
    assert.ok(short.warnings?.some(({ key }) => key.startsWith("reclaim-policy ")));
  });
});
