import { createHash } from "node:crypto";
import { z } from "zod";
import { STAGES, type Stage } from "../../config/configSchema.ts";
import type { JournalRun } from "../../cluster/journal.ts";
import { planDigest, planParts } from "./planDigest.ts";
import { type StepRecords, type StepEntry, recordsOf } from "../../cluster/stepRecords.ts";

/**
 * Clocks differ between machines, so a journal entry may be dated up to this long before the creation of the
 * journal's ConfigMap, and still count as part of that run (F60).
 */
const CLOCK_TOLERANCE_MS = 600_000;

const stageEvidence = z.strictObject({
  passedAt: z.iso.datetime(),
  planDigest: z.string().regex(/^[0-9a-f]{64}$/),
  plan: planParts,
  /**
   * The SHA-256 of the run id, the stage, the time, the plan's digest and the `link` of the previous stage.
   * This hash chains the records of the passed stages together.
   */
  link: z.string().regex(/^[0-9a-f]{64}$/),
});

const evidenceSchema = z.strictObject({
  format: z.literal(1),
  /** The UID of the journal's ConfigMap. The API server assigns it, so no other migration has the same id. */
  runId: z.string().min(1).max(100),
  stages: z.partialRecord(z.enum(STAGES), stageEvidence),
});

/** The record that one stage was passed, with the time and the plan that was used. */
export type StageEvidence = z.infer<typeof stageEvidence>;
/**
 * The stack output "evidence", which lists the stages that the stack has passed. A production stack reads it
 * from a rehearsal's stack, as proof that the stages were rehearsed. It contains no secret.
 */
export type Evidence = z.infer<typeof evidenceSchema>;

/** Returns the id of the journal entry that records that a stage was passed. */
export function passedId(stage: Stage): `passed-${Stage}` {
  return `passed-${stage}`;
}

/**
 * Returns the hash that ties the record that a stage was passed to its run, plan, time and previous stage. If
 * one of them is copied from another run, the hash no longer matches.
 */
export function computeLink(
  runId: string,
  stage: Stage,
  { passedAt, planDigest: digest }: Pick<StageEvidence, "passedAt" | "planDigest">,
  before: string | undefined,
): string {
  const linkedFields = [runId, stage, passedAt, digest, before ?? ""];
  return createHash("sha256").update(JSON.stringify(linkedFields)).digest("hex");
}

/**
 * Returns the link (the chained hash) of the last passed stage before `stage`, or undefined if there is none.
 */
export function linkBefore(stages: Evidence["stages"], stage: Stage): string | undefined {
  const before = STAGES.slice(0, STAGES.indexOf(stage)).filter((name) => stages[name] !== undefined);
  return before.length === 0 ? undefined : stages[before.at(-1)!]?.link;
}

/**
 * Returns the journal entries that were written after the journal's ConfigMap was created. A journal that was
 * restored or copied also contains older entries, which do not count (F5, F66).
 */
export function entriesOfRun(run: JournalRun): StepRecords {
  const from = Date.parse(run.createdAt) - CLOCK_TOLERANCE_MS;
  return recordsOf(run.entries).where((entry) => Date.parse(entry.time) >= from);
}

/**
 * Builds the evidence, which is the list of passed stages, from the journal. Leaves out stages that belong to
 * another run, and stages whose link (the chained hash) does not match.
 */
export function buildEvidence(run: JournalRun): Evidence {
  const stages: Evidence["stages"] = {};
  for (const stage of STAGES) {
    const entry = entriesOfRun(run)
      .step(passedId(stage))
      .results.find(({ observed }) => observed.runId === run.id);
    if (entry === undefined) continue;
    const { passedAt, planDigest: digest, plan, link } = entry.observed;
    const parsed = stageEvidence.safeParse({ passedAt, planDigest: digest, plan, link });
    if (parsed.success && findStageProblem(run.id, stage, parsed.data, stages) === undefined)
      stages[stage] = parsed.data;
  }
  return { format: 1, runId: run.id, stages };
}

/**
 * Parses and validates a stack's output "evidence", the list of the stages that the stack has passed. Returns
 * that list, or the reason why it cannot be trusted.
 */
export function parseEvidence(value: unknown): { readonly evidence: Evidence } | { readonly fault: string } {
  if (value === undefined || value === null)
    return { fault: "the stack exports no evidence of a passed rehearsal" };
  const parsed = evidenceSchema.safeParse(value);
  if (!parsed.success) {
    const where = parsed.error.issues.map((issue) => issue.path.join(".") || "evidence");
    return {
      fault: `the stack's evidence of a passed rehearsal cannot be read (${[...new Set(where)].slice(0, 3).join(", ")})`,
    };
  }
  const evidence = parsed.data;
  for (const stage of STAGES) {
    const stageEntry = evidence.stages[stage];
    const why =
      stageEntry === undefined
        ? undefined
        : findStageProblem(evidence.runId, stage, stageEntry, evidence.stages);
    if (why !== undefined) return { fault: why };
  }
  return { evidence };
}

function findStageProblem(
  runId: string,
  stage: Stage,
  stageEntry: StageEvidence,
  stages: Evidence["stages"],
): string | undefined {
  if (planDigest(stageEntry.plan) !== stageEntry.planDigest)
    return `stage ${stage}: the migration plan in the rehearsal's evidence does not match its digest`;
  return computeLink(runId, stage, stageEntry, linkBefore(stages, stage)) === stageEntry.link
    ? undefined
    : `stage ${stage}: the record that this stage passed does not belong to run ${runId}, or the records of the earlier stages have changed`;
}

/**
 * Returns the reason why a stage does not count as passed in this run by this version of the program, or
 * undefined if it does.
 * Every step must be done. A step that found its work already done counts only if the journal shows that it,
 * or the step directly before it, has acted. For example, step flip of a killed run may already have replaced
 * the pod, which leaves the next step nothing to do. In a cluster that somebody else has migrated, no step
 * has acted, so the stage does not count.
 */
export function notPassed(
  records: StepRecords,
  steps: readonly string[],
  program: string,
): string | undefined {
  const isOwn = (entry: StepEntry) => entry.program === program;
  const hasStarted = (step: string) => records.step(step).starts.some(isOwn);
  for (const [index, step] of steps.entries()) {
    const others = !records.step(step).all.every(isOwn);
    const by = others ? " by this version of the program" : " in this run";
    if (!records.step(step).outcomes.some(isOwn)) return `step ${step} was not done${by}`;
    const hasActed = hasStarted(step) || (index > 0 && hasStarted(steps[index - 1]!));
    if (!hasActed) return `step ${step} found its work already done, but that work was not done${by}`;
  }
  return undefined;
}
