// The step passed-STAGE runs last in a stage, and records that the stage was passed.
// Before: the steps of the stage have run.
// After: the journal records that the stage was passed, with its plan and the id of the migration. Other
// stacks read this record as proof of a rehearsal. The record is not written unless this version of the
// program did every step in this migration. With the record of stage harden, its inventory is removed.
import type { JournalRun } from "../cluster/journal.ts";
import { entriesOfRun, buildEvidence, linkBefore, computeLink, notPassed } from "../run/evidence/evidence.ts";
import { planDigest } from "../run/evidence/planDigest.ts";
import { STAGES, type Stage } from "../config/configSchema.ts";
import type { Facts, Step, StepContext, Observation } from "../run/step.ts";
import { refuseSealedVoters } from "./replicas/sealedVoters.ts";
import { removeUnusedInventories } from "./inventorySteps.ts";
import { readState } from "../run/state/readState.ts";

declare module "../cluster/stepFacts.ts" {
  interface StepRegistry {
    [stage: `passed-${string}`]: {
      file: "passed";
      facts: {
        runId: string;
        passedAt: string;
        planDigest: string;
        plan: object;
        link: string;
        evidence: "none";
        /** The stages for which this run had a rehearsal's evidence, and the plan that it was valid for. */
        rehearsed: { stages: readonly string[]; planDigest: string };
      };
    };
  }
}

const READS = ["plan", "stageSteps", "rehearsed"] as const;

export const passed: Step<`passed-${Stage}`, typeof READS> = {
  id: "passed",
  reads: READS,

  async observe(ctx): Promise<Observation<`passed-${Stage}`>> {
    const run = await ctx.journal.run();
    const evidence = run === undefined ? undefined : buildEvidence(run).stages[stageOf(ctx)];
    if (evidence !== undefined)
      return { state: "done", observed: { passedAt: evidence.passedAt, ...rehearsalFacts(ctx) } };
    // A run that has ended in this step leaves no other step of the stage to look at the servers again.
    const hasVoters = ["replicas", "verify", "land"].includes(stageOf(ctx));
    if (hasVoters && !(await readState(ctx)).step(`passed-${stageOf(ctx)}`).hasPassed)
      await refuseSealedVoters(ctx);
    const why = whyNotPassed(ctx, run);
    if (why === undefined) return { state: "todo", observed: {} };
    // The run does not fail if the stage cannot be recorded as passed, because only other stacks need that
    // record, as proof of a rehearsal.
    ctx.log(`this stage is not recorded as passed, so other stacks cannot use it as evidence: ${why}`);
    return { state: "done", observed: { evidence: "none", why, ...rehearsalFacts(ctx) } };
  },

  async act(ctx) {
    if (stageOf(ctx) === "harden") await removeUnusedInventories(ctx);
  },

  async verify(ctx): Promise<Facts<`passed-${Stage}`>> {
    const run = await ctx.journal.run();
    const why = whyNotPassed(ctx, run);
    if (run === undefined || why !== undefined)
      throw new Error(`the journal changed while this step was running: ${why}`);
    const plan = planOf(ctx);
    const record = { passedAt: new Date().toISOString(), planDigest: planDigest(plan) };
    const stage = stageOf(ctx);
    const link = computeLink(run.id, stage, record, linkBefore(buildEvidence(run).stages, stage));
    return { runId: run.id, ...record, plan, link, ...rehearsalFacts(ctx) };
  },
};

function rehearsalFacts(ctx: StepContext<"plan" | "rehearsed">): Facts<`passed-${Stage}`> {
  const { rehearsed: stages = [] } = ctx.input;
  return stages.length === 0 ? {} : { rehearsed: { stages, planDigest: planDigest(planOf(ctx)) } };
}

function whyNotPassed(
  ctx: StepContext<"plan" | "stageSteps">,
  run: JournalRun | undefined,
): string | undefined {
  if (run === undefined || run.id === "") return "there is no journal";
  const steps = ctx.input.stageSteps;
  if (steps === undefined) throw new Error(`step "${ctx.input.step}" has no steps; this is a bug`);
  return notPassed(entriesOfRun(run), steps, planOf(ctx).program);
}

function stageOf(ctx: StepContext): Stage {
  const found = STAGES.find((stage) => ctx.input.step === `passed-${stage}`);
  if (found === undefined) throw new Error(`step "${ctx.input.step}" names no stage; this is a bug`);
  return found;
}

function planOf(ctx: StepContext<"plan">) {
  if (ctx.input.plan === undefined) throw new Error(`step "${ctx.input.step}" has no plan; this is a bug`);
  return ctx.input.plan;
}
