import type { V1Pod, V1StatefulSet, V1PersistentVolumeClaim } from "@kubernetes/client-node";
import type { KubeObject } from "../cluster/kubeObject.ts";
import { nodeView } from "../cluster/readWorkload.ts";
import { type ServerAccess, type StepContext, Refused } from "../run/step.ts";
import { podsPath, statefulSetsPath } from "../cluster/paths.ts";
import { until, adviseOnTimeout } from "../run/until.ts";
import { kubectl } from "../config/commands.ts";
import type { RemedyPart } from "../config/remedy.ts";
import { serverContainer } from "../cluster/serverContainer.ts";
import type { Query } from "../cluster/kubeTransport.ts";
import { hasServerName } from "../cluster/podOwner.ts";
import { nameOf } from "../cluster/fields.ts";
import { readState } from "../run/state/readState.ts";

export type ServerPod = V1Pod & KubeObject;

export function readStatefulSet({ kube, input }: ServerAccess): Promise<V1StatefulSet & KubeObject> {
  return kube.get(`${statefulSetsPath(input.namespace)}/${input.release}`);
}

/** Reads a pod of the server's namespace. Returns undefined if it does not exist. */
export function findPod({ kube, input }: ServerAccess, name: string): Promise<ServerPod | undefined> {
  return kube.find(`${podsPath(input.namespace)}/${name}`);
}

/** Reads the PersistentVolumeClaim of a server pod's data volume. Returns undefined if it does not exist. */
export function findDataClaim(
  { kube, input }: ServerAccess,
  pod: string,
): Promise<(V1PersistentVolumeClaim & KubeObject) | undefined> {
  return kube.find(`/api/v1/namespaces/${input.namespace}/persistentvolumeclaims/data-${pod}`);
}

/**
 * Reads the log of a pod's server container. Kubernetes requires the container's name if the pod has a sidecar.
 * @throws KubeError if the pod does not exist, or has no log yet
 */
export async function readServerLog(ctx: ServerAccess, pod: string, query: Query): Promise<string> {
  const container = serverContainer((await findPod(ctx, pod))?.spec?.containers)?.name;
  const log = `${podsPath(ctx.input.namespace)}/${pod}/log`;
  return ctx.kube.text(log, { ...query, ...(container !== undefined && { container }) });
}

/**
 * Lists the server pods that currently exist, regardless of the desired replica count. It uses the
 * StatefulSet's own selector, because the chart's labels contain the name of the Helm release, which may
 * differ from the name of the StatefulSet.
 */
export async function serverPods(ctx: ServerAccess): Promise<ServerPod[]> {
  // The StatefulSet adopts a pod only if both the labels and the name are those of a server.
  return (await selectedPods(ctx)).filter((pod) => hasServerName(nameOf(pod), ctx.input.release));
}

/**
 * Call this before a working server is stopped. The chart's anti-affinity keeps a new server off each node that has a pod
 * with its labels, and its volume may be tied to that node.
 */
export async function refuseStrayPods(ctx: ServerAccess): Promise<void> {
  const [stray] = (await selectedPods(ctx))
    .filter(({ status }) => status?.phase !== "Succeeded" && status?.phase !== "Failed")
    .map(nameOf)
    .filter((name) => !hasServerName(name, ctx.input.release));
  if (stray !== undefined)
    throw new Refused(
      `pod ${stray} has the labels of a server, but is not part of StatefulSet ${ctx.input.release}. It could keep a restarted server from being scheduled`,
      "F59",
      [
        "Delete that pod if nobody needs it, or remove the label that makes it look like a server:",
        kubectl(["label", "pod", stray, "component-"]),
      ],
    );
}

async function selectedPods({ kube, input }: ServerAccess): Promise<ServerPod[]> {
  const { spec } = await readStatefulSet({ kube, input });
  const labels = Object.entries(spec?.selector.matchLabels ?? {});
  if (labels.length === 0)
    throw new Error(
      `StatefulSet ${input.release} has no matchLabels in its selector, so its pods cannot be found`,
    );
  const labelSelector = labels.map(([key, value]) => `${key}=${value}`).join(",");
  return kube.list<ServerPod>(podsPath(input.namespace), { labelSelector });
}

/**
 * Returns true if the pod's node is not ready. A deleted pod on such a node stays in Terminating until the
 * kubelet responds again.
 */
export async function isOnLostNode({ kube }: StepContext, pod: V1Pod | undefined): Promise<boolean> {
  const nodes = (await kube.list<KubeObject>("/api/v1/nodes")).map(nodeView);
  return nodes.some(({ name, ready }) => name === pod?.spec?.nodeName && !ready);
}

/**
 * Returns the instructions for force-deleting pods on an unreachable node, which would otherwise block the
 * migration for ever.
 */
export function lostNodeRemedy(pods: readonly string[]): readonly RemedyPart[] {
  return [
    "A pod on an unreachable node stays until it is deleted by force. Do that only after you have made sure that the node is powered off:",
    ...pods.map((pod) => kubectl(["delete", "pod", pod, "--force"])),
  ];
}

/**
 * Returns the server pods that may still serve clients or write to the old store. If the only remaining
 * pod is a deleted follower on an unreachable node, it is ignored: even if it is still running, one voter out
 * of several cannot become the leader. Two remaining pods could form a quorum, so they are never ignored.
 */
export async function remainingServerPods(ctx: StepContext): Promise<ServerPod[]> {
  const pods = await serverPods(ctx);
  const [last, ...others] = pods;
  const mayBeLost = others.length === 0 && last?.metadata?.name !== `${ctx.input.release}-0`;
  if (!mayBeLost || last?.metadata?.deletionTimestamp === undefined) return pods;
  return (await isOnLostNode(ctx, last)) ? [] : pods;
}

/**
 * Waits, up to the pod timeout, until no server pod remains that could serve clients or write to the file
 * storage.
 */
export async function waitUntilStopped(ctx: StepContext): Promise<void> {
  let remaining: readonly string[] = [];
  await until("the server's pods to be gone", ctx.input.podTimeoutSeconds, async () => {
    remaining = (await remainingServerPods(ctx)).map(({ metadata }) => metadata?.name ?? "");
    return remaining.length === 0 ? { value: true } : { seen: remaining.join(", ") };
  }).catch((error: unknown) => adviseOnTimeout(lostNodeRemedy(remaining))(error));
}

/** Returns the node that openbao-0 ran on when step stop began. The data volume may be tied to that node. */
export async function nodeAtStop(ctx: StepContext): Promise<string | undefined> {
  const stops = (await readState(ctx)).step("stop").starts;
  const node = stops.at(-1)?.observed.node;
  return typeof node === "string" ? node : undefined;
}

/** Waits, up to the pod timeout, until none of `pods` exists. */
export async function waitUntilGone(ctx: StepContext, pods: readonly string[]): Promise<void> {
  await Promise.all(
    pods.map((pod) =>
      ctx.kube
        .waitFor<ServerPod>(podsPath(ctx.input.namespace), pod, (object) => object === undefined, {
          what: `${pod} to be gone`,
          timeoutSeconds: ctx.input.podTimeoutSeconds,
        })
        .catch(adviseOnTimeout(lostNodeRemedy([pod]))),
    ),
  );
}

/**
 * Maps the name of each server pod to its uid and restart count. If two results are equal, no pod was
 * restarted in between.
 */
export async function podUids(ctx: StepContext): Promise<Map<string, string>> {
  const pods = await serverPods(ctx);
  return new Map(
    pods.map((pod) => {
      const restarts = (pod.status?.containerStatuses ?? []).reduce((sum, c) => sum + c.restartCount, 0);
      return [pod.metadata?.name ?? "", `${pod.metadata?.uid}/${restarts}`];
    }),
  );
}

export function restartedPods(
  before: ReadonlyMap<string, string>,
  after: ReadonlyMap<string, string>,
): string[] {
  return [...before].filter(([name, identity]) => after.get(name) !== identity).map(([name]) => name);
}

export function isScheduled(pod: ServerPod | undefined): boolean {
  const ended = pod?.status?.phase === "Succeeded" || pod?.status?.phase === "Failed";
  return pod?.spec?.nodeName !== undefined && pod.metadata?.deletionTimestamp === undefined && !ended;
}

/**
 * Returns true if the server container is running. The pod's phase is not enough: it stays Running between
 * the restarts of a container whose postStart hook fails.
 */
export function isServerRunning(pod: ServerPod | undefined): boolean {
  const state = serverContainer(pod?.status?.containerStatuses)?.state;
  return (
    isScheduled(pod) &&
    pod?.status?.phase === "Running" &&
    (state === undefined || state.running !== undefined)
  );
}

/** Returns the restart count of the pod's server container. */
export function serverRestartCount(pod: V1Pod | undefined): number {
  return serverContainer(pod?.status?.containerStatuses)?.restartCount ?? 0;
}
