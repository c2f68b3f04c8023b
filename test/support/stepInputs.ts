import type { MigrationConfig } from "../../components/config/configSchema";
import { MIGRATION_METHODS } from "../../components/config/migrationMethod";
import { planSteps } from "../../components/run/plan";
import type { AnyContext } from "../../components/run/step";
import { parseInput, type StoredInput } from "../../components/run/stepInput";
import { inputOfStep } from "../../components/steps/inputOfStep";

export type AnyInput = AnyContext["input"];

const STEPS = Object.values(MIGRATION_METHODS).flatMap((method) => planSteps(3, method));

/** Returns the input of a step of the plan, as the stack stores it. */
export function storedInput(id: string, config: MigrationConfig): StoredInput {
  const step = STEPS.find((one) => one.id === id);
  if (step === undefined) throw new Error(`the plan has no step ${id}`);
  return inputOfStep(step, config, { chart: "openbao 0.29.2", serviceValues: [] });
}

/** Returns the input of a step of the plan, as its process reads it. */
export function stepInput(id: string, config: MigrationConfig): AnyInput {
  return parseInput(storedInput(id, config));
}
