import type { KubeClient } from "../../cluster/kubeClient";
import type { Remedy } from "../../config/remedy";
import {
  applicationError,
  blockingWindows,
  overridingParameters,
} from "../../release/argocd/applicationProblems";
import { describeApplication, hasAutoSync, syncOwner } from "../../release/argocd/argoApplications";
import { repeatSync, whyPauseIsBroken } from "../../release/argocd/brokenPause";
import { readPin } from "../../release/argocd/pinnedRelease";
import { findServerApplication } from "../../release/argocd/serverApplication";
import { unsyncedObjects } from "../../release/argocd/serverObjects";
import { deliveryOf } from "../../release/deliveryOf";
import type { ReleaseName } from "../../release/release";
import type { Obstacle } from "../../run/step";
import { applicationServiceValues, pinSources } from "../../release/argocd/syncOperation";

/** The Argo CD Application through which this program applies its Helm values. */
export type ApplicationView = (PausedApplication | RunningApplication) & {
  /** The Helm values for the Services that the Application sets. */
  readonly serviceValues: readonly string[];
};

export interface PausedApplication {
  readonly isPaused: true;
  readonly broken: Obstacle | undefined;
  /** How to undo a change that somebody else has made to the server's objects. */
  readonly undo: Remedy;
}

export interface RunningApplication {
  readonly isPaused: false;
  /** The name for messages. */
  readonly name: string;
  /** The ApplicationSet or parent Application that would switch the automatic sync on again. */
  readonly putBackBy?: { readonly name: string; readonly remedy: Remedy };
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
  kube: KubeClient,
  name: ReleaseName,
): Promise<ApplicationView | undefined> {
  if (deliveryOf(name).override === undefined) return undefined;
  const pin = await readPin(kube, name);
  if (pin !== undefined)
    return {
      isPaused: true,
      serviceValues: applicationServiceValues(pin),
      broken: await whyPauseIsBroken(kube, name),
      undo: repeatSync(await kube.get(pin.path)),
    };
  const found = await findServerApplication(kube, name);
  if ("unsupported" in found) return undefined;
  const { application } = found;
  const owner = hasAutoSync(application) ? await syncOwner(kube, application) : undefined;
  return {
    isPaused: false,
    serviceValues: applicationServiceValues(pinSources(found)),
    name: describeApplication(application),
    ...(owner?.ignoresSyncPolicy === false && { putBackBy: owner }),
    error: applicationError(application),
    unsynced: unsyncedObjects(application, name, true),
    parameters: overridingParameters(found),
    windows: await blockingWindows(kube, application),
  };
}
