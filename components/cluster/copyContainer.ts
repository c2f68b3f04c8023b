// Recognises the init container that copies the old store to Raft, which the server's pod template has during
// the cutover (docs/adr/0020-the-cutover-is-a-pod-restart.md).
import type { V1ContainerStatus, V1Pod, V1PodSpec, V1StatefulSet } from "@kubernetes/client-node";
import { listAt, textAt } from "./fields.ts";

/** The name of the init container. Whatever else is added to the pod for it has this name as a prefix. */
export const COPY_CONTAINER = "copy-to-raft";

/** The pod annotation with the revision that the StatefulSet has without the init container. */
export const CHART_REVISION = "openbao-raft-migration/chart-revision";

/** The init container's variables that record which settings of the pod were added with it, so that exactly those are removed again. */
export const ADDED_NODE = "ADDED_PREFERRED_NODE";
export const ADDED_POLICY = "ADDED_FS_GROUP_CHANGE_POLICY";

/** "running" includes a container that has yet to start. The kubelet repeats a copy that has failed. */
export type CopyState = "running" | "failed" | "done";

/** Returns true if a pod or a pod template has the init container. */
export function hasCopyContainer(pod: unknown): boolean {
  return listAt(pod, "spec", "initContainers").some((one) => textAt(one, "name") === COPY_CONTAINER);
}

export function copyStatusOf(pod: V1Pod | undefined): V1ContainerStatus | undefined {
  const statuses = listAt(pod, "status", "initContainerStatuses");
  return statuses.find((one) => textAt(one, "name") === COPY_CONTAINER) as V1ContainerStatus | undefined;
}

/** Returns the state of the copy, or undefined if the pod lacks the container, or the container had nothing to do. */
export function copyStateOf(pod: V1Pod | undefined): CopyState | undefined {
  if (!hasCopyContainer(pod)) return undefined;
  const { state, lastState } = copyStatusOf(pod) ?? {};
  if (state?.terminated?.exitCode === 0) return state.terminated.message ? "done" : undefined;
  const ended = state?.running === undefined ? (state?.terminated ?? lastState?.terminated) : undefined;
  return (ended?.exitCode ?? 0) === 0 ? "running" : "failed";
}

/** Returns the revision of the StatefulSet that a server pod runs. The init container does not count as a difference. */
export function revisionOf(pod: unknown): string | undefined {
  return (
    textAt(pod, "metadata", "annotations", CHART_REVISION) ??
    textAt(pod, "metadata", "labels", "controller-revision-hash")
  );
}

/** Returns the StatefulSet as the chart has rendered it. Any other object is returned as it is. */
export function withoutCopyContainer<T>(object: T): T {
  if (!hasCopyContainer((object as V1StatefulSet | undefined)?.spec?.template)) return object;
  const set = structuredClone(object) as V1StatefulSet;
  const { metadata, spec } = set.spec!.template;
  const isOther = ({ name }: { name: string }): boolean => !name.startsWith(COPY_CONTAINER);
  removeAddedSettings(spec!);
  spec!.initContainers = spec!.initContainers?.filter(isOther);
  spec!.volumes = spec!.volumes?.filter(isOther);
  if (spec!.initContainers?.length === 0) delete spec!.initContainers;
  if (set.status !== undefined) set.status.updateRevision = metadata?.annotations?.[CHART_REVISION];
  delete metadata?.annotations?.[CHART_REVISION];
  return set as T;
}

function removeAddedSettings(pod: V1PodSpec): void {
  const variables = pod.initContainers?.find(({ name }) => name === COPY_CONTAINER)?.env;
  const added = (variable: string): string | undefined =>
    variables?.find(({ name }) => name === variable)?.value;
  if (pod.securityContext?.fsGroupChangePolicy === added(ADDED_POLICY))
    delete pod.securityContext?.fsGroupChangePolicy;
  const { affinity = {} } = pod;
  const { nodeAffinity = {} } = affinity;
  const preferred = nodeAffinity.preferredDuringSchedulingIgnoredDuringExecution ?? [];
  const node = added(ADDED_NODE);
  const index = preferred.findLastIndex(
    ({ preference }) => preference.matchFields?.[0]?.values?.[0] === node,
  );
  if (node === undefined || index < 0) return;
  preferred.splice(index, 1);
  if (preferred.length === 0) delete nodeAffinity.preferredDuringSchedulingIgnoredDuringExecution;
  if (Object.keys(nodeAffinity).length === 0) delete affinity.nodeAffinity;
  if (Object.keys(affinity).length === 0) delete pod.affinity;
}
