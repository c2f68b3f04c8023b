// What a stack exports: the namespace that it belongs to, and the record ("evidence") of the stages that it
// has passed.
import * as pulumi from "@pulumi/pulumi";
import type { JournalRun } from "../cluster/journal.ts";
import { readReleaseJournal } from "../run/state/releaseJournal.ts";
import { KubeError, type KubeReader } from "../cluster/kubeClient.ts";
import { reaches, STAGES, type MigrationConfig, type Stage } from "../config/configSchema.ts";
import { boundPlanFile } from "../gate/approval/boundPlan.ts";
import { staleReadsOf } from "../gate/availability/staleReads.ts";
import { dutiesAfterLand } from "../gate/status/duties.ts";
import { readOpenTasks, taskLines, upgradeFirst } from "../gate/status/openTasks.ts";
import { readUpgradeTask } from "../gate/status/upgradeTask.ts";
import { dutyLines, staleReadsLines } from "../gate/status/statusText.ts";
import type { PassedGate } from "../gate/gate.ts";
import { valueOr } from "../gate/read/observed.ts";
import type { StackTarget } from "../gate/read/backup/readRehearsal.ts";
import { migrationIn } from "../gate/derived/progress.ts";
import { buildEvidence, type Evidence } from "../run/evidence/evidence.ts";
import { stepsForConfig } from "../run/plan.ts";
import { commandLine, own, pulumi as pulumiCommand } from "../config/commands.ts";
import { remedyText } from "../config/remedy.ts";
import { isDone } from "../run/state/migrationState.ts";
import { currentState } from "../run/state/deriveState.ts";

/** Pulumi cuts off each longer line when it prints the outputs. */
const MAX_OUTPUT_BYTES = 150;

/** Returns the cluster context and the namespace that the preflight gate has approved for this run. */
export function targetOf({ config, state, kube }: PassedGate): StackTarget {
  const namespaceUid = valueOr(state.namespace, undefined)?.uid ?? "";
  return { context: kube.config.getCurrentContext(), namespace: config.namespace, namespaceUid };
}

/**
 * Registers stack outputs before the program ends. Pulumi normally collects the outputs at the end, which a
 * run with a failed step never reaches. The engine keeps the last outputs that it was given.
 */
export function exportEarly(outputs: pulumi.Inputs): void {
  const stack = pulumi.runtime.getStackResource();
  if (stack !== undefined && !pulumi.runtime.isDryRun())
    pulumi.runtime.registerResourceOutputs(stack, outputs);
}

/**
 * Delays the program's final outputs until `steps` have finished. Without the delay they race with those of `exportEarly`, and if
 * the early ones arrive last, an update with a saved plan fails without a message. A preview exports nothing early.
 */
export function exportAfter<T>(steps: pulumi.Output<unknown>, value: T): T | pulumi.Output<T> {
  // The result of a step that reads a key is a secret of the stack. `value` does not depend on it, and must not become one.
  return pulumi.runtime.isDryRun() ? value : pulumi.unsecret(steps.apply(() => value));
}

/**
 * Returns a warning that is a stack output only while the run may have the server stopped. After Ctrl-C or a
 * failure, Pulumi prints the outputs last, far below the step's own notice, and in alphabetical order. The
 * `stage` command needs no such warning, because it prints its own final status.
 */
export function outageWarning({ namespace }: MigrationConfig): { readonly warning?: string } {
  if (boundPlanFile() !== undefined) return {};
  const status = commandLine(own("status"), { stack: pulumi.getStack(), namespace });
  return { warning: `OpenBao may be DOWN, because this run has not finished. To find out: ${status}` };
}

/**
 * Returns the output with which the stages land and harden end once `steps` have finished. A log message would scroll away,
 * because Pulumi prints the outputs after it. The name sorts after those of the other outputs.
 */
export function dutiesOutput(
  { config, state, kube }: PassedGate,
  steps: pulumi.Output<unknown>,
): { readonly whatYouMustDo?: pulumi.Output<string[]> } {
  const isLand = config.stage === "land";
  // The `stage` command prints the tasks itself. Its update would fail if they differed from those of its saved plan.
  const hasTasks = reaches(config.stage, "land") && boundPlanFile() === undefined;
  if (!isLand && !hasTasks) return {};
  const context = kube.config.getCurrentContext();
  const place = { stack: pulumi.getStack(), namespace: config.namespace, ...(context && { context }) };
  const tasks = async () =>
    upgradeFirst(await readUpgradeTask(config, { kube }, state), await readOpenTasks(config, { kube }));
  const lines = async (): Promise<string[]> => [
    ...(isLand ? dutyLines(dutiesAfterLand(state, config), place) : []),
    ...(hasTasks ? taskLines(await tasks(), place) : []),
    ...(isLand ? staleReadsLines(staleReadsOf(state, config, true), place) : []),
  ];
  const status = commandLine(own("status"), place);
  const uncut = (line: string): string =>
    Buffer.byteLength(line) <= MAX_OUTPUT_BYTES
      ? line
      : `    (Pulumi would cut this line off. To see it, run: ${status})`;
  // The result of a step can be a secret of the stack. The lines do not depend on it, and must not become one.
  return { whatYouMustDo: pulumi.unsecret(steps.apply(async () => (await lines()).map(uncut))) };
}

/**
 * Reads the list of passed stages (the stack output "evidence") from the journal after Pulumi has completed
 * `stage`. Fails the run if Pulumi's state has a step that the journal lacks, because the cluster is the
 * source of truth (F5).
 * @returns undefined if there is no journal, or, after a warning, if it cannot be read
 */
export async function readEvidence(
  gate: Pick<PassedGate, "config" | "state"> & { readonly kube: KubeReader },
  stage: Stage,
): Promise<Evidence | undefined> {
  try {
    const { run } = await readReleaseJournal(gate.kube, gate.config);
    // If the server is on Raft, its live state shows which stages are done, even if the journal was lost.
    const { isOnRaft, completed } = migrationIn(gate.state);
    const observedStage = isOnRaft ? completed : "none";
    const lacking = stage === gate.config.stage ? lackingSteps(gate.config, run, observedStage) : [];
    if (lacking.length > 0) await pulumi.log.error(notDoneMessage(stage, lacking, gate.config.namespace));
    return run && buildEvidence(run);
  } catch (error) {
    if (!(error instanceof KubeError)) throw error;
    await pulumi.log.warn(
      `the journal cannot be read, so this run exports no evidence of stage ${stage}, which a production stack needs as proof of a rehearsal: ${error.message}. The next run that can read the journal exports the evidence`,
    );
    return undefined;
  }
}

function lackingSteps(
  config: MigrationConfig,
  run: JournalRun | undefined,
  observedStage: Stage | "none",
): string[] {
  const stages: readonly string[] = STAGES.filter(
    (stage) => reaches(config.stage, stage) && !isDone(observedStage, stage),
  );
  const migration = currentState(run?.entries ?? []);
  return stepsForConfig(config)
    .filter(({ id, stage }) => stages.includes(stage) && !migration.step(id).hasPassed)
    .map(({ id }) => id);
}

function notDoneMessage(stage: Stage, [first, ...others]: readonly string[], namespace: string): string {
  const more = others.length === 0 ? "" : ` and ${others.length} more`;
  return remedyText(
    [
      `Stage ${stage} is NOT done. Pulumi's state says that it is, but the journal in this cluster lacks step ${first}${more}: the state belongs to another OpenBao, or the journal was deleted [F5]`,
      "Clear the state. This removes the steps from Pulumi's state, and leaves OpenBao as it is:",
      pulumiCommand("destroy"),
    ],
    { stack: pulumi.getStack(), namespace },
  );
}
