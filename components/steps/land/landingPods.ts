import type { PodIdentities } from "../../cluster/stepFacts.ts";
import { isEntryOf, type JournalEntry } from "../../cluster/journal.ts";
import { record } from "../../openbao/openBaoStatus.ts";
import { earlyDriftMessage, blockingDrifts, driftFacts } from "./drift.ts";
import { compareRelease } from "./landedRelease.ts";
import { appliedByHelm } from "../../release/record/appliedByHelm.ts";
import { isMarked } from "../../release/pause/pauseRecord.ts";
import type { Facts, StepContext, Refusal } from "../../run/step.ts";
import { podUids, restartedPods } from "../../server/serverPods.ts";
import type { Release } from "../../release/release.ts";
import type { AppliedRelease, Drift } from "../../release/landing.ts";
import { refusalIn } from "../../cluster/olderEntries.ts";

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
  const drifts = blockingDrifts(objects, await ctx.journal.entries());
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
export function readBaseline(entries: readonly JournalEntry[]): Baseline {
  const found = entries.filter(isEntryOf("resume", "act")).findLast(hasPods);
  const since = entries.slice(found ? entries.indexOf(found) + 1 : 0).filter(isEntryOf("zero-drift"));
  const refused = since.findLastIndex((one) => refusalIn(one).podsChanged);
  const told = since.slice(0, refused + 1).findLast((one) => one.beat === "act" && hasPods(one));
  const { revision, chart } = found?.observed ?? {};
  const pods = (told ?? found)?.observed.pods;
  return {
    restartReported: told !== undefined,
    ...(typeof pods === "object" && { pods }),
    ...(typeof revision === "number" && { revision }),
    // A newer chart from Git is also reported only once, and is accepted afterwards.
    ...(typeof chart === "string" && !since.some((one) => refusalIn(one).chartChanged) && { chart }),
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
