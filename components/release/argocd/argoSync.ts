import { at, listAt, textAt } from "../../cluster/fields.ts";
import { KubeError } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { record } from "../../openbao/openBaoStatus.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { until, adviseOnTimeout } from "../../run/until.ts";
import {
  applicationPath,
  applicationsOf,
  describeApplication,
  syncOwner,
  hasAutoSync,
  type SyncOwner,
} from "./argoApplications.ts";
import { pauseSecretPath } from "../pause/pauseSecret.ts";
import { PERMANENT_DIFF_ADVICE } from "./comparison.ts";
import { refreshApplication, waitForRunningSync } from "./applicationRequests.ts";
import { NOTE } from "../../run/stepEvents.ts";
import { configMapName } from "../../chart/objects.ts";

/**
 * An annotation on the pause Secret. It records each Application's original `spec.syncPolicy.automated`,
 * keyed by the Application's API path.
 */
const SYNC_ANNOTATION = "openbao-raft-migration/argo-sync";
/**
 * How long to watch whether an ApplicationSet or parent Application re-enables automatic sync. The server is
 * still running during this time.
 */
const WATCHED_SECONDS = 10;

type SyncRecord = Readonly<Record<string, object>>;

/**
 * Disables automatic sync on each Application that manages the server, and verifies that it stays disabled.
 * Otherwise Argo CD's self-heal would start the server while it is deliberately stopped.
 * @param end when the pause ends, for the log
 * @param only the Applications to pause. @default all that list the StatefulSet
 * @throws Refused that names the owner that re-enables automatic sync (F53)
 */
export async function pauseSync(
  ctx: StepContext,
  end = "the server runs on Raft",
  only?: readonly KubeObject[],
): Promise<void> {
  const applications = only ?? (await applicationsOf(ctx.kube, ctx.input));
  const known = await readSyncRecord(ctx);
  const autoSyncing = applications.filter(hasAutoSync);
  const found = autoSyncing.map(
    (one) => [applicationPath(one), record(at(one, "spec", "syncPolicy", "automated"))] as const,
  );
  if (autoSyncing.length > 0) {
    // Record the original policies before changing any, so that they can be restored. The record of an
    // earlier, killed run takes precedence.
    await writeSyncRecord(ctx, { ...Object.fromEntries(found), ...known });
    for (const one of autoSyncing) {
      ctx.log(`switching the automatic sync of ${describeApplication(one)} off until ${end}`, [], NOTE);
      await switchOff(ctx, one);
    }
  }
  // Disabling automatic sync does not stop a running sync, which could finish in the middle of the migration.
  for (const one of applications) await waitForRunningSync(ctx, one);
  for (const one of autoSyncing) await refuseReenabledSync(ctx, one);
}

/**
 * Adds the field `enabled`, which a parent Application does not take for a difference from Git. Before Argo CD 3.1
 * the API server drops that field, so the policy has to be removed.
 * @throws Refused if an owner would restore a removed policy (F53)
 */
async function switchOff({ kube }: StepContext, application: KubeObject): Promise<void> {
  const set = (automated: object | null): Promise<KubeObject> =>
    kube.mergePatch(applicationPath(application), { spec: { syncPolicy: { automated } } });
  const owner = await syncOwner(kube, application);
  if (owner?.keepsDisabledSync !== false) {
    if (!hasAutoSync(await set({ enabled: false }))) return;
    if (owner?.ignoresSyncPolicy === false) throw reenabledBy(owner, application);
  }
  await set(null);
}

/**
 * Restores each Application's original automatic sync policy, unless somebody has enabled automatic sync in
 * the meantime.
 */
export async function resumeSync(ctx: StepContext): Promise<void> {
  const known = await readSyncRecord(ctx);
  for (const [path, automated] of Object.entries(known)) {
    const application = await ctx.kube.find<KubeObject>(path);
    if (application === undefined || hasAutoSync(application)) continue;
    ctx.log(`switching the automatic sync of ${describeApplication(application)} on again`, [], NOTE);
    await ctx.kube.mergePatch(path, { spec: { syncPolicy: { automated: { enabled: null, ...automated } } } });
  }
  if (Object.keys(known).length > 0) await writeSyncRecord(ctx, undefined);
}

/**
 * Names the Applications that have automatic sync enabled although this program has disabled it. Returns
 * undefined if there are none.
 */
export async function resumedSync(ctx: StepContext): Promise<string | undefined> {
  const known = await readSyncRecord(ctx);
  if (Object.keys(known).length === 0) return undefined;
  const autoSyncing = (await applicationsOf(ctx.kube, ctx.input)).filter(hasAutoSync);
  return autoSyncing.length === 0 ? undefined : autoSyncing.map(describeApplication).join(", ");
}

/**
 * Waits until Argo CD no longer reports the server's StatefulSet, ConfigMap or PodDisruptionBudget as out of
 * sync. The Application's other objects are ignored, because they may be out of sync permanently.
 */
export async function untilSynced(ctx: StepContext): Promise<void> {
  const { release, podTimeoutSeconds } = ctx.input;
  const names = [
    `StatefulSet ${release}`,
    `ConfigMap ${configMapName(release)}`,
    `PodDisruptionBudget ${release}`,
  ];
  for (const application of await applicationsOf(ctx.kube, ctx.input)) {
    await refreshApplication(ctx, application);
    const what = `${describeApplication(application)} to report the server's objects as synced`;
    await until(what, podTimeoutSeconds, async () => {
      const seen = await ctx.kube.get<KubeObject>(applicationPath(application));
      const others = listAt(seen, "status", "resources")
        .filter((one) => textAt(one, "status") === "OutOfSync")
        .map((one) => `${textAt(one, "kind")} ${textAt(one, "name")}`)
        .filter((name) => names.includes(name));
      return others.length === 0 ? { value: true } : { seen: `${others.join(", ")} OutOfSync` };
    }).catch(
      adviseOnTimeout(
        "Open the diff of that Application in Argo CD to see what differs. Git has to contain the values that stage cutover showed. " +
          PERMANENT_DIFF_ADVICE,
      ),
    );
  }
}

async function refuseReenabledSync(ctx: StepContext, application: KubeObject): Promise<void> {
  const owner = await syncOwner(ctx.kube, application);
  if (owner === undefined) return;
  const path = applicationPath(application);
  try {
    await until(`${owner.name} to act`, Math.min(WATCHED_SECONDS, ctx.input.podTimeoutSeconds), async () =>
      hasAutoSync(await ctx.kube.get<KubeObject>(path)) ? { value: true } : { seen: "paused" },
    );
  } catch (error) {
    if (error instanceof KubeError && error.reason === "Timeout") return;
    throw error;
  }
  throw reenabledBy(owner, application);
}

function reenabledBy(owner: SyncOwner, application: KubeObject): Refused {
  return new Refused(
    `${owner.name} switches the automatic sync of ${describeApplication(application)} on again, and Argo CD would start the server while its data is being migrated. ` +
      "The server keeps running",
    "F53",
    owner.remedy,
  );
}

async function readSyncRecord({ kube, input }: StepContext): Promise<SyncRecord> {
  const pauseSecret = await kube.find<KubeObject>(pauseSecretPath(input.namespace));
  const text = pauseSecret?.metadata?.annotations?.[SYNC_ANNOTATION];
  return text === undefined ? {} : (JSON.parse(text) as SyncRecord);
}

async function writeSyncRecord({ kube, input }: StepContext, sync: SyncRecord | undefined): Promise<void> {
  const value = sync === undefined ? null : JSON.stringify(sync);
  await kube.mergePatch(pauseSecretPath(input.namespace), {
    metadata: { annotations: { [SYNC_ANNOTATION]: value } },
  });
}
