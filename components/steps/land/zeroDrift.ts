// Before: step resume has resumed everything that was paused.
// After: the cluster is verified to match the state that stage land made permanent: the Helm values, Helm's
// record and chart, and the objects of its manifest. No pod has changed since step resume, and one more
// reconciliation by Flux has changed nothing. A difference is reported by object and field, never by value. The
// objects are judged as in the preview, so only an edit that the next upgrade would undo counts. It is reported
// once, and the next run accepts it.
import { deliveryOf } from "../../release/deliveryOf.ts";
import { readRelease } from "../../release/releaseReader.ts";
import { driftRemedy, driftMessage, blockingDrifts, driftFacts } from "./drift.ts";
import { readBaseline, podDrift } from "./landingPods.ts";
import { compareRelease } from "./landedRelease.ts";
import { compareLandedValues } from "./landedValues.ts";
import { convertLandRefusal } from "./landRefused.ts";
import {
  Refused,
  type Facts,
  type Step,
  type ContextOf,
  type StepContext,
  type Observation,
} from "../../run/step.ts";
import { podUids } from "../../server/serverPods.ts";
import type { Drift } from "../../release/landing.ts";
import { resultOf, readState } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "zero-drift": {
      file: "zeroDrift";
      facts: {
        /**
         * In the "act" entry, the pods that the step found. In the "done" entry, a text that says whether
         * they have changed.
         */
        pods: PodIdentities | string;
        values: string;
        besides: readonly string[];
        commit: string;
        revision: number;
        chart: string;
        digest: string;
        objects: readonly string[];
        notCompared: readonly string[];
        differ: number;
        ranAgain: boolean;
      };
    };
  }
}

const READS = ["discardEdits", "git", "chart"] as const;
type Context = ContextOf<typeof READS>;

export const zeroDrift: Step<"zero-drift", typeof READS> = {
  id: "zero-drift",
  reads: READS,

  async observe(ctx): Promise<Observation<"zero-drift">> {
    const done = await resultOf(ctx, "zero-drift");
    // This step checks the state at one moment. Later changes have nothing to do with the migration.
    if (done !== undefined) return { state: "done", observed: done.observed };
    if ((await resultOf(ctx, "resume")) === undefined) {
      return {
        state: "refuse",
        hazard: "F72",
        why: "step resume is not done, so the release and the CronJobs are still paused",
      };
    }
    return { state: "todo", observed: { pods: Object.fromEntries(await podUids(ctx)) } };
  },

  async act(ctx) {
    await assertNoDrift(ctx);
    const release = await readRelease(ctx.kube, ctx.input);
    refuseDrift(ctx, (await deliveryOf(ctx.input).landing?.applyGitAgain?.(ctx, release)) ?? []);
  },

  verify: assertNoDrift,
};

/**
 * Runs all comparisons, and returns their results for the journal.
 * @throws Refused that lists the differences, if there are any
 */
async function assertNoDrift(ctx: Context): Promise<Facts<"zero-drift">> {
  const first = await readRelease(ctx.kube, ctx.input);
  if (!first.suspended) await deliveryOf(ctx.input).waitSettled(ctx);
  const followsGit = await deliveryOf(ctx.input).landing?.waitForGit?.(ctx, first);
  const release = await readRelease(ctx.kube, ctx.input);
  const migration = await readState(ctx);
  const before = readBaseline(migration);
  const pods = Object.fromEntries(await podUids(ctx));
  const values = await convertLandRefusal("F69", () => compareLandedValues(ctx, release));
  const applied = await compareRelease(ctx, release, before, ctx.input.chart);
  refuseDrift(ctx, [
    ...(before.pods === undefined ? [] : podDrift(before.pods, pods)),
    ...values.drift,
    ...blockingDrifts(applied.drift, migration),
  ]);
  if (values.besides.length > 0) {
    ctx.log(
      `these Helm values differ from the committed values file, and are assumed to come from overlays, variables or other values files: ${values.besides.slice(0, 10).join(", ")}`,
    );
  }
  if (applied.left.length > 0) ctx.log(`this step does not check these objects: ${applied.left.join(", ")}`);
  return {
    values: values.compared,
    besides: values.besides.slice(0, 20),
    commit: values.commit,
    revision: applied.revision,
    chart: applied.chart,
    digest: applied.digest,
    objects: applied.compared,
    notCompared: applied.left,
    // The number of differences that an earlier run has reported, and that still exist.
    differ: applied.drift.length,
    pods:
      before.pods === undefined
        ? "not known from before"
        : before.restartReported
          ? "restarted, told once"
          : "same",
    ranAgain: followsGit === true,
  };
}

function refuseDrift(ctx: StepContext, drifts: readonly Drift[]): void {
  if (drifts.length === 0) return;
  throw new Refused(driftMessage(drifts), "I39", driftRemedy(drifts, ctx.input)).withFacts(
    driftFacts(drifts),
  );
}
