import type { PodIdentities } from "../../cluster/stepFacts.ts";
import { record } from "../../openbao/openBaoStatus.ts";
import { earlyDriftMessage, blockingDrifts, driftFacts } from "./drift.ts";
import { compareRelease } from "./landedRelease.ts";
import { appliedByHelm } from "../../release/record/appliedByHelm.ts";
import { isMarked } from "../../release/pause/pauseRecord.ts";
import type { Facts, StepContext, Refusal } from "../../run/step.ts";
import { podUids, restartedPods } from "../../server/serverPods.ts";
import type { Release } from "../../release/release.ts";
import type { AppliedRelease, Drift } from "../../release/landing.ts";
import { readState } from "../../run/state/readState.ts";
import type { StepRecords } from "../../cluster/stepRecords.ts";

/**
 * Returns the pods, Helm revision and chart with which step zero-drift will compare. Returns nothing if the
 * release is no longer paused, because they may have changed by then.
 */
export async function recordBeforeResume(ctx: StepContext, release: Release): Promise<Facts<"resume">> {
  if (!isMarked(release)) return {};
  const applied = await appliedByHelm(ctx.kube, ctx.input, release);
  return {
    pods: Object.fromEntries(await podUids(ctx)),
    revision: applied?.revision,
    chart: applied?.chart,
  };
}

/**
 * Compares the live objects with Helm's manifest before the point of no return, as step zero-drift does after it.
 */
export async function driftBeforeResume(
  ctx: StepContext<"discardEdits">,
  release: Release,
): Promise<Refusal | undefined> {
  if (!isMarked(release)) return undefined;
  const objects = (await compareRelease(ctx, release, {})).drift.filter(({ part }) => part === "objects");
  const drifts = blockingDrifts(objects, await readState(ctx));
  return drifts.length === 0
    ? undefined
    : { state: "refuse", hazard: "I39", why: earlyDriftMessage(drifts), facts: driftFacts(drifts) };
}

export interface Baseline extends Partial<AppliedRelease> {
  /** The pods before the resume. Absent if an earlier version of this program resumed the release. */
  readonly pods?: PodIdentities;
  /**
   * True if an earlier run has refused because of restarted pods. `pods` then lists the pods that this
   * earlier run found.
   */
  readonly restartReported: boolean;
}

/**
 * Returns the state with which step zero-drift compares: what step resume last recorded before it resumed
 * Flux, updated by the changes that step zero-drift has already reported.
 */
export function readBaseline(records: StepRecords): Baseline {
  const found = records.step("resume").starts.findLast(hasPods);
  const { all: since, starts } = records.after(found).step("zero-drift");
  const refused = since.findLastIndex(({ observed }) => observed.podsChanged);
  const told = since.slice(0, refused + 1).findLast((one) => starts.includes(one) && hasPods(one));
  const { revision, chart } = found?.observed ?? {};
  const pods = (told ?? found)?.observed.pods;
  return {
    restartReported: told !== undefined,
    ...(typeof pods === "object" && { pods }),
    ...(typeof revision === "number" && { revision }),
    // A newer chart from Git is also reported only once, and is accepted afterwards.
    ...(typeof chart === "string" && !since.some(({ observed }) => observed.chartChanged) && { chart }),
  };
}

/** Returns a difference for each pod that was restarted, replaced, removed or added. */
export function podDrift(before: PodIdentities, now: PodIdentities): Drift[] {
  const other = restartedPods(new Map(Object.entries(before)), new Map(Object.entries(now)));
  const added = Object.keys(now).filter((name) => before[name] === undefined);
  const how = (name: string): string => {
    const [then, live] = [before[name]?.split("/"), now[name]?.split("/")];
    if (live === undefined) return "gone";
    if (then === undefined) return "new";
    return then[0] === live[0] ? `restart count rose from ${then[1]} to ${live[1]}` : "replaced by a new pod";
  };
  return [...other, ...added].map((name) => ({
    part: "pods",
    object: `pod ${name}`,
    field: "changed since step resume",
    how: how(name),
  }));
}

function hasPods({ observed }: { readonly observed: Pick<Facts<"zero-drift">, "pods"> }): boolean {
  return Object.keys(record(observed.pods)).length > 0;
}
