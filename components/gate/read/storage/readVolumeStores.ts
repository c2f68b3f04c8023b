import type { PodView } from "../../../cluster/readWorkload.ts";
import { parseStores, type SeenStore, type VolumeSearch } from "../../../server/volumeStores.ts";
import { notKnown, type Observed } from "../observed.ts";
import type { Reader } from "../reader.ts";

export interface VolumeStores {
  /** The folder that was searched, in which the server's container mounts the volume. */
  readonly root: string;
  readonly stores: readonly SeenStore[];
}

export async function readVolumeStores(
  reader: Reader,
  search: VolumeSearch | undefined,
  { name: pod, container }: PodView,
  root: string,
): Promise<Observed<VolumeStores>> {
  if (search === undefined) return notKnown("no command can be run in a pod");
  const { config, timeoutMs } = reader;
  return reader.read("the data volume", async () => {
    const output = await search({ namespace: config.namespace, pod, container }, root, timeoutMs);
    return { root, stores: parseStores(output, root) };
  });
}
