// Turns the Job that copies the data to Raft into an init container of the server's pod.
import type {
  V1Container,
  V1EnvVar,
  V1PodSpec,
  V1PodTemplateSpec,
  V1StatefulSet,
  V1Volume,
} from "@kubernetes/client-node";
import { createHash } from "node:crypto";
import { ADDED_NODE, ADDED_POLICY, CHART_REVISION, COPY_CONTAINER } from "../cluster/copyContainer.ts";
import { quoteForShell } from "../config/commands.ts";
import { buildJob, type JobSettings, type NodeJob } from "./nodeJob.ts";

/**
 * The Secret with the container's scripts, which are not confidential. The published Roles cannot delete a
 * ConfigMap, and log collectors would add annotations of the pod to each line of the server's log.
 */
export const SCRIPTS_SECRET = "openbao-raft-copy-scripts";

/** Where the container mounts the server's ConfigMap. */
export const CONFIG_FOLDER = "/openbao/config";

const CANCELLED =
  "OpenBao was not started, because the copy to Raft was cancelled before it had succeeded. It has deleted none of your data. Continue the migration, or roll it back.";
const NOTHING_TO_DO = "Nothing is copied, because no cutover is prepared for this pod and its config.";

/**
 * The container runs only in the first pod, and only with the scripts and the server config that it was prepared
 * for. A pod cannot lose a container, so this is what makes it harmless after the cutover and after a rollback.
 */
export const COPY_COMMAND = `if [ "\${POD_NAME##*-}" = 0 ] && echo "$CHECKSUMS" | sha256sum -c - > /dev/null 2>&1; then
  exec /bin/sh /job/copyAtStart.sh
fi
if [ -f /scratch-disk/unfinished ]; then
  echo ${quoteForShell(CANCELLED)}
  exit 1
fi
echo ${quoteForShell(NOTHING_TO_DO)}`;

export interface CopySource {
  /** The StatefulSet as the chart has rendered it. */
  readonly set: V1StatefulSet;
  /** The same with the numeric user that this program's containers run as (`withImageUser`). */
  readonly withUser: V1StatefulSet;
  /** The files that the container must find unchanged, as path -> text. */
  readonly expectedFiles: Readonly<Record<string, string>>;
}

/** Returns the server's pod template with the copy as its last init container. */
export function templateWithCopy(
  { set, withUser, expectedFiles }: CopySource,
  job: NodeJob,
  settings: JobSettings,
): V1PodTemplateSpec {
  const { metadata, spec } = set.spec!.template;
  const pod = buildJob(withUser, job, settings).spec!.template.spec!;
  const { runAsUser, runAsGroup, runAsNonRoot, seccompProfile } = pod.securityContext ?? {};
  const moveToServerPod = (container: V1Container, name: string): V1Container => ({
    ...container,
    name,
    securityContext: { ...container.securityContext, runAsUser, runAsGroup, runAsNonRoot, seccompProfile },
    volumeMounts: container.volumeMounts?.map((mount) => ({ ...mount, name: nameInServerPod(mount.name) })),
  });
  const script = pod.containers[0]!;
  const quick = withQuickStart(spec!, job.node);
  const copy: V1Container = {
    ...script,
    command: ["/bin/sh", "-c", COPY_COMMAND],
    env: [
      ...(script.env ?? []),
      { name: "POD_NAME", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } },
      { name: "CHECKSUMS", value: checksums(expectedFiles) },
      ...quick.added,
    ],
    volumeMounts: [
      ...(script.volumeMounts ?? []),
      { name: "disk", mountPath: "/scratch-disk" },
      { name: "config", mountPath: CONFIG_FOLDER, readOnly: true },
    ],
  };
  const volumes: V1Volume[] = [
    ...(pod.volumes ?? []).filter(({ emptyDir }) => emptyDir !== undefined),
    { name: "disk", emptyDir: {} },
    { name: "job", secret: { secretName: SCRIPTS_SECRET, optional: true } },
  ];
  return {
    metadata: {
      ...metadata,
      annotations: { ...metadata?.annotations, [CHART_REVISION]: set.status?.updateRevision ?? "" },
    },
    spec: {
      ...quick.pod,
      initContainers: [
        ...(spec?.initContainers ?? []),
        ...(pod.initContainers ?? []).map((one) => moveToServerPod(one, nameInServerPod(one.name))),
        moveToServerPod(copy, COPY_CONTAINER),
      ],
      volumes: [
        ...(spec?.volumes ?? []),
        ...volumes.map((volume) => ({ ...volume, name: nameInServerPod(volume.name) })),
      ],
    },
  };
}

/**
 * Lets the pod prefer the node on which its volumes are attached, and keeps the kubelet from changing the owner of every
 * file, unless the user has chosen a policy for that. The Jobs have read every entry with the owners that it has now.
 */
function withQuickStart(
  original: V1PodSpec,
  node: string | undefined,
): { pod: V1PodSpec; added: V1EnvVar[] } {
  const pod = structuredClone(original);
  const added: V1EnvVar[] = [];
  // The policy is also set without an fsGroup, because OpenShift adds that when it admits the pod.
  if (pod.securityContext !== undefined && pod.securityContext.fsGroupChangePolicy === undefined) {
    pod.securityContext.fsGroupChangePolicy = "OnRootMismatch";
    added.push({ name: ADDED_POLICY, value: pod.securityContext.fsGroupChangePolicy });
  }
  if (node !== undefined) {
    const nodeAffinity = ((pod.affinity ??= {}).nodeAffinity ??= {});
    (nodeAffinity.preferredDuringSchedulingIgnoredDuringExecution ??= []).push({
      weight: 100,
      preference: { matchFields: [{ key: "metadata.name", operator: "In", values: [node] }] },
    });
    added.push({ name: ADDED_NODE, value: node });
  }
  return { pod, added };
}

/** The volumes data and config are the chart's own. Every other name gets a prefix, so that it can be removed again. */
function nameInServerPod(name: string): string {
  return name === "data" || name === "config" ? name : `${COPY_CONTAINER}-${name}`;
}

/** Returns the input for `sha256sum -c`. */
export function checksums(files: CopySource["expectedFiles"]): string {
  return Object.entries(files)
    .map(([path, text]) => `${createHash("sha256").update(text).digest("hex")}  ${path}`)
    .join("\n");
}
