// Ends an outage without Pulumi. Its backend or its secrets provider may need the OpenBao that a run has stopped, and
// the steps themselves need only the cluster.
import { currentEntries, type JournalEntry } from "../../cluster/journal";
import type { MigrationConfig } from "../../config/configSchema";
import { migrationMethod } from "../../config/migrationMethod";
import { requestedRollbackMode } from "../../config/rollbackMode";
import { phaseOf } from "../../run/phase";
import { stepsForConfig } from "../../run/plan";
import { currentRollbackMode } from "../../run/rollbackState";
import type { StepRecord } from "../../run/stepRecord";
import { stepTitle } from "../../run/stepTitles";
import { EXIT } from "../../steps/runStep";
import { runOnCluster } from "../commandContext";

/** Returns the config with the rollback that this run asks for. */
export function withSettings(
  config: MigrationConfig,
  { rollback }: Readonly<Record<string, string>>,
): MigrationConfig {
  const value = ([true, false, "keep-writes", "one-node"] as const).find((one) => String(one) === rollback);
  return { ...config, rollback: value ?? config.rollback };
}

/**
 * Returns the steps from the stop to the unseal, or none if this run may not end the outage without the preflight checks.
 * That is so for a rollback that begins to discard writes, and for a cutover whose Helm values come from Pulumi.
 */
export function stepsThatEndOutage(history: readonly JournalEntry[], config: MigrationConfig): StepRecord[] {
  const entries = currentEntries(history);
  const { outage, isRollingBack } = phaseOf(entries);
  const mode = requestedRollbackMode(config);
  const isAllowed =
    mode === undefined
      ? !isRollingBack && migrationMethod(config).fromFileStorage
      : mode === (isRollingBack ? currentRollbackMode(entries) : "keep-writes");
  if (outage === undefined || !isAllowed) return [];
  const steps = stepsForConfig(config);
  const ends = mode === undefined ? ["stop", "unseal-0"] : ["rollback-begin", "rollback-unseal"];
  const [first = -1, last = -1] = ends.map((end) => steps.findIndex(({ id }) => id === end));
  return first < 0 ? [] : steps.slice(first, last + 1);
}

/** @returns true if every step has passed. Otherwise the error has been printed. */
export async function runWithoutStack(
  stack: string,
  config: MigrationConfig,
  steps: readonly StepRecord[],
): Promise<boolean> {
  const words = { title: "Ending the outage of", failure: "The outage has not ended" };
  const code = await runOnCluster({ stack, config, step: "repair-command", ...words }, async (command) => {
    for (const step of steps) {
      command.log(stepTitle(step.id));
      await command.runStep(step);
    }
    return EXIT.done;
  });
  return code === EXIT.done;
}
