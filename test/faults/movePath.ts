import { METHOD_NAMES, type MethodName } from "../../components/config/migrationMethod.ts";
import { MIGRATION_STAGES, type Stage } from "../../components/config/configSchema.ts";
import { LAST_STAGES } from "../../rehearsal/options/lastStage.ts";
import type { RunStage } from "../../rehearsal/pulumi/runStages.ts";
import {
  REHEARSED_METHODS,
  type SourceStorageKind,
  SOURCE_STORAGES,
} from "../../rehearsal/options/rehearsedMethod.ts";
import { sealProblems } from "../../rehearsal/options/optionRules.ts";
import { parseSeal, sealText, type SourceSeal } from "../../rehearsal/options/seal.ts";
import { isSource } from "../../components/sources/sourceKinds.ts";

/** Every run stage that a fault can be in. */
export const RUN_STAGES: readonly RunStage[] = [...MIGRATION_STAGES, "rollback", "cleanup"];

/** The kind of migration that each run of a campaign makes. */
export interface MovePath {
  /** The migration method. @default migrate */
  readonly method: MethodName;
  /** The source's storage. @default file storage for the method migrate, and one Raft node for all others */
  readonly storage?: SourceStorageKind;
  /** Keeps the new keys of a reseed in Git, encrypted with the real sops. */
  readonly sops?: boolean;
  /** Migrates to this stage without a fault, rolls back, and migrates again. @default no rollback */
  readonly rollback?: Stage;
  /** After stage land, removes the old store. */
  readonly cleanup: boolean;
  /** The source's seal. @default one key in the key Secret */
  readonly seal?: SourceSeal;
  /** Runs all stages in one `pulumi up`. @default one run for each stage */
  readonly atOnce?: boolean;
  /** The last stage. @default land */
  readonly until?: Stage;
}

/** Returns the stage of the run that executes a stage's steps. With `atOnce`, that is the last stage. */
export function runStageOf(stage: RunStage | undefined, atOnce: boolean): RunStage | undefined {
  return atOnce && isStage(stage) ? "land" : stage;
}

function isStage(runStage: RunStage | undefined): boolean {
  return MIGRATION_STAGES.some((stage) => stage === runStage);
}

/** Formats the path as options of `npm run faults`. The defaults give "". */
export function pathText({
  method,
  storage,
  sops,
  rollback,
  cleanup,
  seal,
  atOnce,
  until,
}: MovePath): string {
  return [
    method === "migrate" ? "" : ` --carry ${method}`,
    storage === undefined ? "" : ` --storage ${storage}`,
    sops === true ? " --sops" : "",
    rollback === undefined ? "" : ` --rollback ${rollback}`,
    cleanup ? " --cleanup" : "",
    seal === undefined ? "" : ` --seal ${sealText(seal)}`,
    atOnce === true ? " --at-once" : "",
    until === undefined ? "" : ` --until ${until}`,
  ].join("");
}

/** @throws Error that names the wrong option */
export function movePathOf(values: {
  readonly carry: string;
  readonly storage?: string | undefined;
  readonly sops: boolean;
  readonly rollback?: string | undefined;
  readonly cleanup: boolean;
  readonly seal?: string | undefined;
  readonly "at-once": boolean;
  readonly until?: string | undefined;
}): MovePath {
  const method = oneOf("carry", values.carry, METHOD_NAMES);
  const rollback =
    values.rollback === undefined
      ? undefined
      : oneOf("rollback", values.rollback, MIGRATION_STAGES.slice(0, -1));
  const { makesNewKeys, copiesEntries, storages } = REHEARSED_METHODS[method];
  const { cleanup, sops, "at-once": atOnce } = values;
  const storage =
    values.storage === undefined ? undefined : oneOf("storage", values.storage, SOURCE_STORAGES);
  if (storage !== undefined && !storages.includes(storage))
    throw new Error(
      `--storage ${storage} with --carry ${method}: this method starts from ${storages.join(" or ")}; leave it out`,
    );
  if (sops && !makesNewKeys)
    throw new Error(`--sops with --carry ${method}: only a reseed makes new keys; leave one of the two out`);
  if (!copiesEntries && cleanup)
    throw new Error(
      `--carry ${method} with --cleanup: only carry migrate keeps a copy to remove; leave one of the two out`,
    );
  if (!copiesEntries && rollback !== undefined && !isSource(storage))
    throw new Error(
      `--carry ${method} with --rollback: only a move from file storage or PebbleDB can be taken back; leave --rollback out, or take --carry reseed --storage file`,
    );
  const until = values.until === undefined ? undefined : oneOf("until", values.until, LAST_STAGES);
  if (until !== undefined && (atOnce || cleanup || !copiesEntries))
    throw new Error(
      `--until ${until} with --at-once, --cleanup or --carry: leave --until out, or the others`,
    );
  const seal = values.seal === undefined ? undefined : parseSeal(values.seal);
  if (values.seal !== undefined && (seal === undefined || seal.kind === "people" || seal.kind === "file"))
    throw new Error(
      `--seal ${JSON.stringify(values.seal)}: expected static, transit or shamir:SHARES/THRESHOLD, such as --seal transit; nobody types key shares here`,
    );
  const [clash] = seal === undefined ? [] : sealProblems({ seal, method });
  if (clash !== undefined) throw new Error(clash);
  return {
    method,
    ...(seal !== undefined && { seal }),
    ...(storage !== undefined && { storage }),
    ...(sops && { sops }),
    ...(rollback !== undefined && { rollback }),
    cleanup,
    ...(atOnce && { atOnce }),
    ...(until !== undefined && { until }),
  };
}

function oneOf<T extends string>(flag: string, value: string, allowed: readonly T[]): T {
  const found = allowed.find((one) => one === value);
  if (found !== undefined) return found;
  throw new Error(
    `--${flag} ${JSON.stringify(value)}: expected one of ${allowed.join(", ")}, such as --${flag} ${allowed[0]}`,
  );
}
