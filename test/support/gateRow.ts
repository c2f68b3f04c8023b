import { findingLines } from "../../components/gate/findingLines";
import { blocks } from "../../components/gate/report";
import { configOf, type GateFixture } from "./fixtures/gateFixture";

/** What the gate says of one check in a world, among all checks. @param values of the config, over the usual ones */
export async function gateRow(fixture: GateFixture, id: string, values: Record<string, unknown> = {}) {
  const { report } = await fixture.gate(configOf(values));
  const row = report.rows.find(({ check }) => check.id === id)!;
  return { outcome: row.outcome, found: row.judgement.found, blocked: blocks(report) };
}

/** All findings of the first preview, as it prints them; empty where there are none. */
export async function gateFindings(
  fixture: GateFixture,
  values: Record<string, unknown> = {},
): Promise<string> {
  // As init proposes it: without it, each move from file storage has one more warning.
  const backup = values["carry"] === undefined && { backup: { file: "openbao-backup.tar.gz" } };
  const { report } = await fixture.gate(configOf({ stage: "network", ...backup, ...values }));
  return findingLines(report).join("\n");
}
