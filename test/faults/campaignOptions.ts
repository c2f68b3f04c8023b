import { parseArgs } from "node:util";
import type { RunStage } from "../../rehearsal/pulumi/runStages.ts";
import { REHEARSED_METHODS } from "../../rehearsal/options/rehearsedMethod.ts";
import { namedFaults } from "./chooseFaults.ts";
import { parseFault, stageOfStep } from "./fault.ts";
import type { FaultRunOptions } from "./faultRun.ts";
import { RUN_STAGES, movePathOf, type MovePath } from "./movePath.ts";
import { CLUSTER_FAULT_RECORDS } from "./clusterFault.ts";

export const USAGE = `npm run faults -- --runs N --seed S [options]
  --list            print all faults with their tests, and explain how to name one
  --keys N          number of secrets (default 50)
  --pairs           break two things in each stage
  --carry METHOD    test another migration method; a reseed also takes --storage file and --sops
  --storage pebbledb  migrate from PebbleDB, with the test build of OpenBao 2.7
  --rollback STAGE  go to that stage and roll back, before the faults
  --cleanup         remove the old store at the end
  --until STAGE     end after that stage
  --at-once         run all stages in one pulumi up, with one fault
  --steps A,B       inject faults only into the calls of these steps
  --small-volumes   give the server volumes that are small enough to fill up
  --seal SEAL       give the server another seal: transit, static or shamir:5/3
  --leader-kills N  kill the leader N times after a migration
  --every-call S    kill a step before and after each of its calls in stage S, or with "all" in each stage (an hour)
  --faults "..."    repeat one run with the faults that its summary names
  --continue        continue the campaign with the same seed`;

export interface Campaign {
  readonly path: MovePath;
  readonly runs: number;
  readonly keys: number;
  readonly seed: string;
  readonly pairs: boolean;
  /** The source's volumes are small file systems of their own. */
  readonly smallVolumes: boolean;
  /** Faults are injected only at the calls of these steps. @default all steps */
  readonly steps?: readonly string[];
  /** Continues an earlier campaign with the same seed. */
  readonly goOn: boolean;
  /** Makes a single run, and kills the leader this many times after the migration. */
  readonly leaderKills?: number;
  /** Makes a single run, and kills a step before and after each mutating call in these stages. */
  readonly everyCall?: readonly RunStage[];
  /** The faults of a single run. If this is absent, the seed chooses the faults. */
  readonly named?: FaultRunOptions["faults"];
}

/** @throws Error that names the wrong option. @returns undefined for --list */
export function campaignOf(args: readonly string[]): Campaign | undefined {
  const { values } = parseArgs({
    args: [...args],
    options: {
      runs: { type: "string", default: "1" },
      seed: { type: "string", default: "1" },
      keys: { type: "string", default: "50" },
      carry: { type: "string", default: "migrate" },
      storage: { type: "string" },
      sops: { type: "boolean", default: false },
      seal: { type: "string" },
      rollback: { type: "string" },
      cleanup: { type: "boolean", default: false },
      "at-once": { type: "boolean", default: false },
      until: { type: "string" },
      pairs: { type: "boolean", default: false },
      "small-volumes": { type: "boolean", default: false },
      continue: { type: "boolean", default: false },
      list: { type: "boolean", default: false },
      steps: { type: "string" },
      faults: { type: "string" },
      "leader-kills": { type: "string" },
      "every-call": { type: "string" },
    },
  });
  if (values.list) return undefined;
  if (!/^[-\w]{1,40}$/.test(values.seed))
    throw new Error(
      `--seed ${JSON.stringify(values.seed)}: expected 1 to 40 letters, digits, "-" and "_", such as --seed 7`,
    );
  const path = movePathOf(values);
  const { "leader-kills": kills, "every-call": everyCall } = values;
  const [one, ...others] = [
    ...(kills !== undefined ? ["--leader-kills"] : []),
    ...(values.faults !== undefined ? ["--faults"] : []),
    ...(everyCall !== undefined ? ["--every-call"] : []),
    ...(values.continue ? ["--continue"] : values.steps !== undefined ? ["--steps"] : []),
  ];
  if (one !== undefined && others.length > 0)
    throw new Error(`${others.join(" and ")} with ${one}: each is a run of its own; leave all but one out`);
  if (kills !== undefined && REHEARSED_METHODS[path.method].makesNewKeys)
    throw new Error(
      "--leader-kills with --carry reseed: no client writes there, and nothing could be seen to be lost; leave one of the two out",
    );
  const faults = values.faults
    ?.split(/\s+/)
    .filter((text) => text !== "")
    .map(parseFault);
  const fills = faults
    ?.flatMap((fault) => (fault.kind === "world" ? [fault.what] : []))
    .find((what) => CLUSTER_FAULT_RECORDS[what].smallVolumes === true);
  if (fills !== undefined && !values["small-volumes"])
    throw new Error(
      `--faults names ${fills} without --small-volumes: only a volume that is a file system of its own is filled; add --small-volumes`,
    );
  const keyServer = faults?.some((fault) => fault.kind === "world" && fault.what === "key-server-off");
  if (keyServer === true && path.seal?.kind !== "transit")
    throw new Error("--faults names key-server-off without --seal transit: no other source has one; add it");
  return {
    runs: wholeNumber("runs", values.runs, 1),
    keys: wholeNumber("keys", values.keys, 10),
    seed: values.seed,
    path,
    pairs: values.pairs,
    smallVolumes: values["small-volumes"],
    goOn: values.continue,
    ...(values.steps !== undefined && { steps: stepsIn(values.steps) }),
    ...(kills !== undefined && {
      leaderKills: wholeNumber("leader-kills", kills, 1),
      named: new Map(),
    }),
    ...(everyCall !== undefined && { everyCall: runStagesOf(everyCall), named: new Map() }),
    ...(faults !== undefined && { named: namedFaults(faults, path.atOnce) }),
  };
}

function stepsIn(text: string): readonly string[] {
  const steps = text.split(",");
  if (steps.every((step) => stageOfStep(step) !== undefined)) return steps;
  throw new Error(
    `--steps ${JSON.stringify(text)}: expected steps of docs/steps.md, such as --steps stop,carry`,
  );
}

function runStagesOf(text: string): readonly RunStage[] {
  const wanted = text.split(",");
  const known = RUN_STAGES.filter((runStage) => text === "all" || wanted.includes(runStage));
  if (text === "all" || known.length === wanted.length) return known;
  throw new Error(
    `--every-call ${JSON.stringify(text)}: expected "all", or some of ${RUN_STAGES.join(",")}, such as --every-call cutover`,
  );
}

function wholeNumber(name: string, text: string, least: number): number {
  if (!/^\d+$/.test(text) || Number(text) < least)
    throw new Error(
      `--${name} ${JSON.stringify(text)}: expected a whole number of at least ${least}, such as --${name} ${least}`,
    );
  return Number(text);
}
