// Reads what the other OpenBao releases of the namespace mean for the migration of this one.
import { configMapName } from "../../../chart/objects.ts";
import type { KubeReader } from "../../../cluster/kubeClient.ts";
import { configMapsPath } from "../../../cluster/paths.ts";
import { CLAIM_NAME } from "../../../openbao/initClaim.ts";
import { renderedStorage } from "../../../release/liveRelease.ts";
import { LAYERS } from "../../../release/values/layers.ts";
import { readSettings, SETTINGS_NAME } from "../../../run/storedSettings.ts";
import { findServers, type FoundServer } from "./findServers.ts";
import { isSource } from "../../../sources/sourceKinds.ts";

/** Another OpenBao release in the same namespace. */
export interface Neighbour {
  readonly release: string;
  readonly isOnOldStore: boolean;
}

/** @throws KubeError if a request fails */
export async function readNeighbours(kube: KubeReader, own: FoundServer): Promise<Neighbour[]> {
  const others = (await findServers(kube, own.namespace)).filter(({ release }) => release !== own.release);
  return Promise.all(
    others.map(async ({ namespace, release }) => {
      const config = await kube.find(configMapsPath(namespace, configMapName(release)));
      return { release, isOnOldStore: config !== undefined && isSource(renderedStorage(config)) };
    }),
  );
}

/**
 * Returns the names of the ConfigMaps that another release's finished migration has left, and that this release's
 * migration would read as its own.
 * @throws KubeError if a request fails
 */
export async function readLeftConfigMaps(
  kube: KubeReader,
  { namespace, release }: FoundServer,
): Promise<string[]> {
  // A first run of this release stores its settings before it writes to the journal.
  const hasOwnSettings = (await readSettings(kube, namespace))?.settings?.release === release;
  const names = [...(hasOwnSettings ? [] : [SETTINGS_NAME]), ...Object.values(LAYERS), CLAIM_NAME];
  const found = await Promise.all(names.map((name) => kube.find(configMapsPath(namespace, name))));
  return names.filter((_, at) => found[at] !== undefined);
}
