import assert from "node:assert/strict";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../../components/config/projectRoot";
import { rehearseIn, wholeMigrationTable } from "../../../rehearsal/bench/wholeMigration";
import { tempFolder } from "../../support/tempFolder";

function migration(backupSeconds: number) {
  return {
    stages: [
      { name: "network", previewSeconds: 4, upSeconds: 6 },
      { name: "backup", previewSeconds: 5, upSeconds: backupSeconds },
    ],
    outage: { longestMs: 5240 },
  };
}

describe("the benchmark of a whole migration", () => {
  it("adds the previews to the updates, and compares the median with the other version", () => {
    const table = wholeMigrationTable([migration(85), migration(35), migration(45)], migration(135));
    assert.deepEqual(table.split("\n"), [
      "| run | previews s | network s | backup s | whole migration s | outage s |",
      "| --- | --- | --- | --- | --- | --- |",
      "| 1 | 9.0 | 6.0 | 85.0 | 100.0 | 5.2 |",
      "| 2 | 9.0 | 6.0 | 35.0 | 50.0 | 5.2 |",
      "| 3 | 9.0 | 6.0 | 45.0 | 60.0 | 5.2 |",
      "| other version | 9.0 | 6.0 | 135.0 | 150.0 | 5.2 |",
      "The median migration took 60 s; the goal is 180 s. That is 0.40 of the other version's time.",
    ]);
  });

  it("reports no time for a rehearsal that fails", async () => {
    const checkout = tempFolder("checkout");
    mkdirSync(join(checkout, "rehearsal"));
    symlinkSync(join(PROJECT_ROOT, "node_modules"), join(checkout, "node_modules"));
    writeFileSync(join(checkout, "report.json"), JSON.stringify(migration(1)));
    writeFileSync(
      join(checkout, "rehearsal/rehearse.ts"),
      'console.log("run folder: .\\nFAILS: no write is lost"); process.exitCode = 1;',
    );
    await assert.rejects(rehearseIn(checkout), /The rehearsal in .* failed[^]*FAILS: no write is lost/);
  });
});
