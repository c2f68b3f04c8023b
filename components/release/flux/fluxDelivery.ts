import { isDeepStrictEqual } from "node:util";
import { ownersRecord } from "./fieldConflicts.ts";
import { originalValues, restorePatch, valuesRecord } from "../values/originalValues.ts";
import { isPaused } from "../pause/pauseRecord.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import {
  helmReleaseOf,
  ownValues,
  APPLYING_ANNOTATION,
  PAUSED_ANNOTATION,
  type Release,
} from "../release.ts";
import type { Delivery } from "../delivery.ts";
import { fluxObstacle, reconcileOnce } from "./fluxProof.ts";
import { applyOnce } from "./fluxApply.ts";
import {
  EXEMPT_RELEASE,
  forceNow,
  isIdle,
  upgradeWithoutPause,
  PAUSED_SPEC,
  remediationLeftOn,
} from "./fluxPause.ts";
import { repairValues } from "./fluxRepair.ts";
import { resumeFromGit } from "./fluxResume.ts";
import { fluxFacts, releasePlace } from "./fluxFacts.ts";
import { releasePath } from "../releaseReader.ts";
import { adviseOnTimeout } from "../../run/until.ts";
import { describeRelease } from "./fluxCommands.ts";
import {
  condition,
  UPGRADE_ANNOTATION,
  type HelmRelease,
  fluxRelease,
  requireHelmRelease,
} from "./helmRelease.ts";
import { RECONCILE, applierOf } from "./fluxOwner.ts";
import { fluxLanding } from "./fluxLanding.ts";
import { ownedValues } from "../values/serviceValues.ts";
import { adoptFromGit, helmReleasePatch, reconciledObjects } from "./fluxHandBack.ts";
import { removeStrayObjects } from "../record/strayObjects.ts";
import { recordedEdits } from "../edits/recordedEdits.ts";
import type { ApplyMethod } from "../edits/afterApply.ts";
import { fixedByPostRenderer } from "./postRenderers.ts";
import { oldServerRecord } from "../oldServer/oldServerRecord.ts";
import { installedChart } from "./fluxChart.ts";
import { kubectl } from "../../config/commands.ts";

/**
 * The delivery for a chart that Flux's helm-controller deploys from a HelmRelease. The HelmRelease is
 * suspended during the migration.
 */
export const fluxDelivery: Delivery = {
  ...fluxFacts,
  landing: fluxLanding,
  isPauseComplete(release) {
    const helmRelease = requireHelmRelease(release);
    return isIdle(helmRelease) && remediationLeftOn(helmRelease) === undefined;
  },
  obstacle: fluxObstacle,
  prove: reconcileOnce,
  pause: pauseRelease,
  resume: (ctx, release, before) => resumeFromGit(ctx, requireHelmRelease(release), before),
  apply: applyOnce,
  reclaim: repairValues,
  removeRaftObjects: removeStrayObjects,
  patchedObjects: reconciledObjects,
  adoptValues: adoptFromGit,
  handBackPatch: helmReleasePatch,

  undoneEdits: (kube, name, release) =>
    recordedEdits(kube, name, release, {
      methodAfter: (wasServerSide) => upgradeMethod(requireHelmRelease(release), wasServerSide),
    }),

  fixedField: (release, object, path) => fixedByPostRenderer(requireHelmRelease(release), object, path),

  howToEditRelease(of, { suspended }) {
    if (!suspended) return ["Commit that to the HelmRelease in Git, and wait until Flux has applied it."];
    const { namespace, name } = helmReleaseOf(of);
    return [
      "Commit that to the HelmRelease in Git. It is suspended, so also change the live HelmRelease:",
      kubectl(["edit", "helmrelease", name], { namespace }),
    ];
  },

  howToAddValues(of, release, values) {
    if (!release.suspended) return [fluxFacts.applyValues];
    if (isDeepStrictEqual(values, ownValues(of, {})))
      return [
        "Commit them to the HelmRelease in Git. Flux applies them only when it is resumed. Until then, you have to give the edits up, and repeat them after each stage.",
      ];
    const { namespace, name } = helmReleaseOf(of);
    const patch = JSON.stringify({ spec: { values } });
    return [
      "Commit them to the HelmRelease in Git. It is suspended, so also give them to the live HelmRelease:",
      kubectl(["patch", "helmrelease", name, "--type=merge", "-p", patch], { namespace }),
    ];
  },

  async waitIdle(ctx) {
    const idle = await ctx.kube.waitFor<HelmRelease>(
      ...releasePlace(ctx.input),
      (object) => object !== undefined && isPaused(fluxRelease(object)) && isIdle(object),
      {
        what: "Flux's helm-controller to finish its work on the suspended HelmRelease (is the controller running?)",
        timeoutSeconds: ctx.input.podTimeoutSeconds,
      },
    );
    return fluxRelease(idle ?? {});
  },

  waitSettled,

  async patchValues(ctx, values) {
    await ctx.kube.mergePatch(releasePath(ctx.input), { spec: { values: ownValues(ctx.input, values) } });
  },

  async changeValues(ctx, release, patch) {
    if (patch !== undefined && applierOf(requireHelmRelease(release)) === undefined)
      await fluxDelivery.patchValues(ctx, patch);
  },

  async restoreValues(ctx, release) {
    const original = originalValues(release);
    const values = original && restorePatch(release.values, original, await ownedValues(ctx));
    if (values === undefined) return;
    await fluxDelivery.patchValues(ctx, values);
  },
};

/** Chooses the apply method as helm-controller 1.5 does. It ignores `force` with server-side apply. */
function upgradeMethod({ spec }: HelmRelease, wasServerSide: boolean): ApplyMethod {
  const { serverSideApply = "auto", force } = spec?.upgrade ?? {};
  if (serverSideApply === "enabled" || (serverSideApply === "auto" && wasServerSide)) return "server-side";
  return force === true ? "replace" : "patch";
}

/**
 * Waits until Flux has reconciled the resumed HelmRelease. After a failed upgrade for which Helm stored no
 * revision, Flux 2.7 and older keep reporting the failure even when the previous values are restored. In that
 * case, one more upgrade with unchanged values is forced.
 */
async function waitSettled(ctx: StepContext): Promise<void> {
  const { kube, input } = ctx;
  const { metadata } = await kube.get<HelmRelease>(releasePath(input));
  const isObserved = ({ status }: HelmRelease) =>
    (status?.observedGeneration ?? 0) >= (metadata?.generation ?? 0);
  const isReady = (release: HelmRelease) => condition(release, "Ready")?.status === "True";
  const isStuck = (release: HelmRelease) => condition(release, "Ready")?.reason === "UpgradeFailed";
  const waitFor = (done: (release: HelmRelease) => boolean) =>
    kube
      .waitFor<HelmRelease>(
        ...releasePlace(input),
        (release) => release !== undefined && isObserved(release) && done(release),
        {
          what: "Flux to reconcile the resumed HelmRelease",
          timeoutSeconds: input.podTimeoutSeconds,
        },
      )
      .catch(
        adviseOnTimeout(["This command shows why the HelmRelease is not ready:", describeRelease(input)]),
      );
  const first = await waitFor((release) => isReady(release) || isStuck(release));
  if (first === undefined || isReady(first)) return;
  ctx.log("Flux still reports the release as failed: requesting one more upgrade with unchanged values");
  await kube.mergePatch(releasePath(input), { metadata: { annotations: forceNow() } });
  await waitFor(isReady);
}

/**
 * Suspends the HelmRelease, disables Flux's remediation, and records the original settings in annotations.
 * @throws Refused if remediation stays enabled. The server is still running at this point. Later, Flux would
 * answer a failed switch to Raft by starting the old server again (F54).
 */
async function pauseRelease(ctx: StepContext, release: Release): Promise<void> {
  const helmRelease = requireHelmRelease(release);
  const paused = await ctx.kube.mergePatch<HelmRelease>(releasePath(ctx.input), {
    metadata: {
      annotations: {
        [PAUSED_ANNOTATION]: ctx.lease.holder,
        // Record the user's own `spec.upgrade`. A second run must not record the settings of the pause, or
        // keep a record that the user's later changes have made outdated.
        [UPGRADE_ANNOTATION]: JSON.stringify(upgradeWithoutPause(helmRelease)),
        ...valuesRecord(release, ctx.input.method),
        ...(await oldServerRecord(ctx, release, installedChart(helmRelease))),
        ...ownersRecord(helmRelease),
        [RECONCILE]: "disabled",
        [APPLYING_ANNOTATION]: null,
      },
    },
    spec: PAUSED_SPEC,
  });
  const leftOn = remediationLeftOn(paused);
  if (leftOn === undefined) return;
  throw new Refused(leftOn, "F54", EXEMPT_RELEASE);
}
