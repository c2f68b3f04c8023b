import { exactPatch, originalValues, restorePatch, valuesRecord } from "../values/originalValues.ts";
import { logProgress } from "../../run/step.ts";
import { until, adviseOnTimeout } from "../../run/until.ts";
import { PAUSED_ANNOTATION, wantsRaft, type Release } from "../release.ts";
import type { Delivery } from "../delivery.ts";
import { REVISION_ANNOTATION } from "./plainHelmRelease.ts";
import { plainRelease } from "../record/helmName.ts";
import { deployedOf, helmRecord, helmRevisions, isPending } from "../record/helmRecord.ts";
import { removePauseSecret, writePauseSecret } from "../pause/pauseSecret.ts";
import { endPending, lostSubcharts, upgradeRelease, knowsServerSideApply } from "./helmUpgrade.ts";
import { helmFacts } from "./helmFacts.ts";
import { readRelease } from "../releaseReader.ts";
import { helm } from "../../config/commands.ts";
import { patchOverlay, removeLayers, writeOverlay } from "../values/layers.ts";
import { helmLanding } from "./helmLanding.ts";
import { ownedValues } from "../values/serviceValues.ts";
import { untilApplied } from "../untilApplied.ts";
import { removeStrayObjects } from "../record/strayObjects.ts";
import { recordedEdits } from "../edits/recordedEdits.ts";
import { VALUES } from "../../chart/values.ts";
import { oldServerRecord } from "../oldServer/oldServerRecord.ts";
import { askToKeepPins, pinnedValues, pinsOf } from "../oldServer/pins.ts";
import { merged } from "../values/mergeValues.ts";

const VERSION_TIMEOUT_MS = 10_000;

/**
 * The delivery for a chart that is installed with the Helm CLI. No controller reconciles the release, so
 * nothing can be suspended. The pause is a Secret that records the newest revision, and somebody else's
 * upgrade is detected by its higher revision number (hazard F53).
 */
export const helmDelivery: Delivery = {
  ...helmFacts,
  landing: helmLanding,
  isPauseComplete: () => true,
  undoneEdits: (kube, name, release) =>
    recordedEdits(kube, name, release, {
      retriesOnlyOurs: true,
      // Check helm-renders-same reports a Helm that does not run.
      methodAfter: async (wasServerSide) =>
        wasServerSide && (await knowsServerSideApply(VERSION_TIMEOUT_MS).catch(() => true))
          ? "server-side"
          : "patch",
    }),

  howToAddValues: (name, { chart }, _values, replicas = 1) => [
    "Keep them in your values file for later upgrades. Also save them as keep-edits.yaml, and apply that file with the installed version of the chart. In place of CHART, type your chart, such as openbao/openbao:",
    helm([
      "upgrade",
      plainRelease(name).name,
      "CHART",
      `--version=${chart.version}`,
      "--reuse-values",
      "--values=keep-edits.yaml",
      ...(replicas > 1 ? [`--set=${VALUES.replicas}=${replicas}`] : []),
    ]),
  ],

  async obstacle(ctx) {
    const deployed = deployedOf(await helmRevisions(ctx.kube, plainRelease(ctx.input)));
    const why = deployed && lostSubcharts(helmRecord(deployed));
    return why === undefined ? undefined : { why };
  },

  // A test upgrade would create a new revision, and the preflight checks have already done a dry run.
  prove: () => Promise.resolve(),

  async pause(ctx, release) {
    const annotations = {
      [PAUSED_ANNOTATION]: ctx.lease.holder,
      ...valuesRecord(release, ctx.input.method),
      ...(await oldServerRecord(ctx, release, release.chart)),
      // Keep the revision that the first run recorded. Otherwise a second run would silently accept the
      // upgrades made in between.
      ...(release.annotations[REVISION_ANNOTATION] === undefined && {
        [REVISION_ANNOTATION]: String(release.lastApply.generation),
      }),
    };
    await writePauseSecret(ctx, annotations);
  },

  async resume(ctx, release) {
    if (!wantsRaft(release))
      await askToKeepPins(ctx, pinsOf(release), "your values file, before your next Helm upgrade");
    await removePauseSecret(ctx);
  },

  async waitIdle(ctx) {
    // If a killed run of this program left a pending revision, nobody else will end it.
    if ((await helmRevisions(ctx.kube, plainRelease(ctx.input))).some((one) => isPending(one) && one.ours))
      await endPending(ctx);
    return until<Release>("Helm to finish its work on the release", ctx.input.podTimeoutSeconds, async () => {
      const release = await readRelease(ctx.kube, ctx.input);
      const { reason: status = "" } = release.lastApply;
      return isPending({ status }) ? { seen: `status ${status}` } : { value: release };
    });
  },

  async waitSettled(ctx) {
    await until("the Helm release to be deployed", ctx.input.podTimeoutSeconds, async () => {
      const { ready, reason } = (await readRelease(ctx.kube, ctx.input)).lastApply;
      return ready === "True" ? { value: true } : { seen: `status ${reason}` };
    }).catch(
      adviseOnTimeout(["The release's history shows more:", helm(["history", plainRelease(ctx.input).name])]),
    );
  },

  patchValues: patchOverlay,
  removeRaftObjects: removeStrayObjects,

  async changeValues(ctx, release, patch, missing) {
    await helmDelivery.pause(ctx, release);
    if (patch !== undefined) await helmDelivery.patchValues(ctx, patch);
    await helmDelivery.apply(ctx, missing);
    await helmDelivery.resume(ctx, release, {});
  },

  async restoreValues(ctx, release) {
    const original = originalValues(release);
    if (original === undefined) return;
    const deployed = deployedOf(await helmRevisions(ctx.kube, plainRelease(ctx.input)));
    const config = deployed === undefined ? {} : helmRecord(deployed).config;
    await removeLayers(ctx);
    const restored = merged(config, restorePatch(config, original, await ownedValues(ctx)) ?? {});
    await writeOverlay(ctx, exactPatch(config, merged(restored, pinnedValues(release))) ?? {});
  },

  // The other upgrade is accepted, and the migration's values go on top of its values.
  async reclaim(ctx, hasOtherValues) {
    if (!hasOtherValues) return false;
    const { lastApply } = await helmDelivery.waitIdle(ctx);
    await writePauseSecret(ctx, { [REVISION_ANNOTATION]: String(lastApply.generation) });
    return true;
  },

  async apply(ctx, missing) {
    logProgress(ctx, "waiting for Helm to upgrade the release");
    await upgradeRelease(ctx);
    await untilApplied(ctx, "Helm's changes to show in the cluster", missing);
    // Helm now has the old values, so this clears the stored removals, which would also hit values that the user adds.
    const release = await readRelease(ctx.kube, ctx.input);
    if (!wantsRaft(release)) await helmDelivery.restoreValues(ctx, release);
  },
};
