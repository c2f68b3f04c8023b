import type { MigrationConfig, Stage } from "../../config/configSchema.ts";
import type { Remedy } from "../../config/remedy.ts";
import type { RollbackMode } from "../../config/rollbackMode.ts";
import type { ClusterState } from "../read/clusterState.ts";
import type { Observed, ReadFailure } from "../read/observed.ts";

export type Verdict = "pass" | "fail" | "unknown" | "not-applicable";

export interface Judgement {
  readonly verdict: Verdict;
  readonly found: string;
  readonly expected: string;
  /**
   * Set if the check could not read the data that it needs. The report then prints neither the risk that the
   * check guards against nor its remedy.
   */
  readonly unread?: ReadFailure;
  /**
   * Replaces the check's general remedy, for a finding that knows the real object names or a more specific
   * fix.
   */
  readonly remedy?: Remedy;
  /** True if this finding does not stop the run, although the check's other findings do. @default false */
  readonly isOnlyWarning?: boolean;
}

/**
 * One precondition of the migration, described as data. The code that runs the checks knows nothing about any
 * particular check, and no check depends on the result of another.
 */
export interface Check {
  /**
   * The check's id in kebab-case. Users name it in the config key `waivers` to accept a failure, so it must
   * never be reused for another check.
   */
  readonly id: string;
  /**
   * The stage that must not start while the check fails. "every" means all stages, including those after the
   * cutover.
   */
  readonly stage: Stage | "every" | "rollback";
  readonly hazard: {
    /** The codes in docs/codes.md that describe the cause. */
    readonly ids: readonly string[];
    /** What goes wrong if the user ignores the check. The report prints it after "If you ignore it:". */
    readonly loss: string;
  };
  /**
   * A "block" check stops the update if it fails or its result is unknown. A "warn" check is only reported.
   */
  readonly severity: "block" | "warn";
  readonly waivable: boolean;
  /**
   * True for a warning about something that the migration neither causes nor changes. The `stage` command shows only
   * what was found, and the full report has the rest. @default false
   */
  readonly isReminder?: boolean;
  /** True if the full report shows what the check has found even if it passes. @default false */
  readonly isAnnounced?: boolean;
  /**
   * True if the check also runs before a rollback. Most checks do not, because a problem that blocks the
   * migration must not block the rollback.
   * @default false
   */
  readonly alsoRollback?: boolean;
  /** The rollback modes to which the check applies, if it runs before a rollback. @default all */
  readonly rollbackModes?: readonly RollbackMode[];
  /**
   * True if the check is about the token, or about files that only the first operator may have. It is skipped
   * in a run that ends an outage. @default false
   */
  readonly skippedInOutage?: boolean;
  /** True if the check only concerns followers, so that it is skipped with `replicas: 1`. @default false */
  readonly followersOnly?: boolean;
  /** Returns true if the check applies although its stage is complete. @default it never does */
  readonly isDueAgain?: (state: ClusterState, config: MigrationConfig) => boolean;
  /** Ids of checks that fail for the same cause. While this check fails, the report leaves them out. @default none */
  readonly explains?: readonly string[] | "all";
  /**
   * True if other checks cannot reach a verdict while this one fails. The report then shows only how many
   * they are. @default false
   */
  readonly blocksOtherChecks?: boolean;
  /** A description, for users, of the parts of the cluster's state that the check examines. */
  readonly examines: string;
  /** Returns the check's verdict. It must have no side effects, and must not throw for any state. */
  judge(state: ClusterState, config: MigrationConfig): Judgement;
  /**
   * What to do when the check fails. A function gets the stack's config, the time of the check (RFC 3339) and the
   * state that was read; docs/checks.md calls it with the default config and without a state.
   */
  readonly remedy: Remedy | ((config: MigrationConfig, now: string, state?: ClusterState) => Remedy);
}

/** Returns the check's general remedy for the given config. */
export function resolveRemedy(
  { remedy }: Check,
  config: MigrationConfig,
  now: string,
  state?: ClusterState,
): Remedy {
  return typeof remedy === "function" ? remedy(config, now, state) : remedy;
}

export function pass(found: string, expected: string): Judgement {
  return { verdict: "pass", found, expected };
}

export function fail(found: string, expected: string, remedy?: Remedy): Judgement {
  return { verdict: "fail", found, expected, ...(remedy !== undefined && { remedy }) };
}

/** Returns the verdict "unknown" for a check that could not read the data that it needs. */
export function unread(why: string, expected: string, failure: ReadFailure = "other"): Judgement {
  return { verdict: "unknown", found: why, expected, unread: failure };
}

/**
 * Returns the verdict "unknown" for a check that has read its data but cannot decide. The remedy, by
 * default the check's, tells the user how to resolve that.
 */
export function unclear(why: string, expected: string, remedy?: Remedy): Judgement {
  return { ...fail(why, expected, remedy), verdict: "unknown" };
}

export function notApplicable(why: string): Judgement {
  return { verdict: "not-applicable", found: why, expected: "" };
}

/**
 * Calls `judge` with a part of the cluster's state. If that part could not be read, returns "unknown" with
 * the reason.
 */
export function judgeObserved<T>(
  part: Observed<T>,
  expected: string,
  judge: (value: T) => Judgement,
): Judgement {
  return part.known ? judge(part.value) : unread(part.why, expected, part.failure);
}

/**
 * Like `judgeObserved`, for an object whose existence another check verifies. If the object is missing, the verdict is
 * "unknown", so that the same cause is not reported as two failures.
 */
export function judgeExisting<T>(
  part: Observed<T | undefined>,
  what: string,
  expected: string,
  judge: (value: T) => Judgement,
): Judgement {
  return judgeObserved(part, expected, (value) =>
    value === undefined ? unread(`${what} was not found`, expected) : judge(value),
  );
}

/** Fails with the list of problems in `found`. If the list is empty, passes with the text `good`. */
export function failIfAny(found: readonly string[], good: string, expected: string): Judgement {
  return found.length === 0 ? pass(good, expected) : fail(shortList(found), expected);
}

/** Joins the first eight items with commas, and says how many more there are. */
export function shortList(items: readonly string[]): string {
  const more = items.length > 8 ? ` and ${items.length - 8} more` : "";
  return items.slice(0, 8).join(", ") + more;
}

/**
 * How a check appears in the report.
 * - FAIL and UNKNOWN stop the update.
 * - LATER: the check fails, but does not stop the update. Its stage comes after the configured stage, or
 *   after a cutover that has already stopped the server.
 * - DONE: the check's stage is already complete.
 * - NONE: the check does not apply.
 */
export type Outcome = "FAIL" | "UNKNOWN" | "WAIVED" | "WARN" | "LATER" | "PASS" | "NONE" | "DONE";

export interface Row {
  readonly check: Check;
  readonly outcome: Outcome;
  readonly judgement: Judgement;
  /** The judgement's remedy if it has one, and otherwise the check's. */
  readonly remedy: Remedy;
  readonly waiver?: Waiver;
}

export type Waiver = MigrationConfig["waivers"][number];
