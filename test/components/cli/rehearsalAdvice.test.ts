import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { rehearsalAdvice } from "../../../components/cli/rehearsalAdvice.ts";
import { readStatus } from "../../../components/cli/statusCommand.ts";
import { programDigest } from "../../../components/run/evidence/programDigest.ts";
import { evidence, PLAN } from "../../support/fixtures/evidenceBuilder.ts";
import { configOf, standaloneFixture } from "../../support/fixtures/gateFixture.ts";
import { sealedInCutover, UNTIL_BACKUP, withJournal } from "../../support/fixtures/movedStates.ts";
import { tempFolder } from "../../support/tempFolder.ts";

const RECENT = "2026-11-24T08:30:00.000Z";

async function advice(kept?: object, values: Record<string, unknown> = {}, fixture = standaloneFixture()) {
  const folder = tempFolder("project");
  if (kept !== undefined) writeFileSync(join(folder, "rehearsal.prod.evidence.json"), JSON.stringify(kept));
  const config = configOf({ rehearsal: {}, ...values });
  return rehearsalAdvice(folder, config, await readStatus(config, fixture.access, "prod"));
}

describe("the advice of status about the rehearsal", () => {
  const plan = () => ({ ...PLAN, program: programDigest() });

  it("is the command rehearse, until the project folder has valid rehearsal evidence", async () => {
    assert.deepEqual((await advice())?.commands, [{ tool: "own", verb: "rehearse", args: [] }]);
    assert.equal(await advice(evidence(RECENT, plan())), undefined);
  });

  it("says why existing evidence does not count: it is too old, from another version, or lacks a stage", async () => {
    assert.match((await advice(evidence("2026-11-01T00:00:00.000Z", plan())))!.text, /more than 168 h old/);
    assert.match((await advice(evidence(RECENT)))!.text, /^The last rehearsal used another version/);
    assert.match(
      (await advice(evidence(RECENT, plan(), ["backup"])))!.text,
      /that stage network was rehearsed/,
    );
  });

  it("is left out for a rehearsal's own stack, with a waiver, after stage backup has passed, and during an outage", async () => {
    const waivers = [{ check: "rehearsal-evidence", reason: "one cluster", expires: "2026-11-24" }];
    assert.equal(await advice(undefined, { rehearsal: { throwAway: true } }), undefined);
    assert.equal(await advice(undefined, { waivers }), undefined);
    assert.equal(await advice(undefined, {}, withJournal(standaloneFixture(), UNTIL_BACKUP)), undefined);
    assert.equal(await advice(evidence(RECENT), {}, sealedInCutover()), undefined);
  });
});
