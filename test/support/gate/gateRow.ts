import { findingLines } from "../../../components/gate/findingLines.ts";
import { blocks } from "../../../components/gate/report.ts";
import { configOf, type GateFixture } from "../fixtures/gateFixture.ts";

/** Runs all checks, and returns the result of one. @param values config values that replace the defaults */
export async function gateRow(fixture: GateFixture, id: string, values: Record<string, unknown> = {}) {
  const { report } = await fixture.gate(configOf(values));
  const row = report.rows.find(({ check }) => check.id === id)!;
  return { outcome: row.outcome, found: row.judgement.found, blocked: blocks(report) };
}

/** Returns the findings of the first preview as they are printed, or "" if there are none. */
export async function gateFindings(
  fixture: GateFixture,
  values: Record<string, unknown> = {},
): Promise<string> {
  // The command init proposes this backup file. Without it, every migration from file storage has one more
  // warning.
  const backup = values["carry"] === undefined && { backup: { file: "openbao-backup.tar.gz" } };
  const { report } = await fixture.gate(configOf({ stage: "network", ...backup, ...values }));
  return findingLines(report).join("\n");
}
