import { OUR_MANAGERS } from "./fieldOwners.ts";
import { at, booleanAt, listAt, textAt } from "./fields.ts";
import { kubectl, type Command } from "../config/commands.ts";

/**
 * Returns whether the containers of a pod can write to a PersistentVolumeClaim or only read it. Returns
 * undefined if no container mounts the claim.
 * @param pod the pod's spec
 * @param containers the containers to consider. @default all containers of the pod
 */
export function claimUse(
  pod: unknown,
  claim: string,
  containers: readonly unknown[] = [...listAt(pod, "initContainers"), ...runningContainers(pod)],
): "reads" | "writes" | undefined {
  const volumes = listAt(pod, "volumes").filter(
    (one) => textAt(one, "persistentVolumeClaim", "claimName") === claim,
  );
  const writes = containers
    .flatMap((one) => listAt(one, "volumeMounts"))
    .flatMap((mount) =>
      volumes
        .filter((volume) => textAt(volume, "name") === textAt(mount, "name"))
        .map(
          (volume) =>
            !booleanAt(mount, "readOnly") && !booleanAt(volume, "persistentVolumeClaim", "readOnly"),
        ),
    );
  if (writes.length === 0) return undefined;
  return writes.includes(true) ? "writes" : "reads";
}

/**
 * Returns the containers that run for as long as the pod does, including native sidecars (init containers
 * with restartPolicy Always).
 * @param pod the pod's spec
 */
export function runningContainers(pod: unknown): unknown[] {
  const sidecars = listAt(pod, "initContainers").filter((one) => textAt(one, "restartPolicy") === "Always");
  return [...listAt(pod, "containers"), ...sidecars, ...listAt(pod, "ephemeralContainers")];
}

/**
 * Returns whether a pod can read or write a PersistentVolumeClaim. Returns undefined for a pod that has
 * ended, that this program created, or that does not mount the claim.
 */
export function podUse(pod: unknown, claim: string): ReturnType<typeof claimUse> {
  const isOurs = textAt(pod, "metadata", "labels", "app.kubernetes.io/managed-by") === OUR_MANAGERS.calls;
  if (isOurs || ["Succeeded", "Failed"].includes(textAt(pod, "status", "phase") ?? "")) return undefined;
  const spec = at(pod, "spec");
  return claimUse(spec, claim, runningContainers(spec));
}

/**
 * Returns the kubectl command that sets a PersistentVolume's reclaim policy to Retain, so that deleting its
 * claim keeps the data.
 */
export function retainVolume(volume: string): Command {
  return kubectl(
    ["patch", "pv", volume, "-p", '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'],
    "cluster",
  );
}
