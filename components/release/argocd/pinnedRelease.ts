// Stores in the pause Secret what this program needs to sync the Application during the pause, and reads the
// release from it.
import { labelsAt } from "../../cluster/fields.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { liveRelease } from "../liveRelease.ts";
import { pauseSecretPath, storedIn } from "../pause/pauseSecret.ts";
import type { Release, ReleaseName } from "../release.ts";
import { applyLayers, readLayers } from "../values/layers.ts";
import { merged } from "../values/mergeValues.ts";
import type { SyncResource } from "./serverObjects.ts";
import type { PinnedSources } from "./syncOperation.ts";
import { serverApplication } from "./serverApplication.ts";

/** The key of the pause Secret that contains the `Pin`. Inline Helm values may contain secrets. */
export const PIN_KEY = "argocd.json";
/**
 * An annotation on the pause Secret, which is written together with the pin. It is "running" from before the
 * first sync of a set of values until the last one has succeeded, and "done" otherwise.
 */
export const SYNC_STATE = "openbao-raft-migration/sync";

/** The state of the Application and the server at the start of the pause. */
export interface Pin extends PinnedSources {
  /** The API path of the Application. */
  readonly path: string;
  /** The Helm values, as far as the live objects showed them. */
  readonly values: Record<string, unknown>;
  /** The objects that a rollback has to prune. */
  readonly added: readonly SyncResource[];
  /** When the Application's last operation had started. */
  readonly lastSync?: string | undefined;
}

function pinIn(pauseSecret: KubeObject | undefined): Pin | undefined {
  return storedIn<Pin>(pauseSecret, PIN_KEY);
}

/** Returns the pin, or undefined unless step pause has completed it. */
export async function readPin(kube: KubeReader, { namespace }: ReleaseName): Promise<Pin | undefined> {
  return pinIn(await kube.find<KubeObject>(pauseSecretPath(namespace)));
}

/** Reads the Application. During the pause its path is known, which saves listing all Applications. */
export async function readApplication(kube: KubeReader, name: ReleaseName): Promise<KubeObject> {
  const pin = await readPin(kube, name);
  return pin === undefined
    ? (await serverApplication(kube, name)).application
    : kube.get<KubeObject>(pin.path);
}

/** Returns the Helm values that this program sets on top of the user's. */
export async function overrideValues(kube: KubeReader, name: ReleaseName): Promise<Record<string, unknown>> {
  return applyLayers({}, await readLayers(kube, name));
}

/**
 * Reads the release. Values files are not visible in the cluster, so its values are reconstructed from the live
 * objects. During the pause they are those from its start, with this program's values on top.
 */
export async function pinnedRelease(kube: KubeReader, name: ReleaseName): Promise<Release | undefined> {
  const [live, pauseSecret] = await Promise.all([
    liveRelease(kube, name),
    kube.find<KubeObject>(pauseSecretPath(name.namespace)),
  ]);
  if (live === undefined) return undefined;
  // Argo CD creates no Helm release record. One that exists is left from an earlier installation with Helm.
  const { helmRecord: _none, ...release } = live;
  const pin = pinIn(pauseSecret);
  if (pin === undefined) return release;
  const isDone = labelsAt(pauseSecret, "metadata", "annotations")[SYNC_STATE] === "done";
  return {
    ...release,
    values: merged(pin.values, await overrideValues(kube, name)),
    lastApply: {
      ...live.lastApply,
      ...(!isDone && { ready: "False", reason: "SyncUnfinished" }),
      // These are the desired values, so only the pod template shows whether they are in effect.
      hasAppliedObjects: false,
    },
  };
}
