// Keeps the server's volumes mounted on their node while the cutover replaces its pod. The kubelet unmounts a volume as
// soon as no pod uses it. That discards the cached entries, and lets Kubernetes detach the volume.
import type { V1Pod, V1StatefulSet } from "@kubernetes/client-node";
import { claimUse } from "../cluster/claimUse";
import { at, nameOf, textAt, textsAt } from "../cluster/fields";
import { KubeError, removeIfExists } from "../cluster/kubeClient";
import type { KubeObject } from "../cluster/kubeObject";
import { podsPath } from "../cluster/paths";
import { clean } from "../text/text";
import { buildJob, type JobSettings, type ServerVolume } from "../jobs/nodeJob";
import { withImageUser } from "../jobs/podSecurity";
import { probeResources } from "../jobs/start/podResources";
import { ifForbidden } from "../release/ifForbidden";
import type { StepContext } from "../run/step";
import { findPod, readStatefulSet } from "./serverPods";
import { examineSuccessor } from "./successor/examine";

type Pod = V1Pod & KubeObject;

const HOLDER = "openbao-raft-volume-holder";
/** How long the holder outlives the old server's pod. If the new pod goes to another node, it waits this much longer for its volumes. */
const HOLD_SECONDS = 10;
const START_SECONDS = 60;

/** Starts the holder beside the server, unless it would not help. The cutover also works without it, so a failure is only a warning. */
export async function holdVolumes(ctx: StepContext): Promise<void> {
  const { kube, input } = ctx;
  const pods = podsPath(input.namespace);
  try {
    const [set, server] = await Promise.all([readStatefulSet(ctx), findPod(ctx, `${input.release}-0`)]);
    const volumes = await attachedVolumes(ctx, server);
    if (volumes.length === 0) return;
    const { sameNode } = await examineSuccessor(kube, input.namespace, set, 0, server);
    if (server === undefined || sameNode === undefined) return;
    const settings = { jobImage: input.jobImage, jobResources: await probeResources(kube, input, set) };
    await kube.create(pods, holderPod(await withImageUser(kube, set), server, volumes, settings));
    await kube.waitFor<Pod>(pods, HOLDER, (seen) => seen?.status?.phase === "Running", {
      what: `pod ${HOLDER} to run`,
      timeoutSeconds: Math.min(START_SECONDS, input.podTimeoutSeconds),
    });
  } catch (error) {
    if (!(error instanceof KubeError)) throw error;
    await releaseVolumes(ctx);
    ctx.log(
      `Warning: the outage may include attaching the server's volume again, because pod ${HOLDER}, which keeps it attached, did not start (${clean(error.reason)}).`,
    );
  }
}

/** Removes the holder of a cutover that has not stopped the server. After the stop, Kubernetes removes it. */
export async function releaseVolumes(ctx: StepContext): Promise<void> {
  const holder = await findPod(ctx, HOLDER);
  if (holder !== undefined && holder.metadata?.deletionTimestamp === undefined)
    await removeIfExists(ctx.kube, `${podsPath(ctx.input.namespace)}/${HOLDER}`, { gracePeriodSeconds: 0 });
}

/** Returns the server's CSI volumes that a second pod may mount. */
async function attachedVolumes(
  { kube, input }: StepContext,
  server: V1Pod | undefined,
): Promise<ServerVolume[]> {
  const claims = await kube.list(`/api/v1/namespaces/${input.namespace}/persistentvolumeclaims`);
  const found = (["data", "audit"] as const).map(async (template) => {
    const claimName = `${template}-${input.release}-0`;
    if (claimUse(server?.spec, claimName) === undefined) return [];
    const claim = claims.find((one) => nameOf(one) === claimName);
    const name = textAt(claim, "spec", "volumeName");
    if (!name || textsAt(claim, "spec", "accessModes").includes("ReadWriteOncePod")) return [];
    const volume = await kube
      .find(`/api/v1/persistentvolumes/${encodeURIComponent(name)}`)
      .catch(ifForbidden(undefined));
    return at(volume, "spec", "csi") === undefined ? [] : [template];
  });
  return (await Promise.all(found)).flat();
}

/**
 * The server's pod owns the holder, so Kubernetes deletes the holder when that pod is gone, even if this machine has failed.
 * The holder ignores SIGTERM, and so stays for its whole grace period. It never ends by itself, so it leaves no finished pod.
 */
function holderPod(
  set: V1StatefulSet,
  server: V1Pod,
  volumes: readonly ServerVolume[],
  settings: JobSettings,
): Pod {
  const job = {
    name: HOLDER,
    script: "hold",
    files: { hold: "trap '' TERM\nwhile sleep 3600; do :; done\n" },
    volumes,
    readOnly: true,
    node: server.spec?.nodeName,
    besideServer: true,
    graceSeconds: HOLD_SECONDS,
    timeoutSeconds: START_SECONDS,
  };
  const { metadata, spec } = buildJob(set, job, settings).spec!.template;
  const owner = { apiVersion: "v1", kind: "Pod", name: nameOf(server), uid: server.metadata?.uid ?? "" };
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      name: HOLDER,
      labels: metadata?.labels,
      annotations: metadata?.annotations,
      ownerReferences: [owner],
    },
    spec: { ...spec!, restartPolicy: "Always" },
  };
}
