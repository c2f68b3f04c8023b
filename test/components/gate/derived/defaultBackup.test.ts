import assert from "node:assert/strict";
import { runGate } from "../../../../components/gate/gate.ts";
import { configOf, NS, standaloneFixture, type GateFixture } from "../../../support/fixtures/gateFixture.ts";
import { soleRaftFixture } from "../../../support/fixtures/carryFixtures.ts";
import { sealedInCutover, UNTIL_UNSEAL, withJournal } from "../../../support/fixtures/movedStates.ts";

const FILE = "openbao-backup.openbao-0a1b2c3d.tar.gz";

async function fileOf(fixture: GateFixture, values = {}): Promise<string | undefined> {
  fixture.patch(NS, { metadata: { uid: "0a1b2c3d-1111" } });
  const { config } = await runGate({ ok: true, config: configOf(values) }, fixture.access);
  return config.backup?.file;
}

describe("the default of backup.file", () => {
  it("is a file in the project folder whose name belongs to this server", async () =>
    assert.equal(await fileOf(standaloneFixture()), FILE));

  it("yields to the user's own file, and to a waiver", async () => {
    const waivers = [{ check: "backup-off-volume", reason: "No copy on laptops", expires: "2026-12-01" }];
    assert.equal(await fileOf(standaloneFixture(), { backup: { file: "own.tar.gz" } }), "own.tar.gz");
    assert.equal(await fileOf(standaloneFixture(), { waivers }), undefined);
  });

  it("does not apply to a source on Raft", async () =>
    assert.equal(
      await fileOf(soleRaftFixture(), { carry: "none", snapshot: { file: "a.snap" } }),
      undefined,
    ));

  it("stays after the stop only if stage backup has saved that file, so that the steps do not change", async () => {
    const saved = withJournal(sealedInCutover(), [["backup-file", "done", { file: FILE }], ...UNTIL_UNSEAL]);
    assert.deepEqual([await fileOf(saved), await fileOf(sealedInCutover())], [FILE, undefined]);
  });
});
