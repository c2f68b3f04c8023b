import { STAGES, type Stage } from "../../components/config/configSchema.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import { readJournal, isEntryOf } from "../../components/cluster/journal.ts";
import { CHANGED } from "../../components/gate/approval/boundPlan.ts";
import { READ_DURATION } from "../../components/gate/report.ts";
import type { WriteKeepingMode } from "../../components/config/rollbackMode.ts";
import { planSteps } from "../../components/run/plan.ts";
import { parseEvidence } from "../../components/run/evidence/evidence.ts";
import { finishedPodsOnClaims } from "../cluster/finishedPods.ts";
import { failureReason } from "./errorLines.ts";
import { killWhen, type PulumiRun, type PulumiStack } from "./pulumiStack.ts";
import type { RehearsalOptions } from "../options/options.ts";
import type { KeyHolders } from "../keyHolders/keyHolders.ts";
import { isAutoUnseal, ONE_KEY, type SourceSeal } from "../options/seal.ts";
import { REHEARSED_METHODS } from "../options/rehearsedMethod.ts";
import { PLATFORM_NAMES, type SourceNames, dataClaim } from "../objects/names.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { killAtTheStop } from "./operatorDies.ts";
import { failureCauses } from "./failureCause.ts";
import { isSource } from "../../components/sources/sourceKinds.ts";

/** A stage, the rollback, or the cleanup after the last stage. */
export type RunStage = Stage | "rollback" | "cleanup";

export interface StageRun {
  readonly name: RunStage;
  readonly startedAt: string;
  readonly endedAt: string;
  /** NaN if one plain `pulumi up` has run this stage together with those before it. */
  readonly previewSeconds: number;
  readonly upSeconds: number;
  /**
   * How long the preflight checks took to read the cluster during the preview. NaN if the output does not
   * report it.
   */
  readonly lookSeconds: number;
  readonly summary: string;
  /** The result line of each preflight check in the preview. */
  readonly gate: readonly string[];
}

/**
 * The error for a failed stage. `before` lists the stages that passed earlier, and the message has one line
 * for each cause.
 */
export class StageFailed extends Error {
  override readonly name = "StageFailed";
  readonly stage: RunStage;
  readonly before: readonly StageRun[];
  constructor(stage: RunStage, before: readonly StageRun[], cause: unknown) {
    super(cause instanceof Error ? cause.message : String(cause), { cause });
    this.stage = stage;
    this.before = before;
  }
}

export interface RollbackHooks {
  readonly rollbackMode: WriteKeepingMode;
  /** Called after the rollback is selected in the stack's config, and before it runs. */
  before(): Promise<void>;
  /** Called after the rollback has succeeded. */
  after(): Promise<void>;
}

/**
 * Interval of the "still running" log line. A step may wait for minutes, and a silent screen looks like a
 * hang.
 */
const HEARTBEAT_MS = 60_000;
const KILL_WAIT_SECONDS = 240;
/**
 * How many times a stage is retried because the cluster changed after the preview, which can happen after a
 * killed run.
 */
const RETRIES_AFTER_CHANGE = 5;
/** How many times a stage is retried because the preflight checks' reads of the cluster timed out. */
const RETRIES_AFTER_TIMEOUT = 3;
const NO_PREVIEW: PulumiRun = { code: 0, seconds: NaN, output: "" };
const NO_ANSWER = /- (?:server|not read): .*no answer within/;

/**
 * The step during which the rehearsal kills Pulumi to test recovery (`--kill`), for each stage. The migration
 * method defines the steps for stages backup and cutover.
 */
const KILLED_IN = {
  network: "network-probe",
  replicas: "follower-1",
  verify: "failover-drill",
  land: "resume",
  harden: "seal-migration",
  rollback: "rollback-values",
  cleanup: "cleanup-file-data",
} as const;
/** Overrides of `KILLED_IN` for a migration to a single node, which has no followers. */
const KILLED_ALONE = { replicas: "apply-replicas", verify: "restart-nodes" } as const;

/**
 * Runs every stage up to `until` (default: land) with `npm run stage`, and checks that each exports its
 * evidence.
 * - With `rollback`, it first migrates up to that stage and rolls back. With `endsRolledBack`, it ends there.
 * - With `cleanup`, the cleanup runs last.
 * - With `atOnce`, one plain `pulumi up` replaces the commands of consecutive stages.
 * - With `kill`, each stage starts with a plain `pulumi up` that is killed, and ends with another that must
 *   change nothing. If key holders have the key shares, one run of stage cutover also gets one share too few.
 * @param reviewed merges the branch that stage land pushed. It receives the first `pulumi up` of that stage,
 * which stops because the branch is not merged yet.
 * @throws StageFailed for the first stage that fails
 */
export async function runStages(
  stack: PulumiStack,
  kube: KubeClient,
  how: Pick<RehearsalOptions, "kill" | "rollback" | "method"> & {
    readonly storage?: RehearsalOptions["storage"];
    readonly seal?: SourceSeal;
    readonly names?: SourceNames;
    readonly replicas?: number;
    /** A rollback mode that keeps every write, with the callbacks to run before and after it. */
    readonly rollbackHooks?: RollbackHooks | undefined;
    /** Called after a rollback in any mode has succeeded. */
    readonly rolledBack?: () => Promise<void>;
    readonly until?: Stage;
    readonly endsRolledBack?: boolean;
    readonly atOnce?: boolean;
    readonly cleanup?: boolean;
    readonly keyHolders?: Pick<KeyHolders, "withoutOne"> | undefined;
    /**
     * If set, only stage harden (which replaces the unseal key) runs, with this config. The other stages must
     * have passed already.
     */
    readonly hardenBy?: Readonly<Record<string, unknown>>;
  },
  log: (line: string) => void,
  reviewed?: (held: PulumiRun) => Promise<void>,
): Promise<StageRun[]> {
  const victims: Readonly<Record<RunStage, string>> = {
    ...KILLED_IN,
    ...(how.replicas === 1 && KILLED_ALONE),
    ...REHEARSED_METHODS[how.method].killedIn,
    ...(how.hardenBy?.["shares"] !== undefined && { harden: "harden-shares" }),
  };
  const order = stageOrder({ ...how, hasLargeEntry: isSource(how.storage) });
  const killsEach = how.kill && how.rollbackHooks === undefined;
  const runs: StageRun[] = [];
  for (const name of order) {
    const heartbeat = setInterval(() => log(`${name}: still running`), HEARTBEAT_MS);
    try {
      runs.push(await runStage(name));
    } catch (cause) {
      throw new StageFailed(name, runs, cause);
    } finally {
      clearInterval(heartbeat);
    }
  }
  return runs;

  async function runStage(name: RunStage): Promise<StageRun> {
    const startedAt = new Date().toISOString();
    log(`${name}: begins`);
    await (name === "harden"
      ? stack.select(name, { harden: how.hardenBy })
      : selectRunStage(stack, name, { ...how, rollbackMode: how.rollbackHooks?.rollbackMode }));
    const rollbackHooks = name === "rollback" ? how.rollbackHooks : undefined;
    await rollbackHooks?.before();
    if (how.kill && rollbackHooks !== undefined)
      for (const step of rollbackStepIds(
        rollbackHooks.rollbackMode,
        how.rollback === "cutover" ? 1 : (how.replicas ?? 3),
        how.method,
      ))
        await killOnce(stack, kube, name, step, log);
    // Merge the Git branch before killing Pulumi. A run that waits for the merge never starts to resume Flux
    // (step resume), and so could not be killed in that step.
    if (name === "land" && reviewed !== undefined) await reviewed(await stack.up());
    if (killsEach && name === "cutover" && REHEARSED_METHODS[how.method].copiesEntries) {
      const server = {
        release: (how.names ?? PLATFORM_NAMES).statefulSet,
        autoUnseals: isAutoUnseal(how.seal ?? ONE_KEY),
      };
      if (await killAtTheStop(stack, kube, server, KILL_WAIT_SECONDS))
        log(
          "cutover: killed when the server was told to stop, and the cluster has started it on Raft by itself",
        );
    }
    if (killsEach) await killOnce(stack, kube, name, victims[name], log);
    if (killsEach && name === "cutover" && !REHEARSED_METHODS[how.method].keepsStore)
      await how.keyHolders?.withoutOne(() => expectUnsealTimeout(stack, log));
    const runner =
      how.atOnce === true ? { stage: async () => [NO_PREVIEW, await stack.up()] as const } : stack;
    const [preview, up = preview] = await runStageWithRetries(
      runner,
      how.kill ? RETRIES_AFTER_CHANGE : 0,
      log,
    );
    requireSuccess(name, "preview", preview);
    if (preview !== NO_PREVIEW) log(`${name}: previewed in ${preview.seconds.toFixed(1)} s`);
    requireSuccess(name, "up", up);
    log(`${name}: done in ${up.seconds.toFixed(1)} s (${summaryOf(up)})`);
    const left = await finishedPodsOnClaims(kube, SOURCE_NAMESPACE);
    if (left.length > 0)
      throw new Error(`stage ${name} has left finished pods that name a claim: ${left.join(", ")}`);
    await rollbackHooks?.after();
    if (name === "rollback") await how.rolledBack?.();
    if (name !== "rollback" && name !== "cleanup") requireEvidence(name, await stack.outputs());
    // After the last stage, the caller runs this second `pulumi up` itself.
    if (killsEach && name !== order.at(-1)) requireNoChange(name, await stack.up());
    const checked = preview === NO_PREVIEW ? up : preview;
    return {
      name,
      startedAt,
      endedAt: new Date().toISOString(),
      previewSeconds: preview.seconds,
      upSeconds: up.seconds,
      lookSeconds: lookSeconds(checked.output),
      summary: summaryOf(up),
      gate: gateLines(checked),
    };
  }
}

/**
 * Returns the ids of the steps of this rollback mode, without the optional steps that only some sources need.
 */
function rollbackStepIds(
  rollbackMode: WriteKeepingMode,
  replicas: number,
  method: RehearsalOptions["method"],
): string[] {
  return planSteps(replicas, REHEARSED_METHODS[method])
    .filter(
      ({ stage, rollbackModes, needs }) =>
        stage === "rollback" && rollbackModes?.includes(rollbackMode) !== false && needs === undefined,
    )
    .map(({ id }) => id);
}

/**
 * Runs `npm run stage`, and retries it in two cases, as its error message advises: the cluster changed
 * between the preview and the update, or the preflight checks timed out on a busy machine. In both cases the
 * refused run has changed nothing.
 */
export async function runStageWithRetries(
  stack: Pick<PulumiStack, "stage">,
  changeRetries: number,
  log: (line: string) => void,
  timeoutRetries = RETRIES_AFTER_TIMEOUT,
): ReturnType<PulumiStack["stage"]> {
  const runs = await stack.stage();
  const { code, output } = runs.at(-1)!;
  if (output.includes(`- ${CHANGED}`) && changeRetries > 0)
    return await runStageWithRetries(stack, changeRetries - 1, log, timeoutRetries);
  const findings =
    /Fix these first:\n([^]*?)\n *\n/
      .exec(output)?.[1]
      ?.replace(/\n +(?![- ])/g, " ")
      .split("\n") ?? [];
  const isTimeout = code !== 0 && findings.length > 0 && findings.every((line) => NO_ANSWER.test(line));
  if (!isTimeout || timeoutRetries === 0) return runs;
  log(`the gate got no answer in time (${findings[0]!.trim().slice(2)}); trying again`);
  return await runStageWithRetries(stack, changeRetries, log, timeoutRetries - 1);
}

/**
 * Returns the runs, in order. A stage that is rolled back appears twice. With `atOnce`, the last of several
 * consecutive stages stands for all of them.
 */
export function stageOrder({
  rollback,
  until,
  cleanup,
  hardenBy,
  endsRolledBack = false,
  atOnce = false,
  hasLargeEntry = false,
}: {
  /** Only a run that follows stage backup can plan the server config for an entry above Raft's default limit. */
  readonly hasLargeEntry?: boolean;
  readonly atOnce?: boolean;
  readonly hardenBy?: object;
  readonly rollback?: Stage;
  readonly until?: Stage;
  readonly endsRolledBack?: boolean;
  readonly cleanup?: boolean;
}): RunStage[] {
  if (hardenBy !== undefined) return ["harden"];
  const upTo = (last: Stage): Stage[] =>
    STAGES.slice(0, STAGES.indexOf(last) + 1).filter(
      (stage) => !atOnce || stage === last || (hasLargeEntry && stage === "backup"),
    );
  const back: RunStage[] = rollback === undefined ? [] : [...upTo(rollback), "rollback"];
  if (endsRolledBack) return back;
  return [...back, ...upTo(until ?? "land"), ...(cleanup === true ? ["cleanup" as const] : [])];
}

/**
 * Writes the stack's config for a stage, the rollback or the cleanup.
 * @param rollback the stage that is rolled back
 */
export function selectRunStage(
  stack: PulumiStack,
  name: RunStage,
  {
    rollback,
    rollbackMode,
    names = PLATFORM_NAMES,
  }: {
    readonly rollback?: Stage | undefined;
    readonly rollbackMode?: WriteKeepingMode | undefined;
    readonly names?: SourceNames;
  },
): Promise<void> {
  if (name === "rollback")
    return stack.select(rollback ?? "network", { rollback: rollbackMode ?? "discard-writes" });
  return name === "cleanup" ? stack.select("land", { cleanup: cleanupConfig(names) }) : stack.select(name);
}

/**
 * Returns the value of the config key `cleanup`, which names the volume claim whose old store is removed.
 */
function cleanupConfig(names: SourceNames): { readonly fileData: string } {
  return { fileData: dataClaim(names) };
}

/** Returns Pulumi's resource summary of a run, such as "12 created, 3 unchanged". */
export function summaryOf(run: PulumiRun): string {
  const lines = [
    ...run.output.matchAll(/^\s+(?:[+~-]\s*)?(\d+) (created|updated|deleted|replaced|unchanged|to \w+)$/gm),
  ];
  return lines.map((match) => `${match[1]} ${match[2]}`).join(", ") || "no resource";
}

/**
 * Returns how long the preflight checks took to read the cluster, according to the last line of their report.
 */
export function lookSeconds(output: string): number {
  return Number(READ_DURATION.exec(output)?.[1] ?? NaN);
}

/**
 * Returns the result line of each preflight check. Passed checks are included, because `PulumiStack` turns on
 * verbose output.
 */
function gateLines(run: PulumiRun): string[] {
  return run.output
    .split("\n")
    .map((line) => line.trim())
    .filter((line) => /^(PASS|WARN|FAIL|UNKNOWN|WAIVED|LATER) {2,}/.test(line));
}

/** Returns true if the run succeeded and Pulumi's summary reports no change. */
export function changedNothing(run: PulumiRun): boolean {
  return run.code === 0 && !/ (created|updated|deleted|replaced)\b/.test(summaryOf(run));
}

function requireNoChange(stage: RunStage, again: PulumiRun): void {
  if (changedNothing(requireSuccess(stage, "up", again))) return;
  throw new Error(`a second pulumi up of stage ${stage} changed something: ${summaryOf(again)}`);
}

/**
 * Throws unless the stack output `evidence` records that this stage passed. A production stack runs a stage
 * only if a rehearsal has produced such a record.
 */
function requireEvidence(stage: Stage, { evidence }: Readonly<Record<string, unknown>>): void {
  const parsed = parseEvidence(evidence);
  if ("evidence" in parsed && parsed.evidence.stages[stage] !== undefined) return;
  const found =
    "fault" in parsed ? parsed.fault : Object.keys(parsed.evidence.stages).join(", ") || "no stage";
  throw new Error(`stage ${stage} passed, but the stack exported no evidence for it: found ${found}`);
}

function requireSuccess(stage: RunStage, what: string, run: PulumiRun): PulumiRun {
  if (run.code === 0) return run;
  const unknown = `pulumi ${what} of stage ${stage} ended with exit code ${run.code}, and its output names no cause.`;
  throw new Error(failureCauses(run.output).join("\n") || unknown);
}

/**
 * Starts `pulumi up`, waits until the step `victim` has started its work, and kills all processes with
 * SIGKILL, to simulate the loss of the machine that runs them.
 */
async function killOnce(
  stack: PulumiStack,
  kube: KubeClient,
  stage: RunStage,
  victim: string,
  log: (line: string) => void,
): Promise<void> {
  // A rollback step may find its work already done, for example because a hook has unsealed the server or
  // Flux is no longer suspended.
  const kinds = stage === "rollback" ? (["act", "found"] as const) : (["act"] as const);
  const acts = async () =>
    (await readJournal(kube, SOURCE_NAMESPACE)).filter(isEntryOf(victim, ...kinds)).length;
  // Count the existing entries first: after a rollback, the journal already has entries of this step.
  const before = await acts();
  // An earlier run of the rollback may have finished this step. This run would then go to the end without a kill.
  const isFinished = async () =>
    (await readJournal(kube, SOURCE_NAMESPACE)).some(isEntryOf(victim, "done", "found"));
  if (stage === "rollback" && (await isFinished())) return;
  const { there, output } = await killWhen(stack, async () => (await acts()) > before, KILL_WAIT_SECONDS);
  if (stage === "rollback" && !there)
    throw new Error(
      [`the run did not reach step ${victim}, in which it was to be killed`, ...failureCauses(output)].join(
        "\n",
      ),
    );
  log(`${stage}: killed ${there ? `in step ${victim}` : "at its end"}, and started again`);
}

/**
 * Runs `pulumi up` while OpenBao is not available and the key holders enter too few key shares.
 * @throws Error unless the step exits with the code for a timeout, and reports that it waited for the key
 * holders
 */
async function expectUnsealTimeout(stack: PulumiStack, log: (line: string) => void): Promise<void> {
  const { code, output } = await stack.up();
  const why = failureReason(output);
  if (
    code === 0 ||
    !/exit status 11\b/.test(output) ||
    !/^waited \d+ s for the key holders to unseal /.test(why)
  )
    throw new Error(`with too few key shares, pulumi up ended with ${code}: ${why}`);
  log(`cutover: one key share was missing, and the run ended with: ${why}`);
}
