// Tells where a path of the server's container is stored. That decides whether another pod has the same file.
import type { V1StatefulSet, V1Volume, V1VolumeMount } from "@kubernetes/client-node";
import { posix } from "node:path";
import { serverContainer } from "../cluster/serverContainer.ts";
import { isNodeFolder } from "../openbao/config/volumePaths.ts";

export interface PathPlace {
  /**
   * - container: in the container's own file system, which is new after each restart.
   * - pod: on a volume that each pod gets anew, such as an emptyDir or a Secret.
   * - server: on the volume of a claim template, which is empty on a new server.
   * - node: in a folder of the node, which another node may lack.
   * - shared: on a volume that all servers mount.
   */
  readonly kind: "container" | "pod" | "server" | "node" | "shared";
  /** The innermost mount that contains the path. */
  readonly mount?: V1VolumeMount;
  readonly volume?: V1Volume;
}

/** Volume types of which each pod gets its own instance. */
const PER_POD_VOLUMES = ["emptyDir", "ephemeral", "secret", "configMap", "projected", "downwardAPI", "image"];

export function isPerPod(volume: Partial<V1Volume>): boolean {
  return PER_POD_VOLUMES.some((kind) => kind in volume);
}

/** @param path an absolute, normalised path */
export function placeOf({ spec }: V1StatefulSet, path: string): PathPlace {
  const pod = spec?.template.spec;
  const [mount] = (serverContainer(pod?.containers)?.volumeMounts ?? [])
    .filter(({ mountPath }) => `${path}/`.startsWith(posix.join(mountPath, "/")))
    .sort((a, b) => b.mountPath.length - a.mountPath.length);
  if (mount === undefined) return { kind: "container" };
  if (spec?.volumeClaimTemplates?.some(({ metadata }) => metadata?.name === mount.name) === true)
    return { kind: "server", mount };
  const volume = pod?.volumes?.find(({ name }) => name === mount.name) ?? { name: mount.name };
  if (isPerPod(volume)) return { kind: "pod", mount, volume };
  return { kind: isNodeFolder(volume) ? "node" : "shared", mount, volume };
}
