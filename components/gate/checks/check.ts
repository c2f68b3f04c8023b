import type { MigrationConfig, Stage } from "../../config/configSchema";
import type { Remedy } from "../../config/remedy";
import type { WayBack } from "../../config/wayBack";
import type { ClusterState } from "../read/clusterState";
import type { Observed, ReadFailure } from "../read/observed";

export type Verdict = "pass" | "fail" | "unknown" | "not-applicable";

export interface Judgement {
  readonly verdict: Verdict;
  readonly found: string;
  readonly expected: string;
  /** Present if the check could not read its facts. The report then prints neither its hazard nor its remedy. */
  readonly unread?: ReadFailure;
  /** Replaces the check's remedy, where the finding knows the real names or a more exact way out. */
  readonly remedy?: Remedy;
}

/** One precondition, as data. The runner knows no check, and no check reads another's leftovers. */
export interface Check {
  /** kebab-case, never used again for another check; waivers name it. */
  readonly id: string;
  /** The stage whose act it guards; "every" holds in each stage, also after the move. */
  readonly stage: Stage | "every" | "rollback";
  readonly hazard: {
    /** Ids of docs/codes.md. */
    readonly ids: readonly string[];
    /** What is lost when it is ignored. */
    readonly loss: string;
  };
  /** A "block" that fails, or cannot be known, stops the update. */
  readonly severity: "block" | "warn";
  readonly waivable: boolean;
  /** True when it guards a rollback too. @default false: what stands in the way forward must not block the way back */
  readonly alsoRollback?: boolean;
  /** The ways back that it guards, if it guards any. @default all */
  readonly ways?: readonly WayBack[];
  /** True when it guards what only followers need: with `replicas: 1` there is nothing to judge. @default false */
  readonly followersOnly?: boolean;
  /** Ids of checks that fail for the same cause. While this check fails, the report leaves them out. @default none */
  readonly explains?: readonly string[] | "all";
  /** True if other checks cannot be judged while it fails: the report then only counts those. @default false */
  readonly blinds?: boolean;
  /** Which parts of the snapshot it looks at, in words. */
  readonly observe: string;
  /** Pure and total. */
  judge(snapshot: ClusterState, config: MigrationConfig): Judgement;
  /**
   * What to do when the check fails. A function gets the stack's config, the time of the check (RFC 3339) and the
   * state that was read; docs/checks.md calls it with the default config and without a state.
   */
  readonly remedy: Remedy | ((config: MigrationConfig, now: string, state?: ClusterState) => Remedy);
  /**
   * Where the hazard is described besides, for whoever changes the check. platform#N is an issue of
   * github.com/devantler-tech/platform.
   */
  readonly source?: string;
}

/** The check's own remedy, for this config. */
export function remedyOf(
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

/** The check could not read its facts. */
export function unread(why: string, expected: string, failure: ReadFailure = "other"): Judgement {
  return { verdict: "unknown", found: why, expected, unread: failure };
}

/** The check has read its facts, and they allow no verdict. Its remedy says how to get one. */
export function unclear(why: string, expected: string): Judgement {
  return { verdict: "unknown", found: why, expected };
}

export function notApplicable(why: string): Judgement {
  return { verdict: "not-applicable", found: why, expected: "" };
}

/** Judges one part, or says why it is not known. */
export function seen<T>(part: Observed<T>, expected: string, judge: (value: T) => Judgement): Judgement {
  return part.known ? judge(part.value) : unread(part.why, expected, part.failure);
}

/** Like `seen`, for an object that another check already asks for: absent makes this one unknown, not a second failure. */
export function seenObject<T>(
  part: Observed<T | undefined>,
  what: string,
  expected: string,
  judge: (value: T) => Judgement,
): Judgement {
  return seen(part, expected, (value) =>
    value === undefined ? unread(`${what} was not found`, expected) : judge(value),
  );
}

/** Judges lists of faults: none passes with `good`, some fail with all of them. */
export function problems(found: readonly string[], good: string, expected: string): Judgement {
  return found.length === 0 ? pass(good, expected) : fail(shortList(found), expected);
}

/** At most eight items in words. */
export function shortList(items: readonly string[]): string {
  const more = items.length > 8 ? ` and ${items.length - 8} more` : "";
  return items.slice(0, 8).join(", ") + more;
}

/**
 * FAIL and UNKNOWN stop the update. LATER fails too, but guards a stage beyond the configured one, or beyond a cutover
 * that has the server down. DONE: its stage lies behind. NONE: there is nothing to judge.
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
