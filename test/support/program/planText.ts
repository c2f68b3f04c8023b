import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { MIGRATION_METHODS } from "../../../components/config/migrationMethod.ts";
import { PROJECT_ROOT } from "../../../components/config/projectRoot.ts";
import { planSteps } from "../../../components/run/plan.ts";
import type { StepRecord } from "../../../components/run/stepRecord.ts";

export const PLAN_TEXT = join(PROJECT_ROOT, "test/components/run/plan/plan.txt");

/**
 * Lists the steps of every migration method for three servers. Methods with the same steps in a stage share a
 * block.
 */
export function planText(): string {
  const blocks = new Map<string, string[]>();
  for (const method of Object.values(MIGRATION_METHODS)) {
    for (const [stage, lines] of stagesOf(planSteps(3, method))) {
      const block = `${stage}\n${lines.join("\n")}\n`;
      blocks.set(block, [...(blocks.get(block) ?? []), method.name]);
    }
  }
  return [...blocks].map(([block, paths]) => `# ${paths.join(", ")}: ${block}`).join("\n");
}

/** Groups consecutive steps of the same stage. A stage that another one interrupts appears twice. */
function stagesOf(steps: readonly StepRecord[]): [string, string[]][] {
  const stages: [string, string[]][] = [];
  for (const step of steps) {
    if (stages.at(-1)?.[0] !== step.stage) stages.push([step.stage, []]);
    stages.at(-1)![1].push(lineOf(step));
  }
  return stages;
}

function lineOf({ id, script, hazards, touchesKey, needs, rollbackModes }: StepRecord): string {
  const parts = [
    id,
    script,
    ...(touchesKey ? ["touches keys"] : []),
    hazards.join(" "),
    ...(needs === undefined ? [] : [`needs ${needs}`]),
    ...(rollbackModes === undefined ? [] : [`for ${rollbackModes.join(" ")}`]),
  ];
  return parts.join("; ");
}

if (import.meta.main) writeFileSync(PLAN_TEXT, planText());
