// Before: openbao-0 runs on Raft.
// After: the chart's Services route only to ready pods, so that the followers get no traffic while they are
// sealed. If another tool applies the chart, step ask-replicas asks for the values together with the replica count.
import { booleanAt, nameOf } from "../../cluster/fields.ts";
import { kubectl } from "../../config/commands.ts";
import { applyRelease } from "../../release/applyRelease.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { showValues } from "../../release/values/valuesToApply.ts";
import { wantedReplicas } from "../../release/release.ts";
import {
  replicasLayer,
  SERVICE_VALUES,
  serviceLayer,
  servicesOf,
  type ServiceValue,
} from "../../release/values/serviceValues.ts";
import type { Facts, Observation, Step, StepContext } from "../../run/step.ts";
import { adviseOnTimeout } from "../../run/until.ts";
import { listServices, untilReady } from "../../server/endpoints.ts";
import { currentLeader } from "../../server/leader.ts";
import { readServerState } from "../../server/serverState.ts";
import { SKIPPED } from "../../run/stepEvents.ts";
import { refuseLosingEdits } from "../editGuard.ts";
import { resultOf } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "service-values": { file: "applyServiceValues"; facts: { added: readonly string[] } };
  }
}

const READS = ["discardEdits", "serviceValues"] as const;

export const applyServiceValues: Step<"service-values", typeof READS> = {
  id: "service-values",
  reads: READS,
  needsPause: true,

  async observe(ctx): Promise<Observation<"service-values">> {
    const done = await resultOf(ctx, "service-values");
    const added = done?.observed.added ?? [];
    // The step acts once even if it has no value to add, or the stage would not count as rehearsed.
    const isFirstRun = (done ?? (await resultOf(ctx, "apply-replicas"))) === undefined;
    if (plannedValues(ctx).every((value) => added.includes(value)))
      return { state: isFirstRun ? "todo" : "done", observed: { added } };
    if ((await readServerState(ctx)).isMigrated) return { state: "todo", observed: {} };
    const why = `${ctx.input.release}-0 does not run on Raft, so its Services are left as they are`;
    return { state: "refuse", hazard: "H2", why };
  },

  async act(ctx): Promise<void> {
    const added = plannedValues(ctx);
    if (added.length === 0) return ctx.log("no Helm value is added for the Services", [], SKIPPED);
    await untilLeaderIsReady(ctx, added);
    // A rollback has to know the values before the first of them is written.
    const observed: Facts<"service-values"> = { added };
    await ctx.journal.append({ step: ctx.input.step, beat: "act", observed });
    const delivery = deliveryOf(ctx.input);
    const { release, statefulSet } = await readServerState(ctx);
    const replicas = statefulSet.spec?.replicas;
    if (delivery.userAppliesValues) {
      if (replicas === ctx.input.replicas) await askWithoutWaiting(ctx, added);
      return;
    }
    // An earlier run has started followers that the Helm values do not count yet. Applying the chart now would
    // stop them, so step apply-replicas applies these values together with the count.
    if (replicas !== wantedReplicas(release)) return;
    await refuseLosingEdits(ctx);
    await delivery.patchValues(ctx, serviceLayer(added));
    await applyRelease(ctx, () => Promise.resolve(undefined));
    await reportUnchangedServices(ctx, added);
  },

  verify: (ctx): Promise<Facts<"service-values">> => Promise.resolve({ added: plannedValues(ctx) }),
};

function plannedValues({ input }: StepContext<"serviceValues">): ServiceValue[] {
  return SERVICE_VALUES.filter((value) => input.serviceValues?.includes(value));
}

/** A leader that is not ready yet, as directly after the cutover, would lose all of its clients. */
async function untilLeaderIsReady(ctx: StepContext, values: readonly ServiceValue[]): Promise<void> {
  const leader = await currentLeader(ctx);
  if (leader === undefined) return;
  await untilReady(ctx, [leader], ctx.input.podTimeoutSeconds).catch(
    adviseOnTimeout([
      `With ${values.join(" and ")} set to false, no client would reach this server. Find out why the pod is not ready:`,
      kubectl(["describe", "pod", leader]),
      "To continue without these values, set the config key keepServices to true.",
    ]),
  );
}

/** The followers already run, so nothing has to wait for the merge. */
async function askWithoutWaiting(ctx: StepContext, values: readonly ServiceValue[]): Promise<void> {
  const all = replicasLayer(ctx.input.replicas, values);
  await showValues(
    ctx,
    "Clients can still reach a sealed server. This run does not wait for the change.",
    "set",
    all,
  );
}

/** A post-renderer or a webhook may override the values. That is the user's choice, so it does not stop the run. */
async function reportUnchangedServices(ctx: StepContext, values: readonly ServiceValue[]): Promise<void> {
  const governed = values.flatMap((value) => servicesOf(value, ctx.input.release));
  for (const service of await listServices(ctx)) {
    if (governed.includes(nameOf(service)) && booleanAt(service, "spec", "publishNotReadyAddresses") === true)
      ctx.log(
        `Service ${nameOf(service)} still has publishNotReadyAddresses: true, although the Helm values now say false. Something overrides that value, so its clients can reach a server that cannot answer`,
      );
  }
}
