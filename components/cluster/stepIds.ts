// The groups of step ids by which the journal's entries are read. A test compares them with the plan (run/plan.ts).
import { MAX_REPLICAS } from "../config/raftClusterConfig.ts";
import type { StepId } from "./stepFacts.ts";

const FOLLOWERS = Array.from({ length: MAX_REPLICAS - 1 }, (_, at) => at + 1);

export const FOLLOWER_STEPS = FOLLOWERS.map((ordinal) => `follower-${ordinal}` as const);
const SET_ASIDE_STEPS = FOLLOWERS.map((ordinal) => `rollback-set-aside-${ordinal}` as const);

const ROLLBACK_STEPS: readonly string[] = [
  "rollback-begin",
  "rollback-inventory",
  "rollback-trial",
  "rollback-one-voter",
  "rollback-one-node",
  "rollback-former-values",
  "rollback-ask-values",
  "rollback-key",
  "rollback-stop",
  "rollback-swap",
  "rollback-init",
  "rollback-values",
  "rollback-unseal",
  "rollback-issuer",
  "rollback-issuer-record",
  "rollback-compare",
  "rollback-resume",
  "rollback-flux",
  ...SET_ASIDE_STEPS,
] satisfies StepId[];

export function isRollbackStep(step: string): boolean {
  return ROLLBACK_STEPS.includes(step);
}

/** Returns true for a step that adds a follower. */
export function isFollowerStep(step: string): boolean {
  return lineOf(step) === "follower-N";
}

/** Returns the ordinal of the follower that the step adds, or whose data it moves aside. Returns 0 for any other step. */
export function ordinalOf(step: string): number {
  return (
    Math.max(...[FOLLOWER_STEPS, SET_ASIDE_STEPS].map((ids: readonly string[]) => ids.indexOf(step))) + 1
  );
}

/** Returns the id under which the plan lists a step. That has an `N` in place of a follower's ordinal. */
export function lineOf(step: string): string {
  if (FOLLOWER_STEPS.some((id) => id === step)) return "follower-N";
  return SET_ASIDE_STEPS.some((id) => id === step) ? "rollback-set-aside-N" : step;
}
