// Builds the text that the `stage` command shows in place of Pulumi's preview.
import type { MigrationConfig } from "../../config/configSchema.ts";
import { briefingOf } from "./briefing.ts";
import type { Gate } from "../evaluate.ts";
import { warningsOf } from "../findingLines.ts";
import { outageNeeds } from "./outageNeeds.ts";
import { observe, valueOr } from "../read/observed.ts";
import { blocks, shortReport } from "../report.ts";
import { warningLines } from "../status/statusText.ts";
import { COLUMNS } from "../../text/prose.ts";
import type { Screen } from "./boundPlan.ts";
import { digest } from "./previewedState.ts";
import { decisionsOf } from "./decisions.ts";
import { stopsServer, stopsServersForRollback } from "./dueStages.ts";
import { readChanges } from "./plannedChanges.ts";

const CHANGES_MS = 20_000;

/**
 * Returns the findings, the summary of what the run will do, and the confirmation question. In a multi-stage run, the
 * summary includes the stages that follow this run.
 * @param asked the config as the user wrote it
 * @param target the context, namespace and release
 */
export async function screenOf(gate: Gate, asked: MigrationConfig, target: string): Promise<Screen> {
  const { config, state, report, kube } = gate;
  const findings = shortReport(report);
  if (blocks(report) || kube === undefined) return { findings, briefing: [], decisions: decisionsOf(gate) };
  const { goal = config.stage, diagnosis } = report;
  const changes = await observe("the changes", CHANGES_MS, () =>
    readChanges(kube, state, { ...config, stage: goal }),
  );
  const { lines, outage, question } = briefingOf(state, config, goal);
  const stops = config.rollback ? stopsServersForRollback(state, config) : stopsServer(state, config);
  const needs = stops
    ? valueOr(await observe("the routes", CHANGES_MS, () => outageNeeds(kube, state, config)), [])
    : [];
  const ofServer =
    diagnosis.warning === undefined ? [] : [{ key: diagnosis.warning, lines: warningLines(diagnosis) }];
  return {
    findings,
    warnings: [...ofServer, ...warningsOf(report, COLUMNS)],
    changes: changes.known ? changes.value : [`The changes cannot be shown: ${changes.why}`],
    briefing: [...lines, ...needs],
    ...(outage && { outage: [...outage, ...needs] }),
    question: `${question} ${target}?`,
    stopsServer: stopsServer(state, config),
    subject: digest([target, { ...asked, stage: undefined }]),
  };
}
