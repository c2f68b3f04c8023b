// Turns the objects that run pods into one list, in which each workload appears once.
import { at, booleanAt, labelsAt, listAt, nameOf, textAt } from "../../../cluster/fields.ts";
import { PAUSED_ANNOTATION } from "../../../release/release.ts";
import { jobView } from "./readJobs.ts";

/** The kinds that run pods, each with its API. */
export const WORKLOAD_APIS: Readonly<Record<string, string>> = {
  CronJob: "/apis/batch/v1",
  Job: "/apis/batch/v1",
  Deployment: "/apis/apps/v1",
  StatefulSet: "/apis/apps/v1",
  DaemonSet: "/apis/apps/v1",
  Pod: "/api/v1",
};

export interface Workload {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  /**
   * "paused" is a CronJob that stage land resumes, and "suspended" a workload that the user has suspended or scaled to 0.
   * "recorded" is a hook in Helm's record of the release, which need not exist in the cluster.
   */
  readonly state: "active" | "paused" | "suspended" | "finished" | "recorded";
  readonly hookOf?: "Helm" | "Argo CD";
  /** True for a hook that runs again when the Helm values change. */
  readonly runsOnUpgrade: boolean;
  /** True for a running Job whose CronJob is in the list, too. */
  readonly isRunOfCronJob: boolean;
  /** The pod's metadata and spec. */
  readonly template: unknown;
}

/** An object with its kind, which the items of a list do not state. */
export interface Listed {
  readonly kind: string;
  readonly namespace: string;
  readonly object: unknown;
  readonly isRecorded?: boolean;
}

/**
 * Returns the workloads among the objects. An owner stands for its Jobs and pods, whose templates may be
 * outdated. A pod stands for an owner that could not be listed. Of two objects with one name, the first counts,
 * unless it has finished.
 */
export function listWorkloads(objects: readonly Listed[]): Workload[] {
  const listed = new Set(
    objects.map(({ kind, namespace, object }) => `${kind}/${namespace}/${nameOf(object)}`),
  );
  const workloads = new Map<string, Workload>();
  for (const one of objects) {
    const { namespace, object } = one;
    if (!Object.hasOwn(WORKLOAD_APIS, one.kind) || jobView(object).ours) continue;
    const state = stateOf(one);
    const owner = ownerOf(object);
    const hasOwner = owner !== undefined && listed.has(`${owner.kind}/${namespace}/${owner.name}`);
    if (hasOwner && (one.kind !== "Job" || state !== "active")) continue;
    const { kind, name } = one.kind === "Pod" && owner ? owner : { kind: one.kind, name: nameOf(object) };
    const key = `${kind}/${namespace}/${name}`;
    if ((workloads.get(key)?.state ?? "finished") !== "finished") continue;
    const annotations = labelsAt(object, "metadata", "annotations");
    workloads.set(key, {
      kind,
      namespace,
      name,
      state,
      ...("helm.sh/hook" in annotations && { hookOf: "Helm" }),
      ...("argocd.argoproj.io/hook" in annotations && { hookOf: "Argo CD" }),
      runsOnUpgrade:
        /upgrade|rollback/.test(annotations["helm.sh/hook"] ?? "") ||
        /Sync\b/.test(annotations["argocd.argoproj.io/hook"] ?? "") ||
        // Argo CD runs Helm's hooks for an installation in every sync.
        ("argocd.argoproj.io/tracking-id" in annotations &&
          /install/.test(annotations["helm.sh/hook"] ?? "")),
      isRunOfCronJob: hasOwner,
      template: at(at(object, "spec", "jobTemplate") ?? object, "spec", "template") ?? object,
    });
  }
  return [...workloads.values()];
}

function stateOf({ object, isRecorded }: Listed): Workload["state"] {
  if (isRecorded === true) return "recorded";
  if (booleanAt(object, "spec", "suspend") === true)
    return PAUSED_ANNOTATION in labelsAt(object, "metadata", "annotations") ? "paused" : "suspended";
  if (at(object, "spec", "replicas") === 0) return "suspended";
  const hasEnded = ["Succeeded", "Failed"].includes(textAt(object, "status", "phase") ?? "");
  return hasEnded || !jobView(object).active ? "finished" : "active";
}

function ownerOf(object: unknown): { readonly kind: string; readonly name: string } | undefined {
  const [owner] = listAt(object, "metadata", "ownerReferences");
  const [kind, name] = [textAt(owner, "kind"), textAt(owner, "name")];
  if (kind === undefined || name === undefined) return undefined;
  const hash = textAt(object, "metadata", "labels", "pod-template-hash");
  return kind === "ReplicaSet" && hash !== undefined
    ? { kind: "Deployment", name: name.replace(`-${hash}`, "") }
    : { kind, name };
}
