// A multi-stage run: one `stage` command in a terminal runs each stage up to the requested one. Every stage has its
// own preview, saved plan and `pulumi up`, but the user is asked only at the start and before the outage.
import { own, stackCommandLine } from "../../config/commands.ts";
import type { Stage } from "../../config/configSchema.ts";
import type { BoundPlan, Screen } from "../../gate/approval/boundPlan.ts";
import { prose } from "../../text/prose.ts";
import { passphraseFor } from "../passphrase.ts";
import { planMultiStage } from "./multiStagePlan.ts";
import type { StageArguments } from "./stageArguments.ts";
import {
  askForApproval,
  decideUndo,
  previewAndUpdate,
  runStage,
  showEnding,
  STAGE_EXIT,
  stageHooks,
  type Outcome,
  type Review,
  type Run,
  type StageIo,
} from "./stageRun.ts";
import type { Decision } from "../../gate/approval/decisions.ts";
import { askDecision } from "../decide.ts";
import { clean } from "../../text/text.ts";
import { offerRehearsal } from "./rehearsalOffer.ts";

/**
 * Runs the `stage` command. Only a user at a terminal gets a multi-stage run, which advances the config key `stage`.
 * In all other cases the config stays as it was reviewed.
 * @returns the exit code: 0 done, 1 failed, 10 refused
 * @throws Error if the stack's passphrase is needed and nobody can type it
 */
export async function runMultiStage(request: StageArguments, io: StageIo): Promise<number> {
  const position = request.yes || request.json || !io.hasTerminal ? undefined : await io.readPosition();
  if (position === undefined) return runStage(request, io);
  const undoes = decideUndo(request, io);
  const plan = planMultiStage(request, position);
  if ("refusal" in plan) {
    io.show(plan.refusal);
    return STAGE_EXIT.refused;
  }
  const passphrase = await passphraseFor(request.stack, io);
  if (position.isRolledBack) io.show("The migration was rolled back. This run starts it again.");
  const run = { ...request, passphrase, goal: request.stage, ...stageHooks(request, passphrase, undoes, io) };
  const review = new MultiStageReview(io);
  const { stages } = plan;
  for (const [at, stage] of stages.entries()) {
    const heading = () => io.show(`Stage ${stage} (${at + 1} of ${stages.length})`);
    if (at > 0) heading();
    const settings = {
      ...((at > 0 || stage !== position.configured) && { stage }),
      ...(at === 0 && position.isRolledBack && { rollback: "false" }),
    };
    // The first heading follows the question, because the first preview is about the whole multi-stage run.
    const before = async () => void (at === 0 && stages.length > 1 && heading());
    const outcome: Outcome = io.isInterrupted()
      ? { code: STAGE_EXIT.failed }
      : await previewAndUpdate(
          { ...run, name: stage, stage, settings, before, followsUpdate: at > 0 },
          io,
          review,
        );
    if (outcome.code === STAGE_EXIT.done && stage !== request.stage) continue;
    const hasUpdated = at > 0 || outcome.ending === "after update";
    if (review.hasDecided && !hasUpdated)
      io.show("Only your answers above have taken effect, and they are kept.");
    // After --undo-on-failure has begun a rollback, the status says how to go on.
    const canContinue = !io.requestsRollback() && !io.isLocked();
    if (outcome.code !== STAGE_EXIT.done && hasUpdated && stages.length > 1 && canContinue)
      io.show(howToContinue(request, stage));
    return showEnding(hasUpdated ? { ...outcome, ending: "after update" } : outcome, io);
  }
  throw new Error("the multi-stage run did not end with the requested stage; this is a bug");
}

function howToContinue({ stack, stage: goal, undoOnFailure }: StageArguments, stage: Stage): string {
  const command = own("stage", goal, ...(undoOnFailure === true ? ["--undo-on-failure"] : []));
  const text = `Stage ${stage} has not passed. The same command continues with it, and repeats no stage that has passed:`;
  return ["", ...prose(text), `  ${stackCommandLine(command, stack)}`].join("\n");
}

/** Remembers what the user has seen and approved, so that later previews show only what is new. */
class MultiStageReview implements Review {
  private approved: Screen | undefined;
  private readonly seenWarnings = new Set<string>();
  private readonly asked = new Set<Decision["id"]>();
  private hasRehearsed = false;
  /** True if a decision has changed the config or the cluster. */
  hasDecided = false;
  private readonly io: StageIo;

  constructor(io: StageIo) {
    this.io = io;
  }

  /** Each question is asked once. After a no, the finding is shown with its other remedies. */
  async decide(decisions: readonly Decision[]): Promise<boolean> {
    const { io, asked } = this;
    let hasChanged = false;
    for (const decision of decisions) {
      const { id, whyRehearse } = decision;
      if (asked.has(id) || io.isInterrupted()) continue;
      if (whyRehearse !== undefined && this.hasRehearsed)
        io.show(
          prose(`The rehearsal does not count for this migration: ${clean(whyRehearse, 500)}.`).join("\n"),
        );
      else if (whyRehearse !== undefined && (await offerRehearsal(whyRehearse, io))) {
        hasChanged = this.hasRehearsed = true;
        continue;
      }
      asked.add(id);
      await io.discardTypedAhead();
      if (!(await askDecision(decision, io))) continue;
      try {
        await io.applyDecision(decision);
        hasChanged = this.hasDecided = true;
      } catch (error) {
        io.show(prose(`That change failed: ${clean((error as Error).message, 500)}`).join("\n"));
      }
    }
    if (hasChanged) io.show("Checking the cluster again.");
    return hasChanged;
  }

  findings(screen: Screen): readonly string[] {
    const warnings = screen.warnings ?? [];
    const unseen = warnings.filter(({ key }) => !this.seenWarnings.has(key));
    for (const { key } of unseen) this.seenWarnings.add(key);
    if (screen.question === undefined || !this.isApproved(screen)) return screen.findings;
    if (unseen.length === 0) return [];
    return ["New warnings, which do not stop the run:", ...unseen.flatMap(({ lines }) => lines)];
  }

  async approve(run: Run, plan: BoundPlan): Promise<boolean> {
    const { approved, io } = this;
    const { screen } = plan;
    if (approved === undefined) {
      this.approved = screen;
      return askForApproval(run, plan, io);
    }
    const isApproved = screen !== undefined && this.isApproved(screen);
    if (isApproved && screen.stopsServer !== true) return true;
    if (!isApproved) io.show("\nThe config or the Kubernetes context has changed since you typed yes.");
    const hasSeenChanges = isApproved && String(screen.changes) === String(approved.changes);
    this.approved = screen;
    const shorter = hasSeenChanges && { ...screen, changes: [], briefing: screen.outage ?? screen.briefing };
    return askForApproval(run, shorter ? { ...plan, screen: shorter } : plan, io);
  }

  /** Returns true if the user's last yes was for the same server and the same config. */
  private isApproved({ subject }: Screen): boolean {
    return subject !== undefined && subject === this.approved?.subject;
  }
}
