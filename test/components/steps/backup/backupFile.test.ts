import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { backupFile } from "../../../../components/steps/backup/backupFile.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { pausedOnRaft, StepFixture } from "../../../support/fixtures/stepContext.ts";
import { refuses } from "../../../support/refuses.ts";
import { tempFolder } from "../../../support/tempFolder.ts";

describe("step backup-file", () => {
  const folder = tempFolder("backup");

  it("writes no file, and says so, once the data is on Raft", async () => {
    const fixture = pausedOnRaft("backup-file");
    const { result } = await runPhases(backupFile, fixture.with({ backupFile: join(folder, "b") }));
    assert.deepEqual([result, readdirSync(folder)], ["already-done", []]);
    assert.match(fixture.said.join(), /no backup file is written/);
  });

  it("refuses to run before a verified backup copy exists (hazard I18)", () =>
    refuses(
      runPhases(backupFile, new StepFixture("backup-file").with({ backupFile: join(folder, "b") })),
      "F72",
    ));
});
