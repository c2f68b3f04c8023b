import { textAt } from "../../cluster/fields.ts";
import { KubeError } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { logProgress, Refused, type Obstacle, type StepContext } from "../../run/step.ts";
import { adviseOnTimeout, until } from "../../run/until.ts";
import type { Delivery } from "../delivery.ts";
import { pauseSecretPath, removePauseSecret, secretData, writePauseSecret } from "../pause/pauseSecret.ts";
import { PAUSED_ANNOTATION, wantsRaft, type Release } from "../release.ts";
import { readRelease } from "../releaseReader.ts";
import { patchOverlay, removeLayers, writeOverlay } from "../values/layers.ts";
import { valuesRecord } from "../values/originalValues.ts";
import { raftLayer, readSetNodeId } from "../values/raftLayer.ts";
import { applicationError } from "./applicationProblems.ts";
import {
  patchWhenIdle,
  refreshApplication,
  runSync,
  terminateSync,
  waitForRunningSync,
} from "./applicationRequests.ts";
import { applicationPath, describeApplication, applicationsOf } from "./argoApplications.ts";
import { argocdFacts } from "./argocdFacts.ts";
import { pauseSync, resumeSync } from "./argoSync.ts";
import { overrideValues, PIN_KEY, readApplication, readPin, SYNC_STATE, type Pin } from "./pinnedRelease.ts";
import { serverApplication } from "./serverApplication.ts";
import { objectsByWave, objectsToAdd, serverObjects, unsyncedObjects } from "./serverObjects.ts";
import { blockSyncs } from "./blockSyncs.ts";
import { whoSynced } from "./brokenPause.ts";
import { avoidWebhooks, compareWithGit, PERMANENT_DIFF_ADVICE, setServerSideDiff } from "./comparison.ts";
import { unblockPatch } from "./syncBlock.ts";
import { pinSources, syncWith, type Sync } from "./syncOperation.ts";
import { argocdLanding } from "./argocdLanding.ts";
import { remedyOf } from "../../config/remedy.ts";
import { NOTE } from "../../run/stepEvents.ts";
import { untilApplied } from "../untilApplied.ts";
import { syncedEdits } from "./syncedEdits.ts";
import { UNLESS_SHARED } from "../deliveryAdvice.ts";
import { valueIn, VALUES } from "../../chart/values.ts";
import { pinnedValues } from "../oldServer/pins.ts";

/**
 * The delivery for a chart that Argo CD renders from a Helm source. During the pause, automatic sync is off and other
 * syncs are blocked. This program applies its values by syncs that override the Application's sources (docs/adr/0017).
 */
export const argocdDelivery: Delivery = {
  ...argocdFacts,
  isPauseComplete: ({ annotations }) => annotations[SYNC_STATE] !== undefined,
  undoneEdits: syncedEdits,
  howToAddValues: (_name, { suspended }) => [
    suspended
      ? "Commit them to Git. Argo CD applies them only after stage land or a rollback. Until then, you have to give the edits up, and repeat them after each stage."
      : "Commit them to Git. Then sync the Application, even if it is Synced already.",
  ],
  obstacle,
  prove,
  pause,
  apply,
  reclaim,
  removeRaftObjects,
  patchedObjects: async ({ kube, input }) => (await applicationsOf(kube, input)).map(applicationPath),
  override: argocdLanding,
  // After stage land, the user commits each change.
  changeValues: () => Promise.resolve(),

  async resume(ctx) {
    // Remove the pin first. If the run dies, the next one must not take the restored policy for a broken pause.
    await ctx.kube.mergePatch(pauseSecretPath(ctx.input.namespace), {
      metadata: { annotations: { [SYNC_STATE]: null } },
      data: { [PIN_KEY]: null },
    });
    const application = await readApplication(ctx.kube, ctx.input);
    await setServerSideDiff(ctx, application, "as the user has it");
    await patchWhenIdle(ctx, application, unblockPatch);
    await resumeSync(ctx);
    await removePauseSecret(ctx);
  },

  async waitIdle(ctx) {
    await waitForRunningSync(ctx, await readApplication(ctx.kube, ctx.input));
    await blockSyncs(ctx);
    return readRelease(ctx.kube, ctx.input);
  },

  async waitSettled(ctx) {
    const application = await readApplication(ctx.kube, ctx.input);
    const what = `${describeApplication(application)} to report the server's objects as Synced`;
    await until(what, ctx.input.podTimeoutSeconds, async () => {
      const unsynced = unsyncedObjects(await compareWithGit(ctx, application), ctx.input);
      return unsynced.length === 0 ? { value: true } : { seen: `not Synced: ${unsynced.join(", ")}` };
    }).catch(adviseOnTimeout("Open the diff of that Application in Argo CD to see what differs."));
  },

  patchValues: patchOverlay,

  async restoreValues(ctx, release) {
    await removeLayers(ctx);
    await writeOverlay(ctx, pinnedValues(release));
  },
};

/** A refresh shows that Argo CD is running, and that it can render the chart. */
async function obstacle(ctx: StepContext): Promise<Obstacle | undefined> {
  try {
    const found = await readApplication(ctx.kube, ctx.input);
    // Before the pause, another kind of diff could start an automatic sync.
    if ((await readPin(ctx.kube, ctx.input)) !== undefined) await avoidWebhooks(ctx, found);
    const application = await refreshApplication(ctx, found);
    const error = applicationError(application);
    if (error === undefined) return undefined;
    return {
      why: `${describeApplication(application)} reports ${error}`,
      remedy: "Remove the cause of that error.",
    };
  } catch (error) {
    if (error instanceof KubeError && error.reason === "Timeout")
      return { why: error.message, remedy: remedyOf(error) };
    throw error;
  }
}

/**
 * Has Argo CD dry-run the switch to Raft. That shows that its controller is running, that the chart renders, and
 * that the AppProject allows the new objects.
 */
async function prove(ctx: StepContext): Promise<void> {
  const pin = (await readPin(ctx.kube, ctx.input)) ?? (await newPin(ctx));
  const setNodeId = await readSetNodeId(ctx.kube, ctx.input, ctx.input.method);
  const values = raftLayer('storage "raft" {}', ctx.input.delivery, setNodeId);
  const sync = syncWith(pin, values, serverObjects(ctx.input));
  await runSyncs(ctx, await ctx.kube.get<KubeObject>(pin.path), [{ ...sync, dryRun: true }]);
}

async function pause(ctx: StepContext, release: Release): Promise<void> {
  const application = await readApplication(ctx.kube, ctx.input);
  await writePauseSecret(ctx, {
    [PAUSED_ANNOTATION]: ctx.lease.holder,
    ...valuesRecord(release, ctx.input.method),
  });
  await pauseSync(ctx, "stage land", [application]);
  // Keep the first run's pin. A second one would include the commits that were merged in between.
  if ((await readPin(ctx.kube, ctx.input)) !== undefined) return;
  const pin = await newPin(ctx);
  await ctx.kube.mergePatch(pauseSecretPath(ctx.input.namespace), {
    metadata: { annotations: { [SYNC_STATE]: "done" } },
    data: secretData(PIN_KEY, pin),
  });
  await blockSyncs(ctx);
  ctx.log(
    `${describeApplication(application)} will show OutOfSync and Syncing until stage land. That operation blocks the Sync button, so nobody may terminate it`,
    [],
    NOTE,
  );
}

/** @throws Refused if the server's objects differ from the revision that would be pinned, or already select Raft (F108) */
async function newPin(ctx: StepContext): Promise<Pin> {
  const found = await serverApplication(ctx.kube, ctx.input);
  const application = await compareWithGit(ctx, found.application);
  const { values } = await readRelease(ctx.kube, ctx.input);
  if (ctx.input.method.copiesEntries && wantsRaft({ values }))
    throw new Refused(
      `${describeApplication(application)} has synced Helm values for Raft before the cutover, so a rollback would have no revision to return to. The server keeps running, but must not be restarted`,
      "F108",
      `Revert that commit, and let Argo CD sync. ${UNLESS_SHARED} Stage land makes the commit for Raft.`,
    );
  const unsynced = unsyncedObjects(application, ctx.input, true);
  if (unsynced.length > 0)
    throw new Refused(
      `${describeApplication(application)} does not report ${unsynced.join(", ")} as Synced, so this program's sync would also apply somebody else's changes. The server keeps running`,
      "F108",
      `Review the Application's diff in Argo CD. Sync it, unless it selects Raft. In that case, revert that commit. ${UNLESS_SHARED} ${PERMANENT_DIFF_ADVICE}`,
    );
  return {
    ...pinSources({ ...found, application }),
    path: applicationPath(application),
    values,
    added: objectsToAdd(application, ctx.input),
    lastSync: textAt(application, "status", "operationState", "startedAt"),
  };
}

async function apply(ctx: StepContext, missing: () => Promise<string | undefined>): Promise<void> {
  const { kube, input } = ctx;
  const [pin, values] = await Promise.all([readPin(kube, input), overrideValues(kube, input)]);
  if (pin === undefined)
    throw new Refused("step pause has not recorded the Application's sources, so nothing was synced", "F72");
  logProgress(ctx, "waiting for Argo CD to sync the server's objects");
  const secret = pauseSecretPath(input.namespace);
  const application = await kube.get<KubeObject>(pin.path);
  await kube.mergePatch(secret, { metadata: { annotations: { [SYNC_STATE]: "running" } } });
  // A rollback prunes the added objects later, when OpenBao is available again.
  const pruned = valueIn(values, VALUES.ha) === undefined ? pin.added : [];
  const syncs = objectsByWave(application, input, pruned).map((objects) => syncWith(pin, values, objects));
  await avoidWebhooks(ctx, await waitForRunningSync(ctx, application));
  await runSyncs(ctx, application, syncs);
  await untilApplied(ctx, "Argo CD's changes to show in the cluster", missing);
  await kube.mergePatch(secret, { metadata: { annotations: { [SYNC_STATE]: "done" } } });
}

async function reclaim(ctx: StepContext, hasOtherValues: boolean): Promise<boolean> {
  const { kube, input } = ctx;
  const pin = await readPin(kube, input);
  if (pin === undefined) return false;
  const application = await kube.get<KubeObject>(pin.path);
  const isOverwritten = hasOtherValues || whoSynced(application, pin, input) !== undefined;
  // A full sync may wait for a healthy server, which it would not get before this repair.
  if (isOverwritten) await terminateSync(ctx, application);
  await pauseSync(ctx, "stage land", [application]);
  // The block would hide the other sync, which has to stay visible until it is undone.
  if (!isOverwritten) await blockSyncs(ctx);
  return isOverwritten;
}

/** Each sync takes the place of the block, so the block is set again afterwards, also after a failure. */
async function runSyncs(ctx: StepContext, application: KubeObject, syncs: readonly Sync[]): Promise<void> {
  try {
    for (const sync of syncs) await runSync(ctx, application, sync);
  } catch (error) {
    await blockSyncs(ctx).catch(() => undefined);
    throw error;
  }
  await blockSyncs(ctx);
}

async function removeRaftObjects(ctx: StepContext): Promise<void> {
  const pin = await readPin(ctx.kube, ctx.input);
  if (pin === undefined || pin.added.length === 0) return;
  // The user's sync options may forbid pruning, but these objects were created by this program.
  const syncOptions = ["PrunePropagationPolicy=background"];
  const sync = { ...syncWith(pin, {}, pin.added), prune: true, syncOptions };
  await runSyncs(ctx, await ctx.kube.get<KubeObject>(pin.path), [sync]);
}
