import { MIGRATION_METHODS } from "../../components/config/migrationMethod.ts";
import { parseFailpoint, type Failpoint } from "../../components/cluster/failpoint.ts";
import { planSteps } from "../../components/run/plan.ts";
import { isOutage, PROXY_FAULTS, type ArmedFault } from "./inject/faultProxy.ts";
import type { RunStage } from "../../rehearsal/pulumi/runStages.ts";
import { RUN_STAGES } from "./movePath.ts";
import {
  mayBreakAt,
  mustHold,
  CLUSTER_FAULTS,
  clusterFaultLines,
  type ClusterFault,
} from "./clusterFault.ts";

/** The faults that hit the whole run when a step reaches a call. `RUN_WORDS` describes each of them. */
export const RUN_FAULTS = [
  "int-once",
  "int-twice",
  "kill",
  "lost-state",
  "half-state",
  "old-state",
  "evict",
  "served",
  "disk-full",
] as const;
export type RunFault = (typeof RUN_FAULTS)[number];

/** One thing that goes wrong in a stage. */
export type Fault =
  | { readonly kind: "failpoint"; readonly point: Failpoint }
  | { readonly kind: "proxy"; readonly stage: RunStage; readonly fault: ArmedFault }
  | { readonly kind: "run"; readonly what: RunFault; readonly step: string; readonly call: number }
  | { readonly kind: "world"; readonly what: ClusterFault; readonly step: string; readonly call: number };

/** A step is in the same stage in every migration method that has it. */
const STAGE_OF = new Map(
  Object.values(MIGRATION_METHODS)
    .flatMap((method) => planSteps(3, method))
    .map((record) => [record.id, record.stage]),
);

/** This prefix makes a name like a step's for the changes that Pulumi itself makes to a stage's resources. */
const RESOURCES = "resources-";

export function resourcesOf(runStage: RunStage): string {
  return `${RESOURCES}${runStage}`;
}

export function isOfResources(step: string): boolean {
  return step.startsWith(RESOURCES);
}

/** Formats a fault as `--faults` takes it, such as `carry:2:after:kill` or `proxy:cutover:429:3`. */
export function faultText(fault: Fault): string {
  if (fault.kind === "run" || fault.kind === "world")
    return `${fault.kind}:${fault.what}:${fault.step}:${fault.call}`;
  if (fault.kind === "proxy") {
    const { what, at, times = 1 } = fault.fault;
    return `proxy:${fault.stage}:${what}:${at}${times > 1 ? `x${times}` : ""}`;
  }
  const { step, call, when, what } = fault.point;
  return [step, call, when, what].join(":");
}

/** @throws Error that lists the accepted forms */
export function parseFault(text: string): Fault {
  const [kind = "", first = "", second = "", third = ""] = text.split(":");
  const wrong = () =>
    new Error(
      `fault ${JSON.stringify(text)}: expected STEP:CALL:before|after:WHAT, proxy:STAGE:${PROXY_FAULTS.join("|")}:NUMBER[xTIMES], run:${RUN_FAULTS.join("|")}:STEP:CALL or world:${CLUSTER_FAULTS.join("|")}:STEP:CALL (--list tells of each)`,
    );
  if (kind === "proxy") {
    const stage = RUN_STAGES.find((one) => one === first);
    const what = PROXY_FAULTS.find((one) => one === second);
    const [, at, times] = /^([1-9]\d*)(?:x([1-9]\d*))?$/.exec(third) ?? [];
    if (stage === undefined || what === undefined || at === undefined) throw wrong();
    return {
      kind,
      stage,
      fault: { what, at: Number(at), ...(times !== undefined && { times: Number(times) }) },
    };
  }
  if (kind === "run") {
    const what = RUN_FAULTS.find((one) => one === first);
    if (what === undefined || !STAGE_OF.has(second) || !/^[1-9]\d*$/.test(third)) throw wrong();
    return { kind, what, step: second, call: Number(third) };
  }
  if (kind === "world") {
    const what = CLUSTER_FAULTS.find((one) => one === first);
    const stage = stageOfStep(second);
    if (what === undefined || stage === undefined || !/^[1-9]\d*$/.test(third)) throw wrong();
    if (!mayBreakAt(what, stage, second, Number(third)))
      throw new Error(
        `fault ${JSON.stringify(text)}: ${what} is not done in step ${second} at call ${third}; npm run faults -- --list names its steps`,
      );
    return { kind, what, step: second, call: Number(third) };
  }
  try {
    return { kind: "failpoint", point: parseFailpoint(text) };
  } catch {
    throw wrong();
  }
}

/** Returns the stage in which a fault is injected, or undefined if its step is in no stage. */
export function stageOf(fault: Fault): RunStage | undefined {
  if (fault.kind === "proxy") return fault.stage;
  return stageOfStep(fault.kind === "failpoint" ? fault.point.step : fault.step);
}

export function stageOfStep(step: string): RunStage | undefined {
  const stage = isOfResources(step) ? step.slice(RESOURCES.length) : STAGE_OF.get(step);
  return RUN_STAGES.find((one) => one === stage);
}

/**
 * Returns true if a run may succeed despite the fault, because it retries or waits until the fault is over.
 */
export function mayBeAbsorbed(fault: Fault): boolean {
  if (fault.kind === "proxy") return true;
  if (fault.kind === "world") return !mustHold(fault.what, fault.step);
  if (fault.kind === "run")
    return fault.what === "evict" || fault.what === "disk-full" || fault.what.startsWith("int-");
  return fault.point.what !== "kill" && fault.point.what !== "hold";
}

/** Returns every form of a fault with its description, for `npm run faults -- --list`. */
export function faultList(): string[] {
  return [
    "STEP:CALL:before|after:kill|hold|lost|429|500 (F1, F2, F7, F12, F13): the step dies, is killed, gets no reply or that answer, before or after its numbered mutating call; after: kill, hold, lost; a program such as git or helm, or a file, has no 429 and 500",
    "resources-STAGE:CALL:before|after:kill (F1, F2): the whole run is killed before or after that change of Pulumi's own to a resource of the stage",
    ...PROXY_FAULTS.map((what) =>
      isOutage(what)
        ? `proxy:STAGE:${what}:NUMBERxSECONDS (F11): ${PROXY_WORDS[what]}, from that request of the stage on`
        : `proxy:STAGE:${what}:NUMBER[xTIMES] (F11 to F15): ${PROXY_WORDS[what]}, at that request of the stage`,
    ),
    ...RUN_FAULTS.map((what) => `run:${what}:STEP:CALL ${RUN_WORDS[what]}`),
    ...clusterFaultLines(),
  ];
}

const PROXY_WORDS: Readonly<Record<(typeof PROXY_FAULTS)[number], string>> = {
  "409": "the API server answers 409, without effect",
  "429": "the API server answers 429, without effect",
  "500": "the API server answers 500, without effect",
  "503": "the API server answers 503, without effect",
  "504": "the API server answers 504, without effect",
  refuse: "no connection to the API server",
  lost: "the effect happens, and its reply is cut",
  cut: "a stream ends after its first bytes",
  away: "the API server refuses everybody, and ends what was open",
  stall: "the API server lets everybody wait for an answer",
};

const RUN_WORDS: Readonly<Record<RunFault, string>> = {
  "int-once": "(F3): Ctrl-C once",
  "int-twice": "(F4): Ctrl-C twice",
  kill: "(F1, F4): the whole run dies",
  "lost-state": "(F5): the run dies, and Pulumi's state is gone",
  "half-state":
    "(F6): the run dies, and half of Pulumi's state is left, which Pulumi must refuse; its backup is taken",
  "old-state": "(F6): the run dies, and Pulumi's state is the one before",
  evict: "(F16, F40, F42, F43): the pods of the server and of Jobs are deleted, and the run goes on",
  "disk-full": "(F65): the disk on which Pulumi keeps its state is full until the run has ended",
  served:
    "(F68): the run dies, and a server that it had stopped is started by hand; it takes writes unless the guard keeps it down",
};
