// Before: the migration is permanent (stage land), and a single key in a Secret unseals the servers.
// After: the live objects and Git have the new seal and its settings, and have neither the unseal hook nor
// the old key. The servers keep running unchanged: with update strategy OnDelete, a pod gets the new settings
// only when it is replaced.
import type { V1StatefulSet } from "@kubernetes/client-node";
import { serverContainer } from "../../cluster/serverContainer.ts";
import type { HardenedValues } from "../../openbao/config/hardenedValues.ts";
import { hasSeal, pluginSealProblem } from "../../openbao/config/sealStanza.ts";
import { shareNames } from "../../openbao/keys/keySecret.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { exactPatch } from "../../release/values/originalValues.ts";
import { isMarked } from "../../release/pause/pauseRecord.ts";
import { showValues } from "../../release/values/valuesToApply.ts";
import { Refused, type Step, type StepContext, type Facts, type Observation } from "../../run/step.ts";
import { adviseOnTimeout, keepWaiting } from "../../run/until.ts";
import { renderedText } from "../../server/renderedConfig.ts";
import { readServerState } from "../../server/serverState.ts";
import { refuseKeyReferences } from "./keyReferences.ts";
import { sealInGit } from "./sealInGit.ts";
import { asRefusal, wantedSeal } from "./wantedSeal.ts";
import { untilApplied } from "../../release/untilApplied.ts";
import { handBackObjects } from "../../release/handBack.ts";
import { refuseLosingEdits } from "../editGuard.ts";
import { VALUES } from "../../chart/values.ts";
import { hardenedRelease } from "../../release/values/hardenedRelease.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "seal-values": { file: "sealValues"; facts: { lack: string; seal: string } };
  }
}

const NO_STANZA = "the server's ConfigMap has no such seal stanza";

const READS = ["discardEdits", "git", "harden"] as const;

export const sealValues: Step<"seal-values", typeof READS> = {
  id: "seal-values",
  reads: READS,

  async observe(ctx): Promise<Observation<"seal-values">> {
    const { release, statefulSet, status0 } = await readServerState(ctx);
    const lack = await findMissingSetting(ctx, wantedSeal(ctx));
    // This program pauses a Helm release while it upgrades it. If the release is still marked as paused, the
    // step has not finished.
    if (lack === undefined && !isMarked(release))
      return { state: "done", observed: { seal: "in the values" } };
    if (lack === NO_STANZA && status0?.recoverySeal === true) {
      const why = `the servers already use auto-unseal (${status0.type}), and this program migrates only from a Shamir seal. Remove harden.seal from the config. OpenBao's documentation describes how to migrate from one auto-unseal to another`;
      return { state: "refuse", hazard: "F92", why };
    }
    const tooOld = wantedSeal(ctx).seal?.plugin && pluginSealProblem(status0?.version ?? "");
    if (tooOld !== undefined) return { state: "refuse", hazard: "F92", why: tooOld };
    const strategy = statefulSet.spec?.updateStrategy?.type;
    if (strategy === "OnDelete") return { state: "todo", observed: { lack } };
    return {
      state: "refuse",
      hazard: "F91",
      why: `the StatefulSet has updateStrategy ${strategy ?? "RollingUpdate"}, so all servers would restart at once, and without the old key. Set ${VALUES.updateStrategyType} to OnDelete, the chart's default, and apply that change`,
    };
  },

  async act(ctx): Promise<void> {
    const wanted = wantedSeal(ctx);
    const delivery = deliveryOf(ctx.input);
    const { release, statefulSet } = await readServerState(ctx);
    const { keySecret } = ctx.input;
    const removed = shareNames(keySecret).filter((name) => name !== keySecret.rootToken);
    // An interrupted upgrade has to finish first. Step remove-old-key checks this again.
    if (!isMarked(release)) refuseKeyReferences(statefulSet.spec?.template.spec, keySecret.name, removed);
    await refuseLosingEdits(ctx);
    const patch = exactPatch(
      release.values,
      asRefusal(() => hardenedRelease(release, wanted)),
    );
    const commits = ctx.input.git !== undefined && delivery.landing !== undefined;
    if (commits) await sealInGit(ctx, release, wanted);
    const missing = () => findMissingSetting(ctx, wanted);
    await delivery.changeValues(ctx, release, patch, missing);
    await handBackObjects(ctx);
    if (!commits && patch !== undefined)
      await showValues(ctx, "The servers keep running as they are.", "set", patch);
    const what = `${delivery.who} to apply the values`;
    await untilApplied(ctx, what, missing).catch(
      (delivery.userAppliesValues ? keepWaiting : adviseOnTimeout)(
        "The servers keep running, so there is no hurry. Make sure that the values with the new seal are applied.",
      ),
    );
  },

  async verify(ctx): Promise<Facts<"seal-values">> {
    await assertHardenedValues(ctx);
    return { seal: wantedSeal(ctx).seal?.type ?? "without the old key" };
  },
};

/** Throws `Refused` if a server that starts now would not get the settings for the new unseal method. */
export async function assertHardenedValues(ctx: StepContext<"harden">): Promise<void> {
  const lack = await findMissingSetting(ctx, wantedSeal(ctx));
  if (lack === undefined) return;
  throw new Refused(
    `somebody has reverted the Helm values of stage harden: ${lack}. Apply them again`,
    "F53",
  );
}

/**
 * Describes which setting for the new unseal method the live ConfigMap or StatefulSet lacks. Returns
 * undefined if they have all of them.
 */
export async function findMissingSetting(
  ctx: StepContext,
  { seal, keySecret }: HardenedValues,
): Promise<string | undefined> {
  const config = await renderedText(ctx);
  if (seal !== undefined && !asRefusal(() => hasSeal(config, seal))) return NO_STANZA;
  const { spec } = (await readServerState(ctx)).statefulSet;
  return findOldKeyUse(spec?.template.spec, keySecret);
}

type PodSpec = NonNullable<V1StatefulSet["spec"]>["template"]["spec"];

/**
 * Describes how the pod template still uses the old key: through an unseal hook, a volume or an environment
 * variable. Returns undefined if it does not.
 */
export function findOldKeyUse(pod: PodSpec, keySecret: string): string | undefined {
  const server = serverContainer(pod?.containers);
  const hook = JSON.stringify(server?.lifecycle?.postStart ?? "");
  if (/\bunseal\b/.test(hook)) return "the pods still have a postStart hook that unseals";
  const mounted = pod?.volumes?.some(({ secret }) => secret?.secretName === keySecret) === true;
  const given = server?.env?.some(({ valueFrom }) => valueFrom?.secretKeyRef?.name === keySecret) === true;
  return mounted || given ? `the pods still get Secret "${keySecret}"` : undefined;
}
