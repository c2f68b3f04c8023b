// Runs a step in its own process: reads the input, takes the Lease, runs the step's phases, records them in the
// journal, and reports the result to Pulumi.
import type { EveryStep } from "../cluster/stepFacts.ts";
import { loadKubeConfig, KubeError, kubeReader } from "../cluster/kubeClient.ts";
import { armFailpoint } from "../cluster/failpoint.ts";
import { Journal } from "../cluster/journal.ts";
import { reportLine } from "../text/text.ts";
import { LeaseHeld, runIdentity, withLease } from "../cluster/lease.ts";
import { removeLeftJobs } from "../jobs/leftJobs.ts";
import type { OpenBao } from "../openbao/openBaoClient.ts";
import { withThrottledPolls } from "../openbao/quota/throttledPolls.ts";
import { quotaWaitOf } from "../run/quotaWait.ts";
import { programDigest } from "../run/evidence/programDigest.ts";
import { whilePaused, type StillPaused } from "../release/pause/pauseWatch.ts";
import { type InputField, readStepInput, type StepInput, STEP_NAMESPACE_UID } from "../run/stepInput.ts";
import { StillWaiting } from "../run/until.ts";
import { assertNotAborted } from "../run/waitGuard.ts";
import {
  type AnyContext,
  contextOfInner,
  type Observation,
  type Step,
  Refused,
  type StepContext,
} from "../run/step.ts";
import { whileVolumesFollow } from "../server/volumeHolder.ts";
import { explainElections } from "../server/explainElections.ts";
import type { Place } from "../config/commands.ts";
import { remedyOf } from "../config/remedy.ts";
import { messageText, STEP_STACK, StepOutput } from "../run/stepOutput.ts";
import { MESSAGE, STEP_EVENTS } from "../run/stepEvents.ts";
import { repeatOutageNotice, runsInOutage, spansOutage, withdrawOutageNotice } from "../run/outageNotice.ts";
import { readKeys, readToken } from "../openbao/keys/keySource.ts";
import { watchLink } from "../cluster/link/leaseProbe.ts";
import { whileWatched } from "../run/unwatched.ts";
import { AwaitedMerge } from "../run/awaitedMerge.ts";
import { proveTarget, type ProvenTarget } from "../access/provenTarget.ts";
import { serverClient } from "../access/serverClients.ts";
import { uncheckedWriter } from "../access/uncheckedWriter.ts";
import { underLease } from "../access/underLease.ts";
import { correctEarlierSecrets } from "./earlierSecrets.ts";
import { readState } from "../run/state/readState.ts";

export const EXIT = { done: 0, unexpected: 1, refused: 10, timedOut: 11 } as const;

/** Much shorter than the Lease, so a run that was cut off for long enough to lose it reads the journal again. */
const JOURNAL_REUSE_MS = 5_000;

const output = new StepOutput((text) => process.stderr.write(text), process.env[STEP_EVENTS] === "1");

/** The outcome of a step, as printed in its JSON line on standard output. */
type StepResult = { result: string; observed: Readonly<Record<string, unknown>> };

/** Entry point of launch.mjs: runs the step, prints one JSON line, and sets the exit code. */
export function main(step: Step): void {
  const started = Date.now();
  // Preset the exit code to a failure, in case the event loop runs empty before the step's result is
  // reported.
  process.exitCode = EXIT.unexpected;
  let currentStep = step;
  const onNext = (next: Step) => {
    currentStep = next;
    output.message(next.id, { type: "begin" }, "begins");
  };
  // `place` supplies the stack, context and namespace for the commands in messages. It is completed once the
  // input and the kubeconfig are read. Errors before that point print no kubectl command.
  let place: Place = { stack: process.env[STEP_STACK] ?? "STACK", namespace: "" };
  const run = async (): Promise<StepResult> => {
    const input = readStepInput(process.env);
    armFailpoint(input.step);
    const kube = kubeReader(loadKubeConfig(input.context));
    place = { ...place, context: kube.config.getCurrentContext(), namespace: input.namespace };
    const log = (text: string) =>
      output.message(currentStep === step ? input.step : currentStep.id, MESSAGE, text);
    return watchLink(kube.config, input.namespace, { report: log }, async (link) => {
      link.isOutage = runsInOutage(input.step);
      const target = await proveTarget(kube, { ...input, namespaceUid: process.env[STEP_NAMESPACE_UID] });
      return withContexts(target, input, runIdentity(), place, (contextOf) =>
        runWithNext(step, input.step, contextOf, onNext),
      );
    });
  };
  run()
    .then(
      (result) => {
        if (result.result === "already-done")
          output.message(step.id, { type: "nothing-to-do" }, "nothing to do");
        report({ step: step.id, ...result, seconds: (Date.now() - started) / 1000 }, EXIT.done);
      },
      (error: unknown) => {
        const code = exitCodeOf(error);
        const why = error instanceof Error ? error.message : String(error);
        const isWaiting = error instanceof StillWaiting || error instanceof AwaitedMerge;
        const result = isWaiting ? "waiting" : code === EXIT.refused ? "refused" : "failed";
        output.failure(currentStep.id, result, messageText(why, remedyOf(error), place), place);
        // The process must not exit before standard error is flushed.
        process.stderr.write("", () => report({ step: currentStep.id, result, why }, code));
      },
    )
    .catch(() => undefined);
}

/**
 * Runs `work` while holding the Lease as `holder`. `work` gets a function that creates the context for a step
 * id.
 */
export function withContexts<T>(
  target: ProvenTarget,
  input: StepInput<InputField>,
  holder: string,
  place: Place,
  work: (contextOf: (id: string) => AnyContext) => Promise<T>,
): Promise<T> {
  const kube = uncheckedWriter(target);
  return withLease(kube, input.namespace, holder, async (lease) => {
    const pods = new Map<string, OpenBao>();
    // The journal only gets new entries, and must record what a run has done even after it has lost the Lease.
    const journal = new Journal(
      kube,
      input.namespace,
      lease.holder,
      programDigest(),
      JOURNAL_REUSE_MS,
      input.release,
    );
    const shared = { kube, journal, lease, place, startedJobs: new Set<string>() };
    try {
      return await work((id) => createContext({ ...input, step: id }, target, shared, pods));
    } finally {
      for (const bao of pods.values()) bao.close();
    }
  });
}

/**
 * Runs a step, and then the following steps that run in the same process. Exported for tests, which supply
 * their own contexts.
 * @param onNext called before each following step begins
 * @returns the result of the first step
 */
export async function runWithNext(
  step: Step,
  id: string,
  contextOf: (id: string) => AnyContext,
  onNext: (next: Step) => void,
): Promise<StepResult> {
  const first = contextOf(id);
  // The following steps are loaded now, before the first step stops OpenBao.
  const following = first.input.withNext === true ? (step.next?.(first.input.method) ?? []) : [];
  const runAll = async (): Promise<StepResult> => {
    const result = await runJournalled(step, first);
    if (result.result === "done") await runFollowing(following, contextOf, onNext);
    return result;
  };
  try {
    const result = await (spansOutage(id) ? whileVolumesFollow(first, runAll) : runAll());
    await removeLeftJobs(first, false);
    await correctEarlierSecrets(first);
    return result;
  } catch (error) {
    await removeLeftJobs(first, true);
    throw error;
  }
}

async function runFollowing(
  following: readonly Step[],
  contextOf: (id: string) => AnyContext,
  onNext: (next: Step) => void,
): Promise<void> {
  for (const next of following) {
    onNext(next);
    armFailpoint(next.id);
    const ctx = contextOfInner(contextOf(next.id), next, next.id);
    // A following step may refuse because it needs a resource that Pulumi has not created yet. Stop silently:
    // Pulumi later runs that step in its own process, which reports the refusal if it remains.
    const observation = await next.observe(ctx);
    if (observation.state === "refuse") break;
    await runJournalled(next, ctx, observation);
  }
}

async function runJournalled(step: Step, ctx: AnyContext, known?: Observation): Promise<StepResult> {
  const { journal, input } = ctx;
  try {
    const result = await whileWatched(ctx, () => runPhases(step, ctx, known));
    if (result.result === "done" || (await recordFound(ctx, result.observed)))
      withdrawOutageNotice(ctx, result.observed);
    return result;
  } catch (thrown) {
    // The journal's last entry already says that the step has asked the user.
    if (thrown instanceof StillWaiting) throw thrown;
    const error = await explainElections(ctx, thrown);
    const kind = error instanceof Refused ? "refused" : "failed";
    const reason: EveryStep = {
      why: (error as Error).message,
      ...(error instanceof Refused && { hazard: error.hazard }),
    };
    const observed = { ...(error instanceof Refused && error.observed), ...reason };
    await journal.append({ step: input.step, beat: kind, observed }).catch(() => undefined);
    throw error;
  }
}

/**
 * Runs the phases of a step in order: observe, and then act and verify if there is work to do. Exported for
 * tests, which supply their own context.
 * @param known the step's observation, if the caller has just made it
 */
export function runPhases(step: Step, ctx: AnyContext, known?: Observation): Promise<StepResult> {
  return observeAndAct(step, ctx, known).catch(async (error: Error) => {
    await step.recover?.(ctx, error);
    throw error;
  });
}

async function observeAndAct(step: Step, ctx: AnyContext, known?: Observation): Promise<StepResult> {
  const observation = known ?? (await step.observe(ctx));
  if (observation.state === "refuse")
    throw new Refused(observation.why, observation.hazard, observation.remedy).withFacts(observation.facts);
  if (observation.state === "done") return { result: "already-done", observed: { ...observation.observed } };
  await ctx.lease.assertHeld();
  await repeatOutageNotice(ctx);
  if (step.needsPause !== true) return runActPhase(step, ctx, observation.observed, () => Promise.resolve());
  return whilePaused(ctx, (watched, stillPaused) =>
    runActPhase(step, watched, observation.observed, stillPaused),
  );
}

async function runActPhase(
  step: Step,
  ctx: AnyContext,
  before: object,
  stillPaused: StillPaused,
): Promise<StepResult> {
  await stillPaused();
  await ctx.journal.append({ step: ctx.input.step, beat: "act", observed: before });
  return { result: "done", observed: { ...(await actAndRecord(step, ctx, stillPaused)) } };
}

/** Runs `step` again inside another step's act, with its own id and its own input. */
export async function repeatStep<Reads extends InputField>(
  ctx: StepContext<NoInfer<Reads>>,
  step: Step<string, readonly Reads[]>,
  id = step.id,
): Promise<void> {
  await actAndRecord(step, contextOfInner(ctx, step, id));
}

/**
 * Acts, verifies, and records the step as done.
 * @param stillPaused absent for a step that runs inside another step's act: that step checks that the release
 * stays suspended
 */
async function actAndRecord<Reads extends InputField>(
  step: Step<string, readonly Reads[]>,
  ctx: StepContext<Reads>,
  stillPaused?: StillPaused,
): Promise<object> {
  const result = await step.act(ctx);
  await stillPaused?.();
  const observed = await step.verify(ctx, result);
  if (stillPaused !== undefined) assertNotAborted();
  await ctx.journal.append({ step: ctx.input.step, beat: "done", observed });
  return observed;
}

/**
 * Records that a step found its work already done, for example after a killed run, unless the journal has a
 * result of that step. A stage counts as passed only with a record for every step.
 * @returns true if an entry was added
 */
async function recordFound(
  { journal, lease, input: { step } }: AnyContext,
  observed: object,
): Promise<boolean> {
  const results = (await readState({ journal })).step(step).outcomes;
  // Each attempt at a rollback leaves an entry, from which the next one gets a new input (`rollbackAttemptTime`).
  const isRecorded = results.some(({ holder }) => step !== "rollback-begin" || holder === lease.holder);
  if (!isRecorded) await journal.append({ step, beat: "found", observed });
  return !isRecorded;
}

function createContext(
  input: StepInput<InputField>,
  target: ProvenTarget,
  shared: Pick<StepContext, "kube" | "journal" | "lease" | "place" | "startedJobs">,
  pods: Map<string, OpenBao>,
): AnyContext {
  const { kube, place, startedJobs } = shared;
  const ctx: AnyContext = {
    ...shared,
    input,
    bao(pod, port) {
      const client =
        pods.get(pod) ??
        withThrottledPolls(
          serverClient(target, pod, { port, startedJobs, quotaWait: quotaWaitOf(ctx, pod) }),
        );
      pods.set(pod, client);
      return client;
    },
    keys: () => readKeys(kube, input),
    token: () => readToken(kube, input),
    log: (message, remedy = [], kind = MESSAGE) =>
      output.message(input.step, kind, messageText(message, remedy, place)),
  };
  return underLease(ctx);
}

export function exitCodeOf(error: unknown): number {
  if (error instanceof Refused || error instanceof LeaseHeld) return EXIT.refused;
  if (error instanceof KubeError && error.reason === "Timeout") return EXIT.timedOut;
  return EXIT.unexpected;
}

function report(line: object, code: number): void {
  process.exitCode = code;
  // Exit explicitly, because the output is written and the Lease is released. A connection that closes slowly
  // must not delay Pulumi during the outage.
  process.stdout.write(`${reportLine(line)}\n`, () => process.exit());
}
