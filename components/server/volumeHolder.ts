// Keeps the server's volumes mounted on their node during an outage. The kubelet unmounts a volume as
// soon as no pod uses it. That discards the cached entries, and lets Kubernetes detach the volume.
import { hasOurLabels } from "../cluster/fieldOwners.ts";
import type { V1Job, V1Pod, V1StatefulSet } from "@kubernetes/client-node";
import { setTimeout as delay } from "node:timers/promises";
import { claimUse } from "../cluster/claimUse.ts";
import { at, nameOf, textAt, textsAt } from "../cluster/fields.ts";
import { KubeError, removeIfExists, retryTransient } from "../cluster/kubeClient.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import { podsPath } from "../cluster/paths.ts";
import { clean } from "../text/text.ts";
import { buildJob, removeJob, type JobSettings, type ServerVolume } from "../jobs/nodeJob.ts";
import { withImageUser } from "../jobs/podSecurity.ts";
import { probeResources } from "../jobs/start/podResources.ts";
import { ifForbidden } from "../release/ifForbidden.ts";
import type { OutageDriver } from "../run/outageNotice.ts";
import type { StepContext } from "../run/step.ts";
import { until } from "../run/until.ts";
import { findPod, readStatefulSet } from "./serverPods.ts";
import { podNames } from "./serverState.ts";
import { examineSuccessor } from "./successor/examine.ts";

type Pod = V1Pod & KubeObject;

const HOLDER = "openbao-raft-volume-holder";
/**
 * The longest time for which the holder outlives the old server's pod, by who ends the outage. If no run removes the
 * holder, a pod that goes to another node waits this much longer for its volumes.
 */
const HOLD_SECONDS: Readonly<Record<OutageDriver, number>> = { cluster: 15, run: 600 };
const START_SECONDS = 60;
const FOLLOW_MS = 500;
/** The sources of a PersistentVolume that is attached to one node. The classes gp2 on EKS and standard on GKE use in-tree ones. */
const ATTACHED =
  /^(?:csi|awsElasticBlockStore|gcePersistentDisk|azureDisk|cinder|vsphereVolume|portworxVolume|rbd|iscsi|fc|flexVolume)$/;

/**
 * Starts the holder beside the server, directly before the stop, unless it would not help. An outage also ends without it,
 * so a failure is only a warning. The holder is a Job, so the step that ends the outage removes it with the others.
 */
export async function holdVolumes(ctx: StepContext, driver: OutageDriver): Promise<void> {
  const { kube, input } = ctx;
  const isHolding = async (): Promise<boolean> =>
    (await kube.list<Pod>(podsPath(input.namespace), { labelSelector: `app=${HOLDER}` })).some(
      ({ metadata, status }) => status?.phase === "Running" && metadata?.deletionTimestamp === undefined,
    );
  try {
    const [set, server, attached] = await Promise.all([
      readStatefulSet(ctx),
      findPod(ctx, `${input.release}-0`),
      attachedVolumes(ctx),
    ]);
    const volumes = attached.filter((one) => claimUse(server?.spec, claimOf(ctx, one)));
    if (server === undefined || volumes.length === 0 || (await isHolding())) return;
    const { sameNode } = await examineSuccessor(kube, input.namespace, set, 0, server, podNames(set));
    if (sameNode === undefined) return;
    const settings = { jobImage: input.jobImage, jobResources: await probeResources(kube, input, set) };
    await removeJob(kube, input.namespace, HOLDER);
    await kube.create(
      jobsOf(ctx),
      holderJob(await withImageUser(kube, set), server, volumes, settings, driver),
    );
    await until(
      `the pod of Job ${HOLDER} to run`,
      Math.min(START_SECONDS, input.podTimeoutSeconds),
      async () => ((await isHolding()) ? { value: true } : { seen: "not running" }),
    );
  } catch (error) {
    if (!(error instanceof KubeError)) throw error;
    await releaseVolumes(ctx);
    ctx.log(
      `Warning: the outage may include attaching the server's volume again, because Job ${HOLDER}, which keeps it attached, did not start (${clean(error.reason)}).`,
    );
  }
}

/** Release 1.3.0 held the volumes with a plain pod, which stays for as long as the old server's pod. */
export function removeHolderPod({ kube, input }: StepContext): Promise<void> {
  return removeIfExists(kube, `${podsPath(input.namespace)}/${HOLDER}`);
}

function releaseVolumes(ctx: StepContext): Promise<void> {
  return removeIfExists(ctx.kube, `${jobsOf(ctx)}/${HOLDER}`, { propagationPolicy: "Background" });
}

function jobsOf({ input }: StepContext): string {
  return `/apis/batch/v1/namespaces/${input.namespace}/jobs`;
}

/** Runs `work`. If a pod that needs the server's volumes gets another node meanwhile, they are released at once. */
export async function whileVolumesFollow<T>(ctx: StepContext, work: () => Promise<T>): Promise<T> {
  const ended = new AbortController();
  void followVolumes(ctx, ended.signal).catch(() => undefined);
  try {
    return await work();
  } finally {
    ended.abort();
  }
}

async function followVolumes(ctx: StepContext, signal: AbortSignal): Promise<void> {
  const claims = (await attachedVolumes(ctx, true)).map((one) => claimOf(ctx, one));
  // Other people's pods do not count, because they can use a shared volume on any node.
  const needsVolumes = (pod: Pod): boolean =>
    (nameOf(pod) === `${ctx.input.release}-0` || hasOurLabels(pod)) &&
    Boolean(pod.spec?.nodeName) &&
    !/Succeeded|Failed/.test(pod.status?.phase ?? "") &&
    claims.some((one) => claimUse(pod.spec, one));
  const known = new Set<string>();
  let node: string | undefined;
  while (claims.length > 0) {
    const pods = (await ctx.kube.list<Pod>(podsPath(ctx.input.namespace)).catch(() => [])).filter(
      needsVolumes,
    );
    const holder = pods.find(({ metadata }) => metadata?.labels?.["app"] === HOLDER);
    node ??= (holder ?? pods[0])?.spec?.nodeName;
    const added = pods.filter((pod) => pod !== holder && !known.has(pod.metadata?.uid ?? ""));
    for (const { metadata } of added) known.add(metadata?.uid ?? "");
    const moved = added.find(({ spec }) => spec?.nodeName !== node);
    if (moved !== undefined && !signal.aborted) {
      ctx.log(
        `${nameOf(moved)} has got another node, so its volume is moving from ${clean(node ?? "")} to ${clean(moved.spec?.nodeName ?? "")}. That adds to the outage. Kubernetes reports a Multi-Attach error until the volume is detached, and you need to do nothing`,
      );
      await retryTransient(() => releaseVolumes(ctx));
      node = moved.spec?.nodeName;
    }
    await delay(FOLLOW_MS, undefined, { signal });
  }
}

function claimOf({ input }: StepContext, template: ServerVolume): string {
  return `${template}-${input.release}-0`;
}

/** Returns the server's attachable volumes. @param withExclusive true to include those that no second pod may mount */
async function attachedVolumes(ctx: StepContext, withExclusive = false): Promise<ServerVolume[]> {
  const { kube, input } = ctx;
  const claims = await kube.list(`/api/v1/namespaces/${input.namespace}/persistentvolumeclaims`);
  const found = (["data", "audit"] as const).map(async (template) => {
    const claim = claims.find((one) => nameOf(one) === claimOf(ctx, template));
    const name = textAt(claim, "spec", "volumeName");
    const isExclusive = textsAt(claim, "spec", "accessModes").includes("ReadWriteOncePod");
    if (!name || (isExclusive && !withExclusive)) return [];
    const volume = await kube
      .find(`/api/v1/persistentvolumes/${encodeURIComponent(name)}`)
      .catch(ifForbidden(undefined));
    return Object.keys(at(volume, "spec") ?? {}).some((key) => ATTACHED.test(key)) ? [template] : [];
  });
  return (await Promise.all(found)).flat();
}

/**
 * The holder ends by itself, and Kubernetes then deletes it, even if this machine has failed. It also ends at once on
 * SIGTERM, because the kubelet does not shorten a grace period that has begun.
 */
function holderJob(
  set: V1StatefulSet,
  server: V1Pod,
  volumes: readonly ServerVolume[],
  settings: JobSettings,
  driver: OutageDriver,
): V1Job & KubeObject {
  const seconds = (server.spec?.terminationGracePeriodSeconds ?? 30) + HOLD_SECONDS[driver];
  const script = {
    name: HOLDER,
    script: "hold",
    files: { hold: `trap exit TERM\nsleep ${seconds} &\nwait\n` },
    volumes,
    readOnly: true,
    node: server.spec?.nodeName,
    besideServer: true,
    graceSeconds: 1,
    timeoutSeconds: START_SECONDS + seconds,
  };
  const job = buildJob(set, script, settings) as V1Job & KubeObject;
  job.spec!.ttlSecondsAfterFinished = 0;
  // The scheduler also weighs the preferences of existing pods, so this draws the server's next pod to the holder's node.
  // If the cluster ends the outage, the pod template prefers that node itself.
  const podAffinityTerm = {
    topologyKey: "kubernetes.io/hostname",
    labelSelector: { matchLabels: { "statefulset.kubernetes.io/pod-name": nameOf(server) } },
  };
  if (driver === "run")
    job.spec!.template.spec!.affinity!.podAffinity = {
      preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm }],
    };
  return job;
}
