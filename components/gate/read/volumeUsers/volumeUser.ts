// Describes a workload or a backup that names a claim of the first server. It has the names that a fix needs, and no
// command, variable or script, because those can contain a credential.

/** The names of the chart's claim templates. */
export type Volume = "data" | "audit";

export interface VolumeUser {
  readonly volume: Volume;
  /** The ordinals of the servers that this object and its copies serve. It matters only for the audit volume. */
  readonly servers: readonly number[];
  readonly source: WorkloadSource | ToolSource | { readonly type: "sidecar"; readonly name: string };
}

export interface WorkloadSource {
  readonly type: "workload";
  readonly kind: string;
  readonly name: string;
  /** "exec" and "logs" stand for kubectl, which reads a file in the server's pod or the log of its container. */
  readonly access: "mount" | "exec" | "logs";
  /** True if a pod of the workload is running, and can write to the data volume. */
  readonly staysWriting: boolean;
  /** False if a copy of the object cannot be pointed at another server, as when a ConfigMap names the pod. */
  readonly isCopyable: boolean;
  /** True if the pod's spec names the first server's pod, as a script does that signals it after rotating its log. */
  readonly namesPod: boolean;
  /** The pod's volumes that are claims. */
  readonly claims: readonly MountedClaim[];
  /** The fields that tie the pod to a node. */
  readonly placement: readonly ("nodeName" | "nodeSelector" | "nodeAffinity")[];
}

export interface MountedClaim {
  readonly volume: string;
  readonly claim: string;
  /** True if the claim is known to allow pods on several nodes. */
  readonly isShared: boolean;
}

export type ToolSource =
  | {
      readonly type: "annotation";
      /** What the annotation causes, such as "K8up copies the data volume". */
      readonly effect: string;
      readonly key: string;
      readonly on: "statefulset" | "pod" | "claim";
      /** Only for an annotation of the audit claim, whose value is "true" or the name of a blueprint. */
      readonly value?: string;
    }
  | { readonly type: "k8up"; readonly name: string }
  /** `name` begins with the kind, as in "Schedule daily". */
  | { readonly type: "velero-data"; readonly name: string; readonly effect: string }
  | {
      readonly type: "volsync";
      readonly name: string;
      /** The field of the spec that names the destination, if a copy can be given another one. */
      readonly destination?: { readonly mover: string; readonly field: string; readonly value: string };
    }
  | {
      readonly type: "velero";
      readonly name: string;
      /** The labels of the first audit claim that the Schedule's selectors name. */
      readonly labels: Readonly<Record<string, string>>;
    };

export function claimName(volume: Volume, release: string, ordinal: number): string {
  return `${volume}-${release}-${ordinal}`;
}

export function ordinalsUpTo(replicas: number): number[] {
  return Array.from({ length: replicas }, (_, ordinal) => ordinal);
}

/** Returns the name for the copy of an object that serves another server. A CronJob's name has at most 52 characters. */
export function copyName(name: string, ordinal: number): string {
  const stem = name.replace(/-0$/, "").slice(0, 50);
  return `${stem.replace(/[.-]+$/, "")}-${ordinal}`;
}

/**
 * Returns an extended regular expression that matches the name of the first pod in JSON, but not as a part of a longer
 * name. Its two groups are the characters before and after the name.
 */
export function firstPodPattern(release: string): string {
  return `([^a-z0-9-])${release.replaceAll(".", "[.]")}-0([^a-z0-9-])`;
}
