import type { RunStage } from "../../rehearsal/pulumi/runStages.ts";
import { isOutage, PROXY_FAULTS } from "./inject/faultProxy.ts";
import { randomStream, type RandomStream } from "../../rehearsal/source/randomStream.ts";
import { isOfResources, mayBeAbsorbed, RUN_FAULTS, stageOf, stageOfStep, type Fault } from "./fault.ts";
import { RUN_STAGES, runStageOf } from "./movePath.ts";
import { mayBreakAt, CLUSTER_FAULT_RECORDS, CLUSTER_FAULTS, type ClusterFault } from "./clusterFault.ts";

/** One mutating call that a run without faults has made. */
export interface RecordedCall {
  readonly step: string;
  readonly call: number;
  /** Method and path. */
  readonly label: string;
}

/**
 * Parses the lines that OPENBAO_MIGRATION_RECORD_CALLS wrote. If a step ran twice, only its later calls
 * count.
 */
export function parseRecord(text: string): RecordedCall[] {
  const calls = [...text.matchAll(/^(\S+) (\d+) (.+)$/gm)].map(([, step = "", call, label = ""]) => ({
    step,
    call: Number(call),
    label,
  }));
  return calls.filter(
    ({ step }, at) => !calls.slice(at + 1).some((later) => later.step === step && later.call === 1),
  );
}

/**
 * Returns every failpoint that the recorded calls allow. A 429 or 500 replaces a request's effect, so it can
 * only come before a request to a server. For a change that Pulumi itself makes, the only fault is to kill
 * the run.
 */
export function everyFailpoint(calls: readonly RecordedCall[]): Fault[] {
  return calls.flatMap((recorded) => {
    const { step, call } = recorded;
    const after = isOfResources(step) ? (["kill"] as const) : (["kill", "hold", "lost"] as const);
    const before = isOfResources(step) || !isRequest(recorded) ? after : ([...after, "429", "500"] as const);
    return [
      ...before.map((what) => point(step, call, "before", what)),
      ...after.map((what) => point(step, call, "after", what)),
    ];
  });
}

/** Returns false for a call of a local program, such as git, and for a write to a file. */
function isRequest({ label }: RecordedCall): boolean {
  return /^[A-Z]+ \//.test(label);
}

/** Three failures in a row are more than a single retry can overcome. */
const IN_A_ROW = [1, 3];
/** A wait for a pod outlasts the first outage, but not the second. */
const OUTAGE_SECONDS = [30, 180];

/** Every fault of the API server and of the whole run, for the recorded calls. */
export function everyOuterFault(calls: readonly RecordedCall[], atOnce = false): Fault[] {
  const requests = requestsOf(calls, atOnce);
  return calls.flatMap(({ step, call }) => {
    if (isOfResources(step)) return [];
    const runs = RUN_FAULTS.map((what): Fault => ({ kind: "run", what, step, call }));
    const request = requests.get(`${step} ${call}`);
    if (request === undefined) return runs;
    const proxied = PROXY_FAULTS.flatMap((what): Fault[] =>
      (isOutage(what) ? OUTAGE_SECONDS : IN_A_ROW).map((times) => {
        const { stage, at } = request;
        return { kind: "proxy", stage, fault: { what, at, ...(times > 1 && { times }) } };
      }),
    );
    return [...runs, ...proxied];
  });
}

/** Returns every cluster fault for the recorded calls, except those that need a source with other options. */
export function everyClusterFault(
  calls: readonly RecordedCall[],
  smallVolumes: boolean,
  transit = false,
): Fault[] {
  return calls.flatMap(({ step, call }) => {
    const stage = stageOfStep(step);
    const fits = (what: ClusterFault) =>
      stage !== undefined &&
      !isOfResources(step) &&
      mayBreakAt(what, stage, step, call) &&
      (smallVolumes || CLUSTER_FAULT_RECORDS[what].smallVolumes !== true) &&
      (transit || CLUSTER_FAULT_RECORDS[what].transit !== true);
    return CLUSTER_FAULTS.filter(fits).map((what): Fault => ({ kind: "world", what, step, call }));
  });
}

/** The options by which a campaign chooses its faults. */
export interface Choice {
  readonly seed: string;
  /** Number of the run, from 1. */
  readonly run: number;
  /** Two faults in each stage, one after the other. @default false */
  readonly pairs?: boolean;
  /** The source's data volumes can be filled. @default false */
  readonly smallVolumes?: boolean;
  /** The source uses a transit seal. @default false */
  readonly transit?: boolean;
  /** All stages in one run, whose faults are drawn from all of their calls. @default false */
  readonly atOnce?: boolean;
  /** Faults come only at the calls of these steps. @default all */
  readonly steps?: readonly string[] | undefined;
}

/**
 * Chooses one fault for each stage that has recorded calls, or two consecutive faults with `pairs`. A stage's
 * calls are dealt like cards, so no call is used again before all others were used. The fault at a call is
 * random, and failpoints, outer faults and cluster faults are equally likely where the call allows them.
 */
export function chooseFaults(
  calls: readonly RecordedCall[],
  { seed, run, pairs = false, smallVolumes = false, transit = false, atOnce = false, steps }: Choice,
): ReadonlyMap<RunStage, readonly Fault[]> {
  const random = randomStream("faults", seed, run);
  const ofCluster = everyClusterFault(calls, smallVolumes, transit);
  const kinds = [everyFailpoint(calls), everyOuterFault(calls, atOnce), ofCluster];
  const requests = requestsOf(calls, atOnce);
  const wanted = calls.filter(({ step }) => steps?.includes(step) ?? true);
  const chosen = RUN_STAGES.map((runStage): [RunStage, Fault[]] => {
    const here = wanted.filter(({ step }) => runStageOf(stageOfStep(step), atOnce) === runStage);
    if (here.length === 0) return [runStage, []];
    const deck = shuffled(here, randomStream("calls", seed, runStage));
    const cards = pairs ? [2 * run - 2, 2 * run - 1] : [run - 1];
    // The second fault must come at a later call, because a finished step does not repeat its calls.
    const dealt = cards
      .map((at) => deck[at % deck.length]!)
      .sort((a, b) => here.indexOf(a) - here.indexOf(b));
    // The first fault must end the run. Otherwise, no work would be left for the second.
    const fits = (fault: Fault, at: number) => at === dealt.length - 1 || !mayBeAbsorbed(fault);
    const draw = (card: RecordedCall, at: number) =>
      oneOf(kinds, (fault) => isAt(fault, card, requests) && fits(fault, at), random);
    return [runStage, dealt.map(draw)];
  });
  return new Map(chosen.filter(([, faults]) => faults.length > 0));
}

function oneOf(
  kinds: readonly (readonly Fault[])[],
  fits: (fault: Fault) => boolean,
  random: RandomStream,
): Fault {
  const here = kinds.map((faults) => faults.filter(fits)).filter((faults) => faults.length > 0);
  const faults = here[random.below(here.length)]!;
  return faults[random.below(faults.length)]!;
}

/** Returns true if the fault is injected at that call. */
export function isAt(
  fault: Fault,
  { step, call }: RecordedCall,
  requests: ReturnType<typeof requestsOf>,
): boolean {
  if (fault.kind === "proxy") {
    const request = requests.get(`${step} ${call}`);
    return fault.stage === request?.stage && fault.fault.at === request.at;
  }
  const at = fault.kind === "failpoint" ? fault.point : fault;
  return at.step === step && at.call === call;
}

/** Returns each call's stage and its number among that stage's requests, by which proxy faults address it. */
export function requestsOf(
  calls: readonly RecordedCall[],
  atOnce = false,
): ReadonlyMap<string, { readonly stage: RunStage; readonly at: number }> {
  const inRun = new Map<RunStage, number>();
  return new Map(
    calls.flatMap((recorded): [string, { stage: RunStage; at: number }][] => {
      const { step, call } = recorded;
      const stage = runStageOf(stageOfStep(step), atOnce);
      if (stage === undefined || isOfResources(step) || !isRequest(recorded)) return [];
      const at = (inRun.get(stage) ?? 0) + 1;
      inRun.set(stage, at);
      return [[`${step} ${call}`, { stage, at }]];
    }),
  );
}

/** The Fisher-Yates shuffle. */
function shuffled<T>(all: readonly T[], random: RandomStream): T[] {
  const deck = [...all];
  for (let left = deck.length; left > 1; left--) {
    const at = random.below(left);
    [deck[left - 1], deck[at]] = [deck[at]!, deck[left - 1]!];
  }
  return deck;
}

/**
 * Groups the faults that the user has named by their stage. @throws Error if a fault's step is in no stage
 */
export function namedFaults(
  faults: readonly Fault[],
  atOnce = false,
): ReadonlyMap<RunStage, readonly Fault[]> {
  const sorted = new Map<RunStage, Fault[]>();
  for (const fault of faults) {
    const stage = runStageOf(stageOf(fault), atOnce);
    if (stage === undefined)
      throw new Error(`a fault names a step that is in no stage: ${JSON.stringify(fault)}`);
    sorted.set(stage, [...(sorted.get(stage) ?? []), fault]);
  }
  return sorted;
}

function point(
  step: string,
  call: number,
  when: "before" | "after",
  what: "kill" | "hold" | "lost" | "429" | "500",
): Fault {
  return { kind: "failpoint", point: { step, call, when, what } };
}
