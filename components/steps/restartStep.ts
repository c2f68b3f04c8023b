import type { PodIdentities } from "../cluster/stepFacts.ts";
import type { Facts, Step, StepContext, Observation } from "../run/step.ts";
import { untilAllHealthy, rollingRestart } from "../server/restartInTurn.ts";
import { outdatedPods } from "../server/outdatedPods.ts";
import { hasGrownSinceRestart } from "../run/unsealRounds.ts";
import { podUids, restartedPods } from "../server/serverPods.ts";
import { assertProven } from "../server/unseal/unseal.ts";
import { useKeyHolders } from "../openbao/keys/keySource.ts";
import type { NextPodFields } from "../run/stepInput.ts";
import { resultOf, readState } from "../run/state/readState.ts";

const READS = ["nextPodWaived", "nextStartWaived"] as const;

type RestartStep = "restart-nodes" | "restart-sealed";

/** A decision to restart only some pods. Pods with outdated settings are restarted in any case. */
export interface FewerRestarts {
  readonly pods: readonly string[];
  /** Why a restart of the other pods would prove nothing new. */
  readonly why: string;
}

interface RestartOptions extends Pick<Step, "needsPause"> {
  /** Decides whether restarts are left out. @default every pod is restarted */
  readonly fewer?: (ctx: StepContext) => Promise<FewerRestarts | undefined>;
}

/** Creates a step that restarts the server pods once, one after the other. */
export function restartStep(
  id: RestartStep,
  { needsPause = false, fewer }: RestartOptions = {},
): Step<RestartStep, typeof READS, Facts<RestartStep>> {
  return {
    id,
    reads: READS,
    ...(needsPause && { needsPause }),

    async observe(ctx): Promise<Observation<RestartStep>> {
      const done = await resultOf(ctx, id);
      // If the step restarted a single node and followers were added since, it has to run again.
      const hasGrown = hasGrownSinceRestart(done?.observed, ctx.input.replicas);
      if (done !== undefined && !hasGrown) return { state: "done", observed: done.observed };
      return { state: "todo", observed: { pods: Object.fromEntries(await podUids(ctx)) } };
    },

    async act(ctx): Promise<Facts<RestartStep>> {
      // Somebody with another copy of the key may have taken over since the last unseal.
      if (id === "restart-nodes" && !ctx.input.method.startsEmpty)
        await assertProven(ctx, useKeyHolders(ctx.input));
      const first = await firstPods(ctx, id);
      const unchanged = (now: ReadonlyMap<string, string>): string[] =>
        [...now].filter(([pod, uid]) => first[pod] === uid).map(([pod]) => pod);
      const only = await fewer?.(ctx);
      return only === undefined ? rollingRestart(ctx, unchanged) : restartOnly(ctx, only, first);
    },

    async verify(ctx, facts): Promise<Facts<RestartStep>> {
      const pods = await podUids(ctx);
      await untilAllHealthy(ctx, pods.size);
      return { restarted: pods.size, ...facts };
    },
  };
}

/**
 * Restarts the chosen pods and the outdated ones, and says why the others keep running.
 * @param first the pods as the step's first attempt found them
 */
async function restartOnly(
  ctx: StepContext<NextPodFields>,
  { pods, why }: FewerRestarts,
  first: PodIdentities,
): Promise<Facts<RestartStep>> {
  for (const pod of await outdatedPods(ctx))
    ctx.log(
      `${pod} has to be restarted, because the pod template or the server config has changed since it started`,
    );
  await rollingRestart(ctx, async (now) => {
    const outdated = await outdatedPods(ctx);
    return [...now].flatMap(([pod, uid]) =>
      outdated.includes(pod) || (pods.includes(pod) && first[pod] === uid) ? pod : [],
    );
  });
  const now = await podUids(ctx);
  const restarted = restartedPods(new Map(Object.entries(first)), now);
  const kept = [...now.keys()].filter((pod) => !restarted.includes(pod));
  if (kept.length === 0) return {};
  ctx.log(`not restarted: ${kept.join(", ")}. ${why}`);
  return { restarted: restarted.length, nodes: now.size, whyNotRestarted: why };
}

/**
 * Returns the pod UIDs that the first attempt of this step recorded. A pod with another UID was already
 * restarted by an interrupted attempt.
 */
async function firstPods(ctx: StepContext, id: RestartStep): Promise<PodIdentities> {
  const { step, after } = await readState(ctx);
  return after(step(id).result).step(id).starts[0]?.observed.pods ?? {};
}
