import { readFileSync, writeFileSync } from "node:fs";
import { z } from "zod";
import { own, rollback, type Command } from "../../config/commands.ts";
import { requestedRollbackMode } from "../../config/rollbackMode.ts";
import type { ConfigFinding } from "../../config/configRule.ts";
import type { Gate } from "../evaluate.ts";
import { reportJson } from "../report.ts";
import { factDifferences, previewedState } from "./previewedState.ts";
import { decisionSchema } from "./decisions.ts";

/**
 * The environment variable with the path of the file that records what the preview saw. `npm run stage` sets
 * it. The file contains no secrets.
 */
export const BOUND_PLAN = "OPENBAO_MIGRATION_BOUND_PLAN";

/** The prefix of the key of each finding that reports a change since the preview. */
export const CHANGED = "changed since the preview";

const MAX_BYTES = 5_000_000;
/** A preview that is older than this is refused, because too much may have changed since. */
const MAX_AGE_HOURS = 24;

const screen = z.strictObject({
  findings: z.array(z.string()),
  /** The warnings among the findings. A multi-stage run recognises by its key a warning that it has shown. */
  warnings: z.array(z.strictObject({ key: z.string(), lines: z.array(z.string()) })).optional(),
  /** The questions whose answers would remove findings that block the run. */
  decisions: z.array(decisionSchema).optional(),
  /** The changes to the Helm values and the server config. */
  changes: z.array(z.string()).optional(),
  briefing: z.array(z.string()),
  /** The rows of the briefing that are about the outage, for a user who has approved the rest. */
  outage: z.array(z.string()).optional(),
  /** The confirmation question. Absent if the preflight gate blocks the run. */
  question: z.string().optional(),
  /** True if this run begins the outage of the cutover. */
  stopsServer: z.boolean().optional(),
  /** A hash of the target and of the config without its stage. A yes holds for later stages only while it stays the same. */
  subject: z.string().optional(),
});

/** The text that the `stage` command shows in place of Pulumi's preview. */
export type Screen = z.infer<typeof screen>;

/**
 * Returns the path of the file that records the preview. Returns undefined with plain `pulumi preview` and
 * `pulumi up`, which use no such file.
 */
export function boundPlanFile(): string | undefined {
  return process.env[BOUND_PLAN] || undefined;
}

const schema = z.strictObject({
  format: z.literal(1),
  stack: z.string(),
  stage: z.string(),
  takenAt: z.string(),
  facts: z.record(z.string(), z.string()),
  /** The preflight gate's report as JSON. */
  report: z.unknown(),
  screen: screen.optional(),
  /** The time at which an update started with this preview. Each preview can be used only once. */
  usedAt: z.string().optional(),
  /** The findings for which the preflight gate stopped the update before it changed anything. */
  refusal: z.array(z.string()).optional(),
});

export type BoundPlan = z.infer<typeof schema>;

/**
 * Ties an update to the preview that the user approved. A preview writes the state that it saw to a file, and
 * an update compares the current state with that file. Does nothing if no file is configured, as with plain
 * `pulumi preview` and `pulumi up`.
 * @returns one finding for each change since the preview
 */
export function bindPlan(
  gate: Gate,
  run: {
    readonly preview: boolean;
    readonly stack: string;
    readonly file?: string;
    readonly screen?: Screen;
  },
): readonly ConfigFinding[] {
  const file = run.file ?? boundPlanFile();
  if (file === undefined || file === "") return [];
  const now: BoundPlan = {
    format: 1,
    stack: run.stack,
    stage: gate.config.stage,
    takenAt: gate.state.takenAt,
    facts: previewedState(gate),
    report: JSON.parse(reportJson(gate.report)) as unknown,
    ...(run.screen && { screen: run.screen }),
  };
  if (run.preview) {
    writeFileSync(file, JSON.stringify(now), { mode: 0o600 });
    return [];
  }
  const rollbackMode = requestedRollbackMode(gate.config);
  const changes = changesSince(
    file,
    now,
    rollbackMode === undefined ? own("stage", gate.report.goal ?? gate.config.stage) : rollback(rollbackMode),
  );
  // The preview is marked as used before the first change, so that it cannot be reused even if this run is
  // killed.
  if (changes.length === 0) writeFileSync(file, JSON.stringify({ ...now, usedAt: now.takenAt }));
  return changes;
}

/**
 * Records in the preview's file that the preflight gate refused the update, so that the `stage` command can
 * distinguish a refusal from a failure. Does nothing if there is no readable file.
 */
export function noteRefusal(findings: readonly string[], file = boundPlanFile()): void {
  if (file === undefined) return;
  try {
    writeFileSync(file, JSON.stringify({ ...readBoundPlan(file), refusal: findings }));
  } catch {
    // The error can be ignored, because Pulumi's output also shows the refusal.
  }
}

/**
 * Reads the record of a preview from a file.
 * @throws Error if the file cannot be read, is too large or is invalid
 */
export function readBoundPlan(file: string): BoundPlan {
  const text = readFileSync(file, "utf8");
  if (text.length > MAX_BYTES) throw new Error(`${text.length} characters`);
  return schema.parse(JSON.parse(text));
}

function changesSince(file: string, now: BoundPlan, again: Command): ConfigFinding[] {
  const fix = ["Start again, and read the new preview:", again];
  const refused = (found: string, expected: string) => [{ key: "previewed plan", found, expected, fix }];
  let before: BoundPlan;
  try {
    before = readBoundPlan(file);
  } catch {
    return refused("a record that cannot be read", "the record that the preview wrote");
  }
  const of = (plan: BoundPlan) => `a preview of stack ${plan.stack}, stage ${plan.stage}`;
  if (of(before) !== of(now)) return refused(of(before), of(now));
  if (before.usedAt !== undefined) {
    return refused(
      `a preview that an update already used at ${before.usedAt}`,
      "a new preview for each update, also after a run that was killed",
    );
  }
  const hours = (Date.parse(now.takenAt) - Date.parse(before.takenAt)) / 3_600_000;
  if (!(hours <= MAX_AGE_HOURS)) {
    return refused(
      `a preview of ${before.takenAt}`,
      `a preview that is not older than ${MAX_AGE_HOURS} hours`,
    );
  }
  return factDifferences(before.facts, now.facts).map((one) => ({
    key: `${CHANGED}: ${one.fact}`,
    found: one.now,
    expected: `${one.before}, as previewed at ${before.takenAt}`,
    fix,
  }));
}
