// Keeps a copy of the server config for the old storage if this program cannot read the user's Helm values. With the copy, it
// can let the old server survive a restart, and a rollback does not depend on the chart's default config.
import { disowningPatch } from "../../cluster/fieldOwners.ts";
import { at } from "../../cluster/fields.ts";
import { configMapsPath } from "../../cluster/paths.ts";
import type { StepContext } from "../../run/step.ts";
import { renderedStorage } from "../liveRelease.ts";
import type { Release, ReleaseName } from "../release.ts";
import { pauseSecretPath, storedIn } from "./pauseSecret.ts";
import { configMapName } from "../../chart/objects.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { isOldStorage } from "../../run/state/migrationState.ts";
import { readState } from "../../run/state/readState.ts";

/** The key of the pause Secret that has the ConfigMap's data, as JSON. The number is the version of that format. */
const FILE_CONFIG_KEY = "file-config-1.json";

/** The annotation of the pause Secret that says that the ConfigMap may differ from the values in the user's tool. */
const RESTORED_ANNOTATION = "openbao-raft-migration/file-config-restored";

/** Copies the server's ConfigMap into the pause Secret, unless it already selects Raft. */
export async function keepFileConfig({ kube, input, journal }: StepContext): Promise<void> {
  const map = await kube.get(configMapsPath(input.namespace, configMapName(input.release)));
  if (!isOldStorage(await readState({ journal }), renderedStorage(map))) return;
  const data = { [FILE_CONFIG_KEY]: Buffer.from(JSON.stringify(at(map, "data"))).toString("base64") };
  await kube.mergePatch(pauseSecretPath(input.namespace), { data });
}

/** Returns the copy as a ConfigMap, or undefined if none was kept. */
export async function keptFileConfig(
  kube: KubeReader,
  { namespace }: ReleaseName,
): Promise<KubeObject | undefined> {
  const data = storedIn<object>(await kube.find<KubeObject>(pauseSecretPath(namespace)), FILE_CONFIG_KEY);
  return data && ({ data } as KubeObject);
}

/**
 * Writes the copy back into the server's ConfigMap.
 * @throws Error if there is no copy
 */
export async function restoreFileConfig({ kube, input }: StepContext): Promise<void> {
  const secret = pauseSecretPath(input.namespace);
  const copy = await keptFileConfig(kube, input);
  if (copy === undefined) throw new Error("no copy of the config for the old storage was kept");
  await kube.mergePatch(secret, { metadata: { annotations: { [RESTORED_ANNOTATION]: "true" } } });
  const path = configMapsPath(input.namespace, configMapName(input.release));
  // If this program stayed the field's manager, the next server-side apply of the user's tool would get a conflict.
  const patch = disowningPatch(await kube.mergePatch(path, copy));
  if (patch !== undefined) await kube.mergePatch(path, patch);
}

export function wasFileConfigRestored({ annotations }: Release): boolean {
  return annotations[RESTORED_ANNOTATION] !== undefined;
}
