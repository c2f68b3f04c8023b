// Derives settings from the journal, for a migration that has no stored settings because release 1.0.0 or an
// earlier one began it.
import { textAt } from "../../cluster/fields.ts";
import { METHOD_NAMES, type MethodName } from "../../config/migrationMethod.ts";
import { DELIVERIES, type Delivery } from "../../config/deliveryConfig.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import type { StepEntry, StepRecords } from "../../cluster/stepRecords.ts";

export interface PlannedSettings {
  readonly method?: MethodName | undefined;
  readonly delivery?: Delivery | undefined;
  readonly replicas?: number | undefined;
  readonly performanceMultiplier?: number | undefined;
}

/** Reads the settings back from the plan that a step passed-STAGE has recorded (see `planPartsOf`). */
export function settingsOfPlan(passed: StepEntry | undefined): PlannedSettings {
  const part = (name: string) => textAt(passed?.observed, "plan", name) ?? "";
  const method = METHOD_NAMES.find((name) => name === part("carry").split(",")[0]);
  return {
    method,
    delivery: DELIVERIES.find(
      (delivery) => part("carry") === `${method}${deliveryOf({ delivery }).rehearsedAs}`,
    ),
    replicas: Number(/^[1357]$/.exec(part("replicas"))?.[0]) || undefined,
    performanceMultiplier: Number(/ (\d|10)$/.exec(part("timing"))?.[1]) || undefined,
  };
}

/**
 * Returns the migration method whose own steps have acted last, or undefined if the steps do not show it.
 * Until the server is stopped, the methods none and restore have the same steps.
 */
export function methodOfSteps(migration: StepRecords): MethodName | undefined {
  if (migration.step("carry").isDone) return "migrate";
  const last = migration.step([
    "file-copy",
    "trial-cutover",
    "reseed-check-backup",
    "reseed-check",
    "snapshot",
  ]).result;
  if (last === undefined) return undefined;
  if (last.step !== "snapshot")
    return ["reseed-check-backup", "reseed-check"].includes(last.step) ? "reseed" : "migrate";
  if (textAt(migration.step("snapshot").starts.at(-1), "observed", "from") === "file") return "restore-file";
  return migration.step("stop").hasStarted ? "restore" : undefined;
}
