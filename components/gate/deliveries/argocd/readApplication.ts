import { at } from "../../../cluster/fields.ts";
import type { KubeReader } from "../../../cluster/kubeClient.ts";
import {
  applicationError,
  blockingWindows,
  overridingParameters,
} from "../../../release/argocd/applicationProblems.ts";
import {
  applicationsOf,
  describeApplication,
  syncOwner,
  syncRestorer,
  type SyncOwner,
} from "../../../release/argocd/argoApplications.ts";
import { whoSynced, whyPauseIsBroken } from "../../../release/argocd/brokenPause.ts";
import { readPin } from "../../../release/argocd/pinnedRelease.ts";
import { findServerApplication, sourcesOf } from "../../../release/argocd/serverApplication.ts";
import { pendingObjects } from "../../../release/argocd/comparison.ts";
import { usesDelivery } from "../../../config/deliveryConfig.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import { deliveryOf } from "../../../release/deliveryOf.ts";
import type { ReleaseName } from "../../../release/release.ts";
import type { ChartSource } from "../../../release/upgradeAdvice.ts";
import { chartName } from "../../../release/values/wrapperChart.ts";
import { readReleaseJournal } from "../../../run/state/releaseJournal.ts";
import type { Obstacle } from "../../../run/step.ts";
import { applicationServiceValues, pinSources } from "../../../release/argocd/syncOperation.ts";

/** The Argo CD Application through which this program applies its Helm values. */
export type ApplicationView = (PausedApplication | RunningApplication) & {
  /** The Helm values for the Services that the Application sets. */
  readonly serviceValues: readonly string[];
};

export interface PausedApplication {
  readonly isPaused: true;
  readonly broken: Obstacle | undefined;
  /** Somebody else's sync during the pause, as a clause. */
  readonly otherSync: string | undefined;
  /** True if no operation keeps Argo CD from accepting a sync. */
  readonly acceptsSync: boolean;
}

export interface RunningApplication {
  readonly isPaused: false;
  /** The name for messages. */
  readonly name: string;
  /** The ApplicationSet or parent Application that would switch the automatic sync on again. */
  readonly putBackBy?: SyncOwner | undefined;
  /** The ApplicationSet or parent Application that would switch the server-side diff on again. */
  readonly diffPutBackBy?: SyncOwner | undefined;
  /** Why Argo CD cannot compare the Application with Git. */
  readonly error: string | undefined;
  /** The server's objects that are not Synced. */
  readonly unsynced: readonly string[];
  /** The Helm parameters that would override the migration's values. */
  readonly parameters: readonly string[];
  /** The sync windows that can block this program's syncs. */
  readonly windows: readonly string[];
}

/** Returns undefined if the delivery syncs no Application, or if there is none that it could sync. */
export async function readApplication(
  kube: KubeReader,
  name: ReleaseName,
): Promise<ApplicationView | undefined> {
  if (!usesDelivery("argocd", name)) return undefined;
  const pin = await readPin(kube, name);
  if (pin !== undefined && (await readReleaseJournal(kube, name)).other === undefined) {
    const paused = await kube.get(pin.path);
    const by = whoSynced(paused, pin, name);
    return {
      isPaused: true,
      serviceValues: applicationServiceValues(pin),
      broken: await whyPauseIsBroken(kube, name),
      otherSync: by && `${by} synced ${describeApplication(paused)}`,
      acceptsSync: at(paused, "operation") === undefined,
    };
  }
  const found = await findServerApplication(kube, name);
  if ("unsupported" in found) return undefined;
  const { application } = found;
  const owner = await syncOwner(kube, application);
  return {
    isPaused: false,
    serviceValues: applicationServiceValues(pinSources(found)),
    name: describeApplication(application),
    putBackBy: await syncRestorer(kube, application),
    diffPutBackBy: owner?.restoresServerSideDiff ? owner : undefined,
    error: applicationError(application),
    unsynced: pendingObjects(application, name),
    parameters: overridingParameters(found),
    windows: await blockingWindows(kube, application),
  };
}

/** Returns what creates the server's Applications. The program pauses them only with the deliveries argocd and external. */
export async function readSyncOwners(kube: KubeReader, config: MigrationConfig): Promise<SyncOwner[]> {
  if (!usesDelivery("argocd", config) && !deliveryOf(config).userAppliesValues) return [];
  const applications = await applicationsOf(kube, config);
  return (await Promise.all(applications.map((one) => syncOwner(kube, one)))).flatMap((one) => one ?? []);
}

/** Returns where the Application sets the chart's version and values, or undefined for another delivery. */
export async function readApplicationSource(
  kube: KubeReader,
  name: ReleaseName,
): Promise<ChartSource | undefined> {
  if (!usesDelivery("argocd", name)) return undefined;
  const found = await findServerApplication(kube, name);
  if ("unsupported" in found) return undefined;
  const { application, chartSource, dependency, mayBeCopy } = found;
  const isInGit = chartName(sourcesOf(application)[chartSource]) === undefined;
  return {
    ...(!mayBeCopy && { dependency }),
    application: { name: describeApplication(application), isInGit },
  };
}
