// Says whose pod a pod is. Labels do not, because a copy of a pod for debugging has the same ones.
import type { V1OwnerReference } from "@kubernetes/client-node";
import { listAt, nameOf } from "./fields.ts";
import type { KubeObject } from "./kubeObject.ts";
import { ordinalOf } from "./readWorkload.ts";

export function controllerOf(pod: KubeObject): V1OwnerReference | undefined {
  const owners = listAt(pod, "metadata", "ownerReferences") as readonly V1OwnerReference[];
  return owners.find(({ controller }) => controller === true);
}

export function hasServerName(pod: string, release: string): boolean {
  return ordinalOf(pod, release) !== undefined;
}

/** The name counts as well, because a pod that was made from a server's manifest may have kept its owner. */
export function isServerPod(pod: KubeObject, release: string): boolean {
  const { kind, name } = controllerOf(pod) ?? {};
  return hasServerName(nameOf(pod), release) && kind === "StatefulSet" && name === release;
}
