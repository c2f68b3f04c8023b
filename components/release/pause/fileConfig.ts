// Keeps a copy of the server config for file storage while the user's own tool applies the Helm values for Raft. This
// program cannot revert those values, but with the copy it can let the old server survive a restart.
import { disowningPatch } from "../../cluster/fieldOwners";
import { at } from "../../cluster/fields";
import { configMapsPath } from "../../cluster/paths";
import type { StepContext } from "../../run/step";
import { renderedStorage } from "../liveRelease";
import type { Release } from "../release";
import { pauseSecretPath } from "./pauseSecret";
import { configMapName } from "../../chart/objects";

/** The key of the pause Secret that has the ConfigMap's data, as JSON. The number is the version of that format. */
const FILE_CONFIG_KEY = "file-config-1.json";

/** The annotation of the pause Secret that says that the ConfigMap may differ from the values in the user's tool. */
const RESTORED_ANNOTATION = "openbao-raft-migration/file-config-restored";

/** Copies the server's ConfigMap into the pause Secret, unless it already selects Raft. */
export async function keepFileConfig({ kube, input }: StepContext): Promise<void> {
  const map = await kube.get(configMapsPath(input.namespace, configMapName(input.release)));
  if (renderedStorage(map) !== "file") return;
  const data = { [FILE_CONFIG_KEY]: Buffer.from(JSON.stringify(at(map, "data"))).toString("base64") };
  await kube.mergePatch(pauseSecretPath(input.namespace), { data });
}

/**
 * Writes the copy back into the server's ConfigMap.
 * @throws Error if there is no copy
 */
export async function restoreFileConfig({ kube, input }: StepContext): Promise<void> {
  const secret = pauseSecretPath(input.namespace);
  const copy = at(await kube.get(secret), "data", FILE_CONFIG_KEY);
  if (typeof copy !== "string") throw new Error("no copy of the config for file storage was kept");
  await kube.mergePatch(secret, { metadata: { annotations: { [RESTORED_ANNOTATION]: "true" } } });
  const path = configMapsPath(input.namespace, configMapName(input.release));
  const data: unknown = JSON.parse(Buffer.from(copy, "base64").toString());
  // If this program stayed the field's manager, the next server-side apply of the user's tool would get a conflict.
  const patch = disowningPatch(await kube.mergePatch(path, { data }));
  if (patch !== undefined) await kube.mergePatch(path, patch);
}

export function wasFileConfigRestored({ annotations }: Release): boolean {
  return annotations[RESTORED_ANNOTATION] !== undefined;
}
