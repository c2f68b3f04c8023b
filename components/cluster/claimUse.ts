import { OUR_MANAGERS } from "./fieldOwners";
import { at, booleanAt, listAt, textAt } from "./fields";
import { kubectl, type Command } from "../config/commands";

/**
 * What the containers of a pod can do on a claim; undefined where none mounts it.
 * @param pod its spec
 * @param containers which of its containers count. @default all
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

/** Those that run for as long as the pod does: sidecars among the init containers, too. @param pod its spec */
export function runningContainers(pod: unknown): unknown[] {
  const sidecars = listAt(pod, "initContainers").filter((one) => textAt(one, "restartPolicy") === "Always");
  return [...listAt(pod, "containers"), ...sidecars, ...listAt(pod, "ephemeralContainers")];
}

/** What a pod that has not ended, and is not this program's, can do on a claim. */
export function podUse(pod: unknown, claim: string): ReturnType<typeof claimUse> {
  const isOurs = textAt(pod, "metadata", "labels", "app.kubernetes.io/managed-by") === OUR_MANAGERS.calls;
  if (isOurs || ["Succeeded", "Failed"].includes(textAt(pod, "status", "phase") ?? "")) return undefined;
  const spec = at(pod, "spec");
  return claimUse(spec, claim, runningContainers(spec));
}

/** The command that makes a volume outlive its claim. */
export function retainVolume(volume: string): Command {
  return kubectl(
    ["patch", "pv", volume, "-p", '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'],
    "cluster",
  );
}
