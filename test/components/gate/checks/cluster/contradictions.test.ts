import assert from "node:assert/strict";
import { storeSettings } from "../../../../../components/run/storedSettings.ts";
import { configOf, standaloneFixture, type GateFixture } from "../../../../support/fixtures/gateFixture.ts";
import {
  landed,
  sealedInCutover,
  UNTIL_BACKUP,
  UNTIL_UNSEAL,
  withJournal,
} from "../../../../support/fixtures/movedStates.ts";
import { gateFindings, gateRow } from "../../../../support/gate/gateRow.ts";

const NONE = { carry: "none", snapshot: { file: "raft.snap" } };

async function outcome(fixture: GateFixture, values: Record<string, unknown>, isStoredLate = false) {
  await storeSettings(fixture.kube, configOf(), undefined, isStoredLate);
  return (await gateRow(fixture, "settings-unchanged", values)).outcome;
}

describe("a config that differs from the settings that the migration has stored", () => {
  for (const values of [NONE, { delivery: "external" }, { performanceMultiplier: 5 }])
    it(`is refused if it now has ${JSON.stringify(values)}, but only from the server's stop in the cutover until stage land`, async () => {
      assert.equal(await outcome(sealedInCutover(), values), "FAIL");
      const rolledBack = withJournal(standaloneFixture(), [...UNTIL_UNSEAL, ["rollback-resume", "done"]]);
      for (const fixture of [withJournal(standaloneFixture(), UNTIL_BACKUP), rolledBack, landed()])
        assert.equal(await outcome(fixture, values), "NONE");
    });

  it("is accepted if only the timeouts, the replica count and the way of unsealing differ", async () => {
    assert.equal(
      await outcome(sealedInCutover(), { podTimeoutSeconds: 900, replicas: 5, unseal: "people" }),
      "PASS",
    );
  });

  it("is accepted if the settings were first stored after the server's stop in the cutover", async () => {
    assert.equal(await outcome(sealedInCutover(), { performanceMultiplier: 5 }, true), "PASS");
  });

  it("is refused even if only the journal shows the migration method, with the commands that correct the config", async () => {
    const text = await gateFindings(sealedInCutover(), NONE);
    assert.match(
      text,
      /carry is none[^]*carry migrate[^]*config set .*:carry migrate\n.*config rm .*:snapshot/,
    );
  });
});
