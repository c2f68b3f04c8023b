import { timeOf } from "../../../cluster/fields.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { fail, pass, type Judgement } from "../check.ts";

const HOUR = 3_600_000;

/** Passes if the backup `what`, which was made at `time`, is at most `hours` old. */
export function judgeAge(
  state: ClusterState,
  time: string,
  hours: number,
  what: string,
  expected: string,
): Judgement {
  const since = timeOf(time);
  if (since === undefined) return fail(`${what} has no timestamp`, expected);
  const age = Math.floor(((timeOf(state.takenAt) ?? 0) - since) / HOUR);
  return age <= hours
    ? pass(`${what}, ${Math.max(0, age)} hours old`, expected)
    : fail(`${what} is ${age} hours old`, expected);
}
