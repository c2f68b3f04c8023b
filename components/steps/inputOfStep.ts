import type { MigrationConfig } from "../config/configSchema.ts";
import { migrationMethod } from "../config/migrationMethod.ts";
import type { StepName } from "../run/plan.ts";
import { buildInput, type Findings, type StoredInput } from "../run/stepInput.ts";
import { loadStep } from "./loadStep.ts";

/**
 * Builds the input of a step's process. It has the fields that the step declares, and those that the other steps in
 * that process declare. Each of these steps is given only its own fields.
 */
export function inputOfStep(
  { id, script }: StepName,
  config: MigrationConfig,
  findings?: Findings,
): StoredInput {
  const step = loadStep(script);
  const method = migrationMethod(config);
  const following = step.next?.(method) ?? [];
  const reads = [step, ...(step.repeats?.(method) ?? []), ...following].flatMap((one) => one.reads);
  return { ...buildInput(id, reads, config, findings), ...(following.length > 0 && { withNext: true }) };
}
