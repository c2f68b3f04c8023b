import { isDeepStrictEqual } from "node:util";
import { pauseSync, resumedSync, resumeSync, untilSynced } from "../argocd/argoSync.ts";
import type { Delivery } from "../delivery.ts";
import { externalFacts } from "./externalFacts.ts";
import { pauseSelfHeal, resumeSelfHeal } from "./selfHeal.ts";
import { PAUSED_ANNOTATION, wantsRaft } from "../release.ts";
import { removePauseSecret, writePauseSecret } from "../pause/pauseSecret.ts";
import { valuesRecord } from "../values/originalValues.ts";
import { readRelease } from "../releaseReader.ts";
import { removeIfExists } from "../../cluster/kubeClient.ts";
import { LAYER_KEY, layerOf, layerPath } from "../values/layers.ts";
import { removeStrayObjects } from "../record/strayObjects.ts";
import { haRaftConfig } from "../../openbao/config/targetValues.ts";
import { untilApplied } from "../untilApplied.ts";
import { applicationPath, applicationsOf } from "../argocd/argoApplications.ts";
import { NO_RECORD, recordedEdits } from "../edits/recordedEdits.ts";
import { textAt } from "../../cluster/fields.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { configMapsPath, statefulSetsPath } from "../../cluster/paths.ts";
import { clean } from "../../text/text.ts";
import { CONFIG_FIELD, notCompared } from "../edits/edit.ts";
import { takenOverBy } from "../edits/otherAppliers.ts";
import type { HelmRevision } from "../record/helmRecord.ts";
import { STANDALONE_VALUES } from "../../chart/modes.ts";
import { configMapName } from "../../chart/objects.ts";
import { toYaml } from "../../text/toYaml.ts";

/**
 * The delivery for a chart that is deployed by a tool that this program does not control. The user gives that
 * tool the new values while the server is still running. The pause is only recorded in a Secret. Argo CD's
 * automatic sync is disabled only while the server is stopped.
 */
export const externalDelivery: Delivery = {
  ...externalFacts,
  isPauseComplete: () => true,

  // Many tools run Helm. But Helm's record is out of date if a tool that does not has taken the objects over.
  async undoneEdits(kube, name, release) {
    if (release.helmRecord?.name === undefined) return notCompared(NO_RECORD);
    const whyOutdated = async ({ secret }: HelmRevision): Promise<string | undefined> => {
      const objects = await Promise.all([
        kube.get<KubeObject>(`${statefulSetsPath(name.namespace)}/${name.release}`),
        kube.get<KubeObject>(configMapsPath(name.namespace, configMapName(name.release))),
      ]);
      const tool = takenOverBy(objects, textAt(secret, "metadata", "creationTimestamp") ?? "");
      return (
        tool &&
        `Helm's record of the release is out of date, because ${clean(tool)} has applied the chart since`
      );
    };
    const comparison = await recordedEdits(kube, name, release, { whyOutdated });
    // The config for Raft is derived from the live one, so it has every edit.
    const edits = comparison.edits.filter(({ field }) => field !== CONFIG_FIELD || wantsRaft(release));
    return { ...comparison, edits };
  },

  async obstacle(ctx) {
    const busy = await resumedSync(ctx);
    if (busy === undefined) return undefined;
    return {
      why: `somebody switched the automatic sync of ${busy} on again, which would start the server while its data is being migrated`,
      remedy: "Switch the automatic sync off.",
    };
  },

  prove: () => Promise.resolve(),

  pause(ctx, release) {
    // The values for Raft may have been merged since this run began. A rollback still needs its record.
    const before = ctx.input.method.copiesEntries ? { ...release, values: STANDALONE_VALUES } : release;
    return writePauseSecret(ctx, {
      [PAUSED_ANNOTATION]: ctx.lease.holder,
      ...valuesRecord(before, ctx.input.method),
    });
  },

  async resume(ctx) {
    await resumeSync(ctx);
    await removePauseSecret(ctx);
  },

  waitIdle: (ctx) => readRelease(ctx.kube, ctx.input),
  waitSettled: untilSynced,
  pauseAutoSync: pauseSync,
  resumeAutoSync: resumeSync,
  pauseSelfHeal,
  resumeSelfHeal,
  patchedObjects: async ({ kube, input }) => (await applicationsOf(kube, input)).map(applicationPath),

  // The desired values are stored in the external tool. Only those for Raft are also kept here, to be shown to the user.
  async patchValues({ kube, input }, values) {
    const path = layerPath(input.namespace, "raft");
    if (haRaftConfig(values) === undefined || isDeepStrictEqual(layerOf(await kube.get(path)), values))
      return;
    await kube.mergePatch(path, { data: { [LAYER_KEY]: toYaml(values) } });
  },
  removeRaftObjects: removeStrayObjects,
  changeValues: () => Promise.resolve(),

  async restoreValues(ctx) {
    await removeIfExists(ctx.kube, layerPath(ctx.input.namespace, "raft"));
  },

  reclaim({ input, log }, hasOtherValues) {
    if (hasOtherValues)
      log(
        "Only your tool can apply them, so this command waits for it.",
        externalFacts.advice.revertLast(input),
      );
    return Promise.resolve(hasOtherValues);
  },

  // This is only reached if somebody has reverted the values that the user applied before the server was
  // stopped.
  async apply(ctx, missing) {
    const what =
      "your tool to apply the chart again: somebody has reverted the Helm values that the migration needs";
    await untilApplied(ctx, what, missing);
  },
};
