// The option --until, which ends a rehearsal early and runs several stages in one `pulumi up`.
import { reaches, type Stage } from "../../components/config/configSchema.ts";
import type { MethodName } from "../../components/config/migrationMethod.ts";
import { REHEARSED_METHODS } from "./rehearsedMethod.ts";

/** The stages with which a rehearsal can end. Before the cutover, there is nothing to check. */
export const LAST_STAGES: readonly Stage[] = ["cutover", "replicas", "verify", "land"];
/** The value of --until with which a rehearsal ends after its rollback, and does not migrate a second time. */
export const AFTER_ROLLBACK = "rollback";

interface Ending {
  /** @default land */
  readonly until?: Stage;
  /** @default false */
  readonly endsRolledBack?: boolean;
}

interface OtherOptions {
  readonly method: MethodName;
  readonly kill: boolean;
  readonly cleanup: boolean;
  readonly flux: boolean;
  readonly rollbackMode?: string;
  readonly like?: string;
  readonly harden?: object;
}

/** Returns true if the rehearsal runs this stage. */
export function includesStage({ until = "land" }: Ending, stage: Stage): boolean {
  return reaches(until, stage);
}

/** Returns the number of servers that run at the end of the rehearsal. */
export function finalServers(options: Ending & { readonly replicas: number }): number {
  return includesStage(options, "replicas") && options.endsRolledBack !== true ? options.replicas : 1;
}

/** Returns a message for each option that does not work with `--until`. */
export function untilProblems(options: Ending & OtherOptions): string[] {
  const { until, kill, rollbackMode, like, method, harden, cleanup, flux, endsRolledBack = false } = options;
  const { keepsStore, startsEmpty } = REHEARSED_METHODS[method];
  if (endsRolledBack && rollbackMode !== (keepsStore ? "one-node" : "keep-writes"))
    return [
      keepsStore
        ? "--until rollback without --rollback: add --rollback replicas"
        : "--until rollback without --way keep-writes: a rehearsal can end only after this rollback mode; add --rollback replicas --way keep-writes",
    ];
  const endsEarly = !includesStage(options, "land");
  const given = `--until ${endsRolledBack ? AFTER_ROLLBACK : until}`;
  const table: readonly (readonly [isGiven: boolean, option: string, why: string])[] = [
    [kill && rollbackMode === undefined, "--kill", "that option needs a run for each stage"],
    [endsEarly && like !== undefined, "--like", "production needs the evidence of every stage"],
    [endsEarly && harden !== undefined, "--harden", "that option needs stage land"],
    [endsEarly && cleanup, "--cleanup", "that option needs stage land"],
    [endsEarly && flux, "--flux", "that option needs stage land"],
    [
      endsEarly && (startsEmpty || (keepsStore && !endsRolledBack)),
      `--carry ${method}`,
      "this method cannot end with a stage before land",
    ],
  ];
  return table
    .filter(([isGiven]) => until !== undefined && isGiven)
    .map(([, option, why]) => `${given} with ${option}: ${why}; leave one of the two out`);
}
