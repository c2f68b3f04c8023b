import { copyFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { BOUND_PLAN, readBoundPlan, type BoundPlan, type Screen } from "../../gate/approval/boundPlan.ts";
import { FINAL_STAGE_VARIABLE } from "../../gate/approval/finalStage.ts";
import { VERBOSE } from "../../gate/report.ts";
import { configKey, reaches, type Stage } from "../../config/configSchema.ts";
import { passphraseFor } from "../passphrase.ts";
import { stackFile } from "../stackFile.ts";
import type { Status } from "../../gate/status/status.ts";
import type { StageArguments } from "./stageArguments.ts";
import { prose } from "../../text/prose.ts";
import { docsPath, own, setConfig as setConfigCommand, stackCommandLine } from "../../config/commands.ts";
import { createIgnoredFolder } from "../../local/gitIgnore.ts";
import type { Decision } from "../../gate/approval/decisions.ts";
import type { RehearsalCluster } from "../localRehearsal.ts";

/** The folder for the plans that a preview saves. Git ignores it. */
export const PLANS = ".pulumi-plans";

export const STAGE_EXIT = { done: 0, failed: 1, refused: 10 } as const;

/** Where a migration stands before a multi-stage run. */
export interface Position extends Pick<Status, "stages" | "servers"> {
  /** The config key `stage`. */
  readonly configured: Stage;
  /** True if the config still requests a rollback, and that rollback has finished. */
  readonly isRolledBack: boolean;
}

/** Everything that a stage run needs from the terminal, Pulumi and the cluster. Tests pass a fake. */
export interface StageIo {
  /** Runs pulumi with an argv array. @returns its exit code */
  pulumi(args: readonly string[], env: Readonly<Record<string, string>>): Promise<number>;
  /** Prints why the last `pulumi` command failed. */
  showErrors(): void;
  /**
   * Prints the status of the migration.
   * @param afterUpdate true if this command has just run `pulumi up`
   */
  showStatus(afterUpdate: boolean): Promise<void>;
  /** Writes the report of the migration, and prints the names of its files. */
  writeReport(): Promise<void>;
  /**
   * Returns the stage in the stack's config file, or undefined if no valid stage can be read from that file.
   */
  configuredStage(): Stage | undefined;
  /**
   * Reads where the migration stands. Returns undefined if the config names no stage or no server, or if it
   * requests a rollback that has not finished.
   */
  readPosition(): Promise<Position | undefined>;
  /** Returns true if the config key rollback is set. */
  requestsRollback(): boolean;
  /** Returns true if the user has pressed Ctrl-C while Pulumi ran, or if the terminal has closed. */
  isInterrupted(): boolean;
  /** Returns true if the last `pulumi` command has failed on the lock of a run that may be alive. */
  isLocked(): boolean;
  /** Returns true if the config still requests a rollback, and that rollback has finished. */
  isRolledBack(): Promise<boolean>;
  /**
   * Returns true if the cutover has stopped the server, OpenBao is not known to be available, and the user
   * has not interrupted the run. Returns a reason instead if no rollback can start.
   */
  isDownInCutover(): Promise<boolean | UndoObstacle>;
  /**
   * Returns true if --undo-on-failure can roll back without the user, who may have to apply the old Helm values.
   * @throws Error if the stack's migration method has no rollback to the old storage that keeps every write
   */
  canUndoAlone(): boolean;
  /**
   * Returns "unseal" if OpenBao is only sealed, and otherwise undefined unless a run has left it down. `end` runs the steps
   * that end that outage without Pulumi, if there are any for these settings, and returns true if they have passed.
   * @param isUndo true for --undo-on-failure
   */
  openOutage(
    settings: Settings,
    isUndo: boolean,
  ): Promise<{ readonly end?: () => Promise<boolean> } | "unseal" | undefined>;
  /** Returns the cluster that a rehearsal would create on this machine, or undefined if it can create none. */
  rehearsalCluster(): RehearsalCluster | undefined;
  /** Returns the lines that say why a rehearsal of this stack would fail at its start, or undefined if it can start. */
  rehearsalObstacle(): readonly string[] | undefined;
  /** Rehearses the stack's migration, and returns true if that has passed. */
  rehearse(): Promise<boolean>;
  /** Carries out a decision that the user has answered with yes. */
  applyDecision(decision: Decision): Promise<void>;
  /** Asks the user a question. Returns undefined if nobody answers. */
  ask(question: string): Promise<string | undefined>;
  /** Discards what the user has typed since the last question. */
  discardTypedAhead(): Promise<void>;
  /** Asks the user for a secret, without showing what is typed. */
  askHidden(question: string): Promise<string | undefined>;
  /** Prints text for the user. */
  show(text: string): void;
  /** Prints the machine-readable line of --json on standard output. */
  print(line: string): void;
  readonly folder: string;
  /** True if a user can answer questions. */
  readonly hasTerminal: boolean;
}

/**
 * Previews the stage that the config names, shows the preflight gate's findings, asks, and carries out exactly
 * what was previewed.
 * Pulumi refuses resource operations that are not in the saved plan, and the gate refuses if anything in the
 * cluster has changed (hazard F64).
 * @returns the exit code: 0 done, 1 failed, 10 refused
 * @throws Error if the stack's passphrase is needed and nobody can type it
 */
export async function runStage(request: StageArguments, io: StageIo): Promise<number> {
  const { stack, stage, yes, json } = request;
  const undoes = decideUndo(request, io);
  // After a rollback, the config key rollback is still set. The migration therefore only starts again when a
  // user runs this command interactively, which resets the key.
  const restartsAfterRollback = !yes && !json && (await io.isRolledBack());
  const configured = json || restartsAfterRollback ? undefined : io.configuredStage();
  if (configured !== undefined && configured !== stage) {
    io.show(stageMismatchMessage(request, configured));
    return STAGE_EXIT.refused;
  }
  const passphrase = await passphraseFor(stack, io);
  if (restartsAfterRollback) io.show("The migration was rolled back. This run starts it again.");
  return previewAndRun(
    {
      ...request,
      name: stage,
      passphrase,
      ...(restartsAfterRollback && { settings: { stage, rollback: "false" } }),
      ...stageHooks(request, passphrase, undoes, io),
    },
    io,
  );
}

/**
 * Returns true if a failed cutover is to be rolled back at once. Warns if --undo-on-failure cannot do that.
 * @throws Error if the stack's migration method does not support the flag
 */
export function decideUndo({ undoOnFailure = false }: StageArguments, io: StageIo): boolean {
  const undoes = undoOnFailure && io.canUndoAlone();
  if (undoOnFailure && !undoes) io.show(NO_UNDO);
  return undoes;
}

/** Returns what a stage adds to a run: the report from stage land on, and the rollback of --undo-on-failure. */
export function stageHooks(
  request: StageArguments,
  passphrase: Env,
  undoes: boolean,
  io: StageIo,
): Pick<Run, "extraBriefing" | "after"> {
  return {
    ...(undoes && { extraBriefing: () => Promise.resolve(UNDO_LINES) }),
    async after(isDone) {
      if (isDone && reaches(request.stage, "land")) await io.writeReport();
      if (!isDone && undoes && !io.isLocked()) await undoFailedCutover(request, passphrase, io);
    },
  };
}

const UNDO_LINES = ["  On failure  between the stop and the first unseal, a rollback starts at once"];
const UNDO_OBSTACLES = {
  unreadable:
    "the cluster cannot be read. OpenBao may be down. When the connection is back, this command says what to do:",
  copying:
    "the server's pod is still copying the data, and then starts on Raft by itself. This command says what to do next:",
} as const;
export type UndoObstacle = keyof typeof UNDO_OBSTACLES;
const NO_UNDO =
  "Warning: --undo-on-failure has no effect with delivery external, because a rollback needs you to apply your old Helm values. If the cutover fails, OpenBao stays down until you continue the stage or roll back. " +
  'If Argo CD renders the chart from a Helm source, "delivery: argocd" can roll back without you.';

/**
 * Rolls a failed cutover back, for --undo-on-failure. There is no preview, because clients are waiting; the
 * preflight gate still runs as part of the update. The mode is keep-writes, because a hook may have unsealed
 * the server on Raft, and clients may have written to it.
 */
async function undoFailedCutover({ stack }: StageArguments, passphrase: Env, io: StageIo): Promise<void> {
  const isDown = await io.isDownInCutover();
  if (typeof isDown === "string") {
    const text = prose(`--undo-on-failure has NOT rolled back, because ${UNDO_OBSTACLES[isDown]}`);
    io.show(["", ...text, `  ${stackCommandLine(own("status"), stack)}`].join("\n"));
  }
  if (isDown !== true) return;
  io.show("\nThe cutover failed while the server is down. Rolling back now, because of --undo-on-failure.");
  const settings = { rollback: "keep-writes" };
  const rollBack = async (): Promise<boolean> => {
    const code = await io.pulumi(updateArgs(stack, settings), passphrase);
    if (code !== 0) io.showErrors();
    return code === 0;
  };
  if ((await rollBack()) || io.isInterrupted() || io.isLocked()) return;
  if ((await io.openOutage(settings, true)) === undefined) return;
  // Only a preview shows whether Pulumi gets as far as the preflight gate, whose refusal must stand.
  const planFile = join(io.folder, PLANS, `${stack.replaceAll("/", ".")}-undo.world.json`);
  rmSync(planFile, { force: true });
  await io.pulumi(["preview", "--stack", stack, "--non-interactive"], {
    ...passphrase,
    [BOUND_PLAN]: planFile,
  });
  const hasRunGate = readPlan(planFile) !== undefined;
  rmSync(planFile, { force: true });
  if (!hasRunGate && (await endOutageWithoutStack({ stack, settings, yes: true }, io, true)))
    await rollBack();
}

type Env = Readonly<Record<string, string>>;
type Settings = Readonly<Record<string, string>>;

/** One run of a stage or rollback, which consists of a preview, a confirmation and the update. */
export interface Run extends Pick<StageArguments, "stack" | "yes" | "json" | "verbose"> {
  /** Becomes part of the names of the run's plan files. */
  readonly name: string;
  /** The run is refused unless the config names this stage. @default any stage */
  readonly stage?: Stage;
  /** The last stage of the multi-stage run that this run is part of. @default none */
  readonly goal?: Stage;
  /** True if the multi-stage run has already run a stage. @default false */
  readonly followsUpdate?: boolean;
  /** True if an answer to a question of the preview has already taken effect. @default false */
  readonly followsDecision?: boolean;
  readonly passphrase: Env;
  /**
   * Config keys that the preview treats as set. They are written to the stack's file only after the user
   * confirms. @default none
   */
  readonly settings?: Settings;
  /** Returns additional lines to show before the confirmation question. */
  extraBriefing?(): Promise<readonly string[]>;
  /** Is called after the user confirms, and before the update. */
  before?(): Promise<void>;
  /** Is called after the update has ended and its errors have been printed. */
  after?(isDone: boolean): Promise<void>;
}

/** Decides what the user sees of a preview, and whether its update runs. */
export interface Review {
  /** Asks the questions of a blocked preview. Returns true if an answer has changed something, so that a new preview is due. */
  decide?(decisions: readonly Decision[]): Promise<boolean>;
  findings(screen: Screen): readonly string[];
  approve(run: Run, plan: BoundPlan): Promise<boolean>;
}

export interface Outcome {
  /** The exit code. */
  readonly code: number;
  /** Present if the command should end with the status. */
  readonly ending?: "after update" | "without update";
}

/**
 * Runs `pulumi preview`, asks for confirmation, runs `pulumi up` with the saved plan, and shows the status.
 * @returns the exit code
 */
export async function previewAndRun(run: Run, io: StageIo): Promise<number> {
  const review: Review = {
    findings: (screen) => screen.findings,
    approve: (asked, plan) => askForApproval(asked, plan, io),
  };
  return showEnding(await previewAndUpdate(run, io, review), io);
}

/**
 * Prints the last screen of a command.
 * @returns the exit code
 */
export async function showEnding({ code, ending }: Outcome, io: StageIo): Promise<number> {
  // The status would only advise the command that the lock has just stopped.
  if (ending !== undefined && !io.isLocked()) await io.showStatus(ending === "after update");
  return code;
}

/** Runs `pulumi preview`, and then `pulumi up` with the saved plan if `review` approves it. */
export async function previewAndUpdate(run: Run, io: StageIo, review: Review): Promise<Outcome> {
  const { stack, stage, json, settings = {} } = run;
  const base = join(io.folder, PLANS, `${stack.replaceAll("/", ".")}-${run.name}`);
  const [pulumiPlanFile, boundPlanFile, draftConfigFile] = [
    `${base}.plan.json`,
    `${base}.world.json`,
    `${base}.config.yaml`,
  ];
  createIgnoredFolder(join(io.folder, PLANS));
  const removePlanFiles = () =>
    [pulumiPlanFile, boundPlanFile, draftConfigFile].forEach((file) => rmSync(file, { force: true }));
  const env = {
    [BOUND_PLAN]: boundPlanFile,
    ...(run.verbose && { [VERBOSE]: "1" }),
    ...(run.goal && { [FINAL_STAGE_VARIABLE]: run.goal }),
    ...run.passphrase,
  };
  // Remove the plan files that a killed run may have left, so that they are not mistaken for the result of
  // this preview.
  removePlanFiles();
  try {
    const draftFlags =
      Object.keys(settings).length === 0 ? [] : ["--config-file", draftConfigFile, ...configFlags(settings)];
    if (draftFlags.length > 0) copyFileSync(stackFile(io.folder, stack), draftConfigFile);
    const previewArgs = [
      "preview",
      "--stack",
      stack,
      "--diff",
      "--non-interactive",
      "--save-plan",
      pulumiPlanFile,
    ];
    const code = await io.pulumi([...previewArgs, ...draftFlags], env);
    const plan = readPlan(boundPlanFile);
    if (json && plan !== undefined) io.print(JSON.stringify(plan.report));
    if (await review.decide?.(plan?.screen?.decisions ?? []))
      return await previewAndUpdate({ ...run, followsDecision: true }, io, review);
    const findings = plan?.screen === undefined ? [] : review.findings(plan.screen);
    if (!json && !run.verbose && findings.length > 0) io.show(findings.join("\n"));
    if (plan === undefined || code !== 0) {
      // If the preflight gate blocked the run, its findings have already explained why.
      if (plan?.screen !== undefined && plan.screen.question === undefined)
        return { code: STAGE_EXIT.refused };
      io.showErrors();
      if (plan === undefined && !json && (await endOutageWithoutStack(run, io)))
        return await previewAndUpdate({ ...run, followsUpdate: true }, io, review);
      const result = followsChange(run) ? `Stage ${run.name} was not started` : "Nothing was done";
      io.show(`${result}: the preview ended with exit code ${code}.`);
      return {
        code: plan === undefined ? STAGE_EXIT.failed : STAGE_EXIT.refused,
        ...(!json && { ending: "without update" }),
      };
    }
    if (stage !== undefined && plan.stage !== stage) {
      io.show(stageMismatchMessage({ stack, stage }, plan.stage));
      return { code: STAGE_EXIT.refused };
    }
    if (json) return { code: STAGE_EXIT.done };
    if (!(await review.approve(run, plan))) return { code: STAGE_EXIT.refused, ending: "without update" };
    await run.before?.();
    const isDone = (await io.pulumi([...updateArgs(stack, settings), "--plan", pulumiPlanFile], env)) === 0;
    const refusal = isDone ? undefined : readPlan(boundPlanFile)?.refusal;
    if (refusal !== undefined) {
      if (!run.verbose)
        io.show(["", "The cluster was checked once more before the first change.", ...refusal].join("\n"));
      return { code: STAGE_EXIT.refused };
    }
    if (!isDone) io.showErrors();
    await run.after?.(isDone);
    return { code: isDone ? STAGE_EXIT.done : STAGE_EXIT.failed, ending: "after update" };
  } finally {
    // Remove the plan files, so that an approved plan cannot be used twice.
    removePlanFiles();
  }
}

/**
 * Offers to end an open outage after Pulumi has failed before it ran the program.
 * @returns true if OpenBao is available again
 */
async function endOutageWithoutStack(
  { stack, settings = {}, yes }: Pick<Run, "stack" | "settings" | "yes">,
  io: StageIo,
  isUndo = false,
): Promise<boolean> {
  const outage = io.isLocked() || io.isInterrupted() ? undefined : await io.openOutage(settings, isUndo);
  if (outage === undefined) return false;
  const state =
    "OpenBao is down, and Pulumi cannot open the stack, perhaps because it needs this OpenBao for that.";
  if (outage === "unseal") {
    const text = prose(`${state} The server is only sealed. Unseal it, and then repeat your command:`);
    io.show(["", ...text, `  ${stackCommandLine(own("unseal"), stack)}`].join("\n"));
    return false;
  }
  if (outage.end !== undefined) {
    io.show(["", ...prose(`${state} The steps that end the outage need no stack.`)].join("\n"));
    const answer = yes ? "yes" : await io.ask("Run them without Pulumi? Type yes: ");
    if (answer?.trim() === "yes") return outage.end();
  }
  const takeover = `A new stack with a passphrase can take the migration over: see ${docsPath("troubleshooting.md#pulumi-does-not-run")}`;
  io.show(["", ...prose(outage.end === undefined ? `${state} ${takeover}` : takeover)].join("\n"));
  return false;
}

/** Shows the briefing, and returns true if the user types yes. */
export async function askForApproval(run: Run, { screen, stage }: BoundPlan, io: StageIo): Promise<boolean> {
  const {
    changes = [],
    briefing = [],
    question = `Carry out stage ${stage} on stack ${run.stack}?`,
  } = screen ?? {};
  const extra = (await run.extraBriefing?.()) ?? [];
  io.show([...(changes.length > 0 ? ["", ...changes, ""] : []), ...briefing, ...extra].join("\n"));
  // A key that was pressed during an earlier stage must neither start the outage nor decline it.
  if (run.followsUpdate === true) await io.discardTypedAhead();
  const answer = run.yes ? "yes" : await io.ask(`${question} Type yes: `);
  if (answer?.trim() === "yes") return true;
  if (followsChange(run)) io.show(`Stage ${stage} was not started.`);
  else
    io.show(
      answer === undefined && !io.hasTerminal
        ? "Nothing was done, because nobody answered. Without a terminal, add --yes to run without confirmation."
        : "Nothing was done.",
    );
  return false;
}

function followsChange({ followsUpdate, followsDecision }: Run): boolean {
  return followsUpdate === true || followsDecision === true;
}

function updateArgs(stack: string, settings: Settings): string[] {
  return ["up", "--stack", stack, "--yes", "--skip-preview", "--non-interactive", ...configFlags(settings)];
}

/** Returns the flags with which Pulumi saves config keys to the config file before it runs the program. */
function configFlags(settings: Settings): string[] {
  return Object.entries(settings).flatMap(([key, value]) => ["--config", `${configKey(key)}=${value}`]);
}

function readPlan(file: string): BoundPlan | undefined {
  try {
    return readBoundPlan(file);
  } catch {
    return undefined;
  }
}

export function stageMismatchMessage(
  { stack, stage }: Pick<StageArguments, "stack" | "stage">,
  configured: string,
): string {
  return (
    `Nothing was done: you asked for stage "${stage}", but the config of stack ${stack} says "${configured}". ` +
    `To change the config:\n  ${stackCommandLine(setConfigCommand({ stage }), stack)}`
  );
}
