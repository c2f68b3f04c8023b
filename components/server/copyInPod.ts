// Adds the init container that copies the data to Raft to the server's pod template, and removes it again. With
// the update strategy OnDelete, neither change restarts a pod.
import type { V1Affinity, V1PodTemplateSpec, V1StatefulSet } from "@kubernetes/client-node";
import { CHART_REVISION, hasCopyContainer, withoutCopyContainer } from "../cluster/copyContainer.ts";
import { dryRun } from "../cluster/dryRun.ts";
import { isTransient, KubeError, removeIfExists, type KubeReader } from "../cluster/kubeClient.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import { podsPath, secretsPath, statefulSetsPath } from "../cluster/paths.ts";
import { clean } from "../text/text.ts";
import { CONFIG_FOLDER, SCRIPTS_SECRET, templateWithCopy } from "../jobs/copyTemplate.ts";
import { readJobScripts } from "../jobs/jobFiles.ts";
import { removeOwnJob, type JobSettings, type NodeJob } from "../jobs/nodeJob.ts";
import { withJobResources } from "../jobs/start/podResources.ts";
import { withImageUser } from "../jobs/podSecurity.ts";
import type { Facts, StepContext } from "../run/step.ts";
import { until } from "../run/until.ts";
import { nextPodDryRun } from "./nextPod.ts";
import { renderedText } from "./renderedConfig.ts";
import type { ServerState } from "./serverState.ts";
import { readStatefulSet } from "./serverPods.ts";
import { removeHolderPod } from "./volumeHolder.ts";
import { CONFIG_KEY } from "../chart/objects.ts";
import { VALUES } from "../chart/values.ts";
import { ownSecret } from "../cluster/ownSecret.ts";

type StatefulSet = V1StatefulSet & KubeObject;

/** Returns true from the deletion of the old server's pod until step flip has restored the pod template. */
export function isRestartingWithCopy({ statefulSet: { spec }, pod0, isOnOldStore }: ServerState): boolean {
  if (!hasCopyContainer(spec?.template) || spec?.replicas === 0 || isOnOldStore) return false;
  return pod0 === undefined || pod0.metadata?.deletionTimestamp !== undefined || hasCopyContainer(pod0);
}

/** Returns why the server's pod cannot run the copy, or undefined if it can. It sends only dry runs. */
export async function copyInPodObstacle(
  kube: KubeReader,
  settings: JobSettings & { readonly namespace: string },
  set: V1StatefulSet,
  job: NodeJob,
): Promise<string | undefined> {
  if (set.spec?.updateStrategy?.type !== "OnDelete")
    return `${VALUES.updateStrategyType} is not OnDelete, the chart's default`;
  // The kubelet counts the copy's work folder against such a limit. Raising it is not safe either: while the old pod
  // exists, no dry run shows whether a quota would admit the new one.
  const { containers = [], initContainers = [] } = withoutCopyContainer(set).spec?.template.spec ?? {};
  if ([...containers, ...initContainers].some(({ resources }) => resources?.limits?.["ephemeral-storage"]))
    return "the server's pod limits its ephemeral storage, so copying the data there could get it evicted";
  const withUser = await withImageUser(kube, set);
  const template = templateWithCopy({ set, withUser, expectedFiles: {} }, job, settings);
  const object = { apiVersion: "apps/v1", kind: "StatefulSet", metadata: { name: set.metadata?.name } };
  const answers = await Promise.all([
    dryRun(kube, settings.namespace, { object, patch: templatePatch(template) }),
    nextPodDryRun(kube, settings.namespace, { ...set, spec: { ...set.spec, template } }),
  ]);
  const refused = answers.find(({ answer }) => answer === "refused");
  return refused && `the API server refuses to add an init container to ${refused.what} (${refused.words})`;
}

/**
 * Prepares the StatefulSet so that its next pod runs `job` before it starts the server.
 * @returns why that is not possible, in which case the StatefulSet is unchanged
 */
export async function addCopyContainer(ctx: StepContext, job: NodeJob): Promise<string | undefined> {
  const { kube, input } = ctx;
  const [current, config] = await Promise.all([readStatefulSet(ctx), renderedText(ctx)]);
  const settings = await withJobResources(kube, input, current);
  const obstacle = await copyInPodObstacle(kube, settings, current, job);
  if (obstacle !== undefined) return obstacle;
  const files = Object.entries({
    ...readJobScripts({ script: "copyAtStart.sh", source: job.source }),
    ...job.files,
  });
  const expectedFiles = {
    ...Object.fromEntries(files.map(([name, text]) => [`/job/${name}`, text])),
    [`${CONFIG_FOLDER}/${CONFIG_KEY}`]: config,
  };
  // A Job of an earlier run must not work on the volume at the same time.
  await removeOwnJob(ctx, job.name);
  await ctx.lease.assertHeld();
  const observed: Facts<"stop"> = { node: job.node, copiesInPod: true };
  await ctx.journal.append({ step: "stop", beat: "act", observed });
  try {
    await removeScripts(ctx);
    const data = Object.fromEntries(
      files.map(([name, text]) => [name, Buffer.from(text).toString("base64")]),
    );
    await kube.create(secretsPath(input.namespace), ownSecret({ name: SCRIPTS_SECRET }, data));
    const patched = await changeTemplate(ctx, async (set) =>
      templateWithCopy({ set, withUser: await withImageUser(kube, set), expectedFiles }, job, settings),
    );
    if (hasCopyContainer(patched.spec?.template)) return undefined;
    await removeScripts(ctx);
    return "a controller or a webhook removes init containers from the StatefulSet";
  } catch (error) {
    if (!(error instanceof KubeError) || isTransient(error) || error.status === 0) throw error;
    await removeCopyContainer(ctx);
    return `the API server has refused a request (${clean(error.reason)}, HTTP ${error.status})`;
  }
}

/** Restores the chart's pod template. The scripts go last, because a pod with the container and without them would stay down. */
export async function removeCopyContainer(ctx: StepContext): Promise<void> {
  const { kube, input } = ctx;
  const [set, scripts] = await Promise.all([
    readStatefulSet(ctx),
    kube.find(`${secretsPath(input.namespace)}/${SCRIPTS_SECRET}`),
  ]);
  if (hasCopyContainer(set.spec?.template)) {
    const restored = await changeTemplate(ctx, ({ spec }) => Promise.resolve(spec!.template));
    await correctRevision(ctx, set, restored.status?.updateRevision);
    await removeHolderPod(ctx);
  }
  if (scripts !== undefined) await removeScripts(ctx);
}

/** If somebody has changed the template while it had the container, the annotation of a newer pod is out of date. */
async function correctRevision(
  ctx: StepContext,
  before: StatefulSet,
  revision: string | undefined,
): Promise<void> {
  if (withoutCopyContainer(before).status?.updateRevision === revision) return;
  const path = `${podsPath(ctx.input.namespace)}/${ctx.input.release}-0`;
  const { uid, labels } = (await ctx.kube.find(path))?.metadata ?? {};
  if (labels?.["controller-revision-hash"] !== before.status?.updateRevision) return;
  await ctx.kube.mergePatch(path, { metadata: { uid, annotations: { [CHART_REVISION]: revision } } });
}

function removeScripts({ kube, input }: StepContext): Promise<void> {
  return removeIfExists(kube, `${secretsPath(input.namespace)}/${SCRIPTS_SECRET}`);
}

/**
 * Replaces the pod template, and waits until the StatefulSet controller would create its next pod from it.
 * @param derive gets the StatefulSet without the init container, so a repeated patch has the same result
 */
async function changeTemplate(
  ctx: StepContext,
  derive: (set: StatefulSet) => Promise<V1PodTemplateSpec>,
): Promise<StatefulSet> {
  const path = `${statefulSetsPath(ctx.input.namespace)}/${ctx.input.release}`;
  await until("the StatefulSet to accept a patch", ctx.input.podTimeoutSeconds, async () => {
    const set = await readSettled(ctx);
    const patch = templatePatch(await derive(withoutCopyContainer(set)));
    const metadata = { resourceVersion: set.metadata?.resourceVersion };
    try {
      return { value: await ctx.kube.mergePatch(path, { metadata, ...patch }) };
    } catch (error) {
      if (error instanceof KubeError && error.status === 409) return { seen: "it keeps changing" };
      throw error;
    }
  });
  return readSettled(ctx);
}

function readSettled(ctx: StepContext): Promise<StatefulSet> {
  const poll = async (): Promise<{ value: StatefulSet } | { seen: string }> => {
    const set = await readStatefulSet(ctx);
    const seen = set.status?.observedGeneration ?? 0;
    return seen >= (set.metadata?.generation ?? 0) ? { value: set } : { seen: `generation ${seen}` };
  };
  return until("the StatefulSet controller to notice the pod template", ctx.input.podTimeoutSeconds, poll);
}

function templatePatch({ metadata, spec }: V1PodTemplateSpec): object {
  const annotations = { [CHART_REVISION]: metadata?.annotations?.[CHART_REVISION] ?? null };
  const lists = { initContainers: spec?.initContainers ?? null, volumes: spec?.volumes ?? null };
  const securityContext = spec?.securityContext && {
    fsGroupChangePolicy: spec.securityContext.fsGroupChangePolicy ?? null,
  };
  const settings = { affinity: affinityPatch(spec?.affinity), ...(securityContext && { securityContext }) };
  return { spec: { template: { metadata: { annotations }, spec: { ...lists, ...settings } } } };
}

/** An empty object that stayed in the template would give the StatefulSet another revision than the chart's. */
function affinityPatch(affinity: V1Affinity | undefined): object | null {
  if (affinity === undefined) return null;
  if (affinity.nodeAffinity === undefined) return { nodeAffinity: null };
  const preferred = affinity.nodeAffinity.preferredDuringSchedulingIgnoredDuringExecution ?? null;
  return { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: preferred } };
}
