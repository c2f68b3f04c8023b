// Before: the delivery is external, and openbao-0 runs on Raft.
// After: that tool has applied the full replica count, and the pods are starting. The tool scales up first,
// because it would otherwise find more pods than its values specify, remove them, and lose the quorum. Argo
// CD's automatic sync is enabled again.
import { deliveryOf } from "../../release/deliveryOf.ts";
import { releaseStatefulSetFields } from "../../release/pause/pauseSecret.ts";
import { showValues } from "../../release/values/valuesToApply.ts";
import { assertProven } from "../../server/unseal/unseal.ts";
import { Refused, type Step, type StepContext, type Facts, type Observation } from "../../run/step.ts";
import { until, keepWaiting } from "../../run/until.ts";
import { readServerState } from "../../server/serverState.ts";
import { refuseLeftovers } from "./follower.ts";
import { withholdVote } from "./votes.ts";
import { amount } from "../../text/text.ts";
import { addedServiceValues, replicasLayer } from "../../release/values/serviceValues.ts";
import { refuseLosingEdits, refuseUnplannedChanges } from "../editGuard.ts";
import { rememberObjects } from "../../release/edits/objectsBefore.ts";
import { VALUES } from "../../chart/values.ts";
import { resultOf, readState } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "ask-replicas": { file: "askReplicas"; facts: { replicas: number } };
  }
}

const READS = ["discardEdits", "valuesFile"] as const;

export const askReplicas: Step<"ask-replicas", typeof READS> = {
  id: "ask-replicas",
  reads: READS,
  needsPause: true,

  async observe(ctx): Promise<Observation<"ask-replicas">> {
    const { isMigrated } = await readServerState(ctx);
    if (!isMigrated) {
      return {
        state: "refuse",
        hazard: "H2",
        why: `${ctx.input.release}-0 does not run on Raft, so further nodes would have nothing to join`,
      };
    }
    const replicas = await replicasNow(ctx);
    const isDone = (await resultOf(ctx, "ask-replicas")) !== undefined && replicas === ctx.input.replicas;
    return { state: isDone ? "done" : "todo", observed: { replicas } };
  },

  async act(ctx): Promise<void> {
    const { release, replicas } = ctx.input;
    const before = await replicasNow(ctx);
    for (let ordinal = before; ordinal < replicas; ordinal++)
      await refuseLeftovers(ctx, `${release}-${ordinal}`, ordinal);
    // A pod's postStart hook unseals it with the key in the Secret. A wrong key leaves a joining node stuck
    // (F26).
    await assertProven(ctx);
    // Mark all followers as non-voters now. The tool starts all pods at once, perhaps while this program is
    // not running, and a hook or auto-unseal then unseals them.
    for (let ordinal = 1; ordinal < replicas; ordinal++) await withholdVote(ctx, `${release}-${ordinal}`);
    await releaseStatefulSetFields(ctx);
    await deliveryOf(ctx.input).resumeAutoSync?.(ctx);
    if (before === replicas) return;
    await refuseLosingEdits(ctx);
    await rememberObjects(ctx);
    const why = `OpenBao is available, and runs on Raft with ${amount(before, "node")}.`;
    const added = addedServiceValues(await readState(ctx));
    await showValues(ctx, why, "set", replicasLayer(replicas, added), ctx.input.valuesFile);
    const what = `your tool to apply ${VALUES.replicas}: ${replicas}`;
    await until(what, ctx.input.podTimeoutSeconds, async () => {
      const now = await replicasNow(ctx);
      return now === replicas ? { value: true } : { seen: `the StatefulSet has ${amount(now, "replica")}` };
    }).catch(
      keepWaiting("OpenBao keeps running, so there is no hurry. Apply the values that are shown above."),
    );
  },

  async verify(ctx): Promise<Facts<"ask-replicas">> {
    await refuseUnplannedChanges(ctx);
    const replicas = await replicasNow(ctx);
    if (replicas === ctx.input.replicas) return { replicas };
    throw new Refused(
      `the StatefulSet has ${replicas} replicas, expected ${ctx.input.replicas}: somebody has reverted the change`,
      "I35",
    );
  },
};

async function replicasNow(ctx: StepContext): Promise<number> {
  return (await readServerState(ctx)).statefulSet.spec?.replicas ?? 0;
}
