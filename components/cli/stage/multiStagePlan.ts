// Decides which stages a `stage` command runs in a terminal, and refuses a stage that must wait for another command.
import { own, stackCommandLine } from "../../config/commands.ts";
import { LAST_STAGE_IN_ONE_RUN, reaches, STAGES, type Stage } from "../../config/configSchema.ts";
import { prose } from "../../text/prose.ts";
import type { StageArguments } from "./stageArguments.ts";
import { stageMismatchMessage, type Position } from "./stageRun.ts";
import { isSource } from "../../sources/sourceKinds.ts";

/** The value of the config key `stage` for each `pulumi up`, in order, or the reason why nothing runs. */
export type MultiStagePlan = { readonly stages: readonly Stage[] } | { readonly refusal: string };

export function planMultiStage(
  request: Pick<StageArguments, "stack" | "stage">,
  at: Position,
): MultiStagePlan {
  const { stack, stage: goal } = request;
  const lowest = lowestStage(at);
  if (!reaches(goal, lowest)) return { refusal: stageMismatchMessage(request, at.configured) };
  const due = STAGES.filter(
    (stage) => reaches(stage, lowest) && !reaches(stage, goal) && stateOf(stage, at) !== "passed",
  );
  const [first] = due;
  if (first === undefined || reaches(LAST_STAGE_IN_ONE_RUN, goal)) return { stages: [...due, goal] };
  const isKnown = at.stages.length > 0;
  const reason = isKnown
    ? `stage ${first} has not passed yet. Run this first:`
    : `the journal cannot be read, so it is not known whether stage ${first} has passed. This shows why:`;
  const command = isKnown ? own("stage", first === "land" ? first : LAST_STAGE_IN_ONE_RUN) : own("status");
  const sentences = prose(`Nothing was done: stage ${goal} is always a command of its own, and ${reason}`);
  return { refusal: [...sentences, `  ${stackCommandLine(command, stack)}`].join("\n") };
}

/**
 * Returns the lowest value that the multi-stage run may give the config key `stage`. Pulumi deletes the resources of
 * all stages after that value, so the key is only lowered past stages that have certainly not begun. The
 * journal alone does not prove that, because it may have been lost.
 */
function lowestStage(at: Position): Stage {
  const { configured, servers, isRolledBack } = at;
  // A rollback has removed the resources of all stages.
  if (isRolledBack) return "network";
  if (stateOf("land", at) !== "to do") return configured;
  const lowered = (stage: Stage): Stage => (reaches(configured, stage) ? stage : configured);
  if (stateOf("cutover", at) !== "to do") return lowered(LAST_STAGE_IN_ONE_RUN);
  if (!isSource(servers[0]?.storage)) return configured;
  return lowered(STAGES.find((stage) => stateOf(stage, at) !== "passed") ?? configured);
}

/** Returns undefined if the journal cannot be read. */
function stateOf(stage: Stage, { stages }: Position): string | undefined {
  return stages.find((one) => one.stage === stage)?.state;
}
