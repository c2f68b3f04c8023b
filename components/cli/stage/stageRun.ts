import { copyFileSync, mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { BOUND_PLAN, readBoundPlan, type BoundPlan } from "../../gate/approval/boundPlan";
import { VERBOSE } from "../../gate/report";
import { configKey, reaches, STAGES, type Stage } from "../../config/configSchema";
import { passphraseFor } from "../passphrase";
import { stackFile } from "../stackFile";
import { confirm } from "../terminal";
import type { StageArguments } from "./stageArguments";
import { setConfig as setConfigCommand, stackCommandLine } from "../../config/commands";

/** The folder for the plans that a preview saves. Git ignores it. */
export const PLANS = ".pulumi-plans";

export const STAGE_EXIT = { done: 0, failed: 1, refused: 10 } as const;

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
  /** Returns true if the config still requests a rollback, and that rollback has finished. */
  isRolledBack(): Promise<boolean>;
  /**
   * Returns true if the cutover has stopped the server, OpenBao is not known to be available, and the user
   * has not interrupted the run.
   */
  isDownInCutover(): Promise<boolean>;
  /**
   * Returns true if --undo-on-failure can roll back without the user, who may have to apply the old Helm values.
   * @throws Error if the stack's migration method has no rollback to file storage that keeps every write
   */
  canUndoAlone(): boolean;
  /** Asks the user a question. Returns undefined if nobody answers. */
  ask(question: string): Promise<string | undefined>;
  /** Asks the user for a secret, without showing what is typed. */
  askHidden(question: string): Promise<string | undefined>;
  /** Prints text for the user. */
  show(text: string): void;
  /** Prints the machine-readable line of --json on standard output. */
  print(line: string): void;
  readonly folder: string;
}

/**
 * Previews a stage, shows the preflight gate's findings, asks, and carries out exactly what was previewed.
 * Pulumi refuses resource operations that are not in the saved plan, and the gate refuses if anything in the
 * cluster has changed (hazard F64).
 * @returns the exit code: 0 done, 1 failed, 10 refused
 * @throws Error if the stack's passphrase is needed and nobody can type it
 */
export async function runStage(request: StageArguments, io: StageIo): Promise<number> {
  const { stack, stage, yes, json } = request;
  const undoes = request.undoOnFailure === true && io.canUndoAlone();
  if (request.undoOnFailure === true && !undoes) io.show(NO_UNDO);
  // After a rollback, the config key rollback is still set. The migration therefore only starts again when a
  // user runs this command interactively, which resets the key.
  const restartsAfterRollback = !yes && !json && (await io.isRolledBack());
  const configured = json || restartsAfterRollback ? undefined : io.configuredStage();
  const isOtherStage = configured !== undefined && configured !== stage;
  if (isOtherStage && !(await offerNextStage(request, configured, io))) {
    io.show(stageMismatchMessage(request, configured));
    return STAGE_EXIT.refused;
  }
  const passphrase = await passphraseFor(stack, io);
  if (isOtherStage && !(await setConfig(stack, { stage }, passphrase, io))) return STAGE_EXIT.failed;
  if (restartsAfterRollback) io.show("The migration was rolled back. This run starts it again.");
  return previewAndRun(
    {
      ...request,
      name: stage,
      passphrase,
      ...(restartsAfterRollback && { settings: { stage, rollback: "false" } }),
      ...(undoes && { extraBriefing: () => Promise.resolve(UNDO_LINES) }),
      async after(isDone) {
        if (isDone && reaches(stage, "land")) await io.writeReport();
        if (!isDone && undoes) await undoFailedCutover(request, passphrase, io);
      },
    },
    io,
  );
}

const UNDO_LINES = ["  On failure  between the stop and the first unseal, a rollback starts at once"];
const NO_UNDO =
  "Warning: --undo-on-failure has no effect with delivery external, because a rollback needs you to apply your old Helm values. If the cutover fails, OpenBao stays down until you continue the stage or roll back. " +
  'If Argo CD renders the chart from a Helm source, "delivery: argocd" can roll back without you.';

/**
 * Rolls a failed cutover back, for --undo-on-failure. There is no preview, because clients are waiting; the
 * preflight gate still runs as part of the update. The mode is keep-writes, because a hook may have unsealed
 * the server on Raft, and clients may have written to it.
 */
async function undoFailedCutover({ stack }: StageArguments, passphrase: Env, io: StageIo): Promise<void> {
  if (!(await io.isDownInCutover())) return;
  io.show("\nThe cutover failed while the server is down. Rolling back now, because of --undo-on-failure.");
  if (!(await setConfig(stack, { rollback: "keep-writes" }, passphrase, io))) return;
  if ((await io.pulumi(updateArgs(stack), passphrase)) !== 0) io.showErrors();
}

type Env = Readonly<Record<string, string>>;

/** One run of a stage or rollback, which consists of a preview, a confirmation and the update. */
export interface Run extends Pick<StageArguments, "stack" | "yes" | "json" | "verbose"> {
  /** Becomes part of the names of the run's plan files. */
  readonly name: string;
  /** The run is refused unless the config names this stage. @default any stage */
  readonly stage?: Stage;
  readonly passphrase: Env;
  /**
   * Config keys that the preview treats as set. They are written to the stack's file only after the user
   * confirms. @default none
   */
  readonly settings?: Readonly<Record<string, string>>;
  /** Returns additional lines to show before the confirmation question. */
  extraBriefing?(): Promise<readonly string[]>;
  /** Is called after the user confirms, and before the update. */
  before?(): Promise<void>;
  /** Is called after the update has ended and its errors have been printed. */
  after?(isDone: boolean): Promise<void>;
}

/**
 * Runs `pulumi preview`, asks for confirmation, and runs `pulumi up` with the saved plan.
 * @returns the exit code
 */
export async function previewAndRun(run: Run, io: StageIo): Promise<number> {
  const { stack, stage, json, settings = {} } = run;
  const base = join(io.folder, PLANS, `${stack.replaceAll("/", ".")}-${run.name}`);
  const [pulumiPlanFile, boundPlanFile, draftConfigFile] = [
    `${base}.plan.json`,
    `${base}.world.json`,
    `${base}.config.yaml`,
  ];
  mkdirSync(join(io.folder, PLANS), { recursive: true, mode: 0o700 });
  const removePlanFiles = () =>
    [pulumiPlanFile, boundPlanFile, draftConfigFile].forEach((file) => rmSync(file, { force: true }));
  const env = { [BOUND_PLAN]: boundPlanFile, ...(run.verbose && { [VERBOSE]: "1" }), ...run.passphrase };
  // Remove the plan files that a killed run may have left, so that they are not mistaken for the result of
  // this preview.
  removePlanFiles();
  try {
    const draftFlags = Object.keys(settings).length === 0 ? [] : ["--config-file", draftConfigFile];
    if (draftFlags.length > 0) copyFileSync(stackFile(io.folder, stack), draftConfigFile);
    if (!(await setConfig(stack, settings, run.passphrase, io, draftFlags))) return STAGE_EXIT.failed;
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
    const findings = plan?.screen?.findings ?? [];
    if (!json && !run.verbose && findings.length > 0) io.show(findings.join("\n"));
    if (plan === undefined || code !== 0) {
      // If the preflight gate blocked the run, its findings have already explained why.
      if (plan?.screen === undefined || plan.screen.question !== undefined) {
        io.showErrors();
        io.show(`Nothing was done: the preview ended with exit code ${code}.`);
        if (!json) await io.showStatus(false);
      }
      return plan === undefined ? STAGE_EXIT.failed : STAGE_EXIT.refused;
    }
    if (stage !== undefined && plan.stage !== stage) {
      io.show(stageMismatchMessage({ stack, stage }, plan.stage));
      return STAGE_EXIT.refused;
    }
    if (json) return STAGE_EXIT.done;
    if (!(await askForApproval(run, plan, io))) return STAGE_EXIT.refused;
    await run.before?.();
    if (!(await setConfig(stack, settings, run.passphrase, io))) return STAGE_EXIT.failed;
    const isDone = (await io.pulumi([...updateArgs(stack), "--plan", pulumiPlanFile], env)) === 0;
    const refusal = isDone ? undefined : readPlan(boundPlanFile)?.refusal;
    if (refusal !== undefined) {
      if (!run.verbose)
        io.show(["", "The cluster was checked once more before the first change.", ...refusal].join("\n"));
      return STAGE_EXIT.refused;
    }
    if (!isDone) io.showErrors();
    await run.after?.(isDone);
    await io.showStatus(true);
    return isDone ? STAGE_EXIT.done : STAGE_EXIT.failed;
  } finally {
    // Remove the plan files, so that an approved plan cannot be used twice.
    removePlanFiles();
  }
}

async function askForApproval(run: Run, { screen, stage }: BoundPlan, io: StageIo): Promise<boolean> {
  const { briefing = [], question = `Carry out stage ${stage} on stack ${run.stack}?` } = screen ?? {};
  io.show(["", ...briefing, ...((await run.extraBriefing?.()) ?? [])].join("\n"));
  const answer = run.yes ? "yes" : await io.ask(`${question} Type yes: `);
  if (answer?.trim() === "yes") return true;
  io.show(
    answer === undefined
      ? "Nothing was done, because nobody answered. Without a terminal, add --yes to run without confirmation."
      : "Nothing was done.",
  );
  await io.showStatus(false);
  return false;
}

function updateArgs(stack: string): string[] {
  return ["up", "--stack", stack, "--yes", "--skip-preview", "--non-interactive"];
}

/**
 * Sets config keys with `pulumi config set`.
 * @param where flags that select a config file other than the stack's
 * @returns false if Pulumi failed; its error has then been printed
 */
async function setConfig(
  stack: string,
  settings: Readonly<Record<string, string>>,
  passphrase: Env,
  io: StageIo,
  where: readonly string[] = [],
): Promise<boolean> {
  for (const [key, value] of Object.entries(settings)) {
    if (
      (await io.pulumi(["config", "set", "--stack", stack, ...where, configKey(key), value], passphrase)) ===
      0
    )
      continue;
    io.showErrors();
    return false;
  }
  return true;
}

function readPlan(file: string): BoundPlan | undefined {
  try {
    return readBoundPlan(file);
  } catch {
    return undefined;
  }
}

/**
 * Offers to advance the config key stage by one stage. With --yes nothing is offered, because the config must
 * stay as it was reviewed.
 */
async function offerNextStage(
  { stack, stage, yes }: StageArguments,
  configured: Stage,
  io: StageIo,
): Promise<boolean> {
  if (yes || STAGES.indexOf(stage) !== STAGES.indexOf(configured) + 1) return false;
  return confirm(`The config of stack ${stack} is at stage ${configured}. Set it to ${stage}?`, (text) =>
    io.ask(text),
  );
}

function stageMismatchMessage(
  { stack, stage }: Pick<StageArguments, "stack" | "stage">,
  configured: string,
): string {
  return (
    `Nothing was done: you asked for stage "${stage}", but the config of stack ${stack} says "${configured}". ` +
    `To change the config:\n  ${stackCommandLine(setConfigCommand({ stage }), stack)}`
  );
}
