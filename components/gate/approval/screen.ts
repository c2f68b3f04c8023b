// Builds the text that the `stage` command shows in place of Pulumi's preview.
import type { MigrationConfig } from "../../config/configSchema";
import { briefingOf } from "./briefing";
import type { Gate } from "../evaluate";
import { warningsOf } from "../findingLines";
import { outageNeeds } from "./outageNeeds";
import { observe, valueOr } from "../read/observed";
import { blocks, shortReport } from "../report";
import { warningLines } from "../status/statusText";
import { COLUMNS } from "../../text/prose";
import type { Screen } from "./boundPlan";
import { digest } from "./previewedState";
import { decisionsOf } from "./decisions";
import { stopsServer, stopsServersForRollback } from "./dueStages";
import { readChanges } from "./plannedChanges";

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
