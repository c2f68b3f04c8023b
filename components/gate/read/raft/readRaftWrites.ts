import type { V1StatefulSet } from "@kubernetes/client-node";
import { dryRun, type DryRun, type PlannedWrite } from "../../../cluster/dryRun.ts";
import { labelsAt, nameOf } from "../../../cluster/fields.ts";
import type { KubeReader } from "../../../cluster/kubeClient.ts";
import type { KubeObject } from "../../../cluster/kubeObject.ts";
import { collectionPath, resourceOf } from "../../../cluster/paths.ts";
import { permissionName, kubePermissions, type KubePermission } from "../../../cluster/permission.ts";
import type { PodView } from "../../../cluster/readWorkload.ts";
import { readSetNodeId } from "../../../release/values/raftLayer.ts";
import { migrationMethod } from "../../../config/migrationMethod.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import { record } from "../../../openbao/openBaoStatus.ts";
import { deliveryOf } from "../../../release/deliveryOf.ts";
import { isMarked } from "../../../release/pause/pauseRecord.ts";
import { effectiveValues, wantsRaft, type Release, type DesiredValues } from "../../../release/release.ts";
import { renderedStorage } from "../../../release/liveRelease.ts";
import * as raft from "../../../release/values/raftObjects.ts";
import { raftTarget } from "../../../release/values/raftTarget.ts";
import { activeLabelWrite } from "../../../server/activeLabel.ts";
import { nextPodDryRun } from "../../../server/nextPod.ts";
import { HELM_TIMEOUT_FACTOR, type Reader } from "../reader.ts";
import { known, notKnown, valueOr, type Observed } from "../observed.ts";
import { isAllowed } from "../cluster/readAccess.ts";
import { merged } from "../../../release/values/mergeValues.ts";
import { renderWithHelm, whyHelmCannotAdopt } from "../../deliveries/helm/helmWrites.ts";
import { nodeIdPatch } from "../../../chart/raftRendering.ts";
import { exposureOf } from "../../../cluster/exposure.ts";
import { isSource } from "../../../sources/sourceKinds.ts";

/** The API server's answer to a dry run of one change that the Helm values for Raft will cause. */
export interface WriteView extends Pick<DryRun, "what" | "answer" | "words"> {
  /**
   * The permission that the user lacks for the dry run. If present, the answer says nothing about the object
   * itself.
   */
  readonly lacks?: string;
}

/** A Service that the chart adds. */
export interface AddedService {
  readonly name: string;
  /** What makes the Service reachable from outside the cluster. */
  readonly exposure: string | undefined;
  /** The host name that external-dns publishes for the Service. */
  readonly hostName?: string;
}

/**
 * The results of dry runs of the Kubernetes changes that the switch to Raft needs. Some of them must succeed
 * after the server is stopped, and the others are made while OpenBao is available.
 */
export interface RaftWritesView {
  /** The dry runs of the first server's pod, as it will be created on Raft or after a rollback. */
  readonly pods: readonly WriteView[];
  /**
   * The objects that the Helm values for one Raft node add or change. Empty once those values are applied and the old server has stopped.
   */
  readonly cutover: readonly WriteView[];
  /** The objects that change when the followers are added. Empty once the replica count has been raised. */
  readonly replicas: readonly WriteView[];
  /**
   * The reason why Helm could not render the values. If present, the changes were derived from the live
   * objects instead.
   */
  readonly unrendered?: string;
  /**
   * The routes that will send traffic to the pod that is labelled as the active OpenBao node, and the result
   * of a dry run of setting that label.
   */
  readonly routes?: { readonly names: readonly string[]; readonly label: WriteView };
  readonly services: readonly AddedService[];
}

type Raw = Readonly<Record<"set" | "configMap", Promise<Observed<KubeObject | undefined>>>> & {
  readonly releaseObject: Promise<Observed<Release | undefined>>;
  readonly pods: Promise<Observed<readonly PodView[]>>;
};
type Planned = Pick<RaftWritesView, "unrendered"> & { readonly writes: readonly PlannedWrite[] };

export async function readRaftWrites(reader: Reader, raw: Raw): Promise<Observed<RaftWritesView>> {
  const seen = await raw.set;
  if (!seen.known) return notKnown(`the StatefulSet is not known (${seen.why})`);
  // Check stateful-set-exists reports a missing StatefulSet.
  if (seen.value === undefined) return known({ pods: [], cutover: [], replicas: [], services: [] });
  const set = seen.value as V1StatefulSet & KubeObject;
  const release: DesiredValues = valueOr(await raw.releaseObject, undefined) ?? { values: {} };
  const storage = renderedStorage(valueOr(await raw.configMap, undefined) ?? {});
  const isOnOldStore = storage === undefined ? !wantsRaft(release) : isSource(storage);
  const boundMs = HELM_TIMEOUT_FACTOR * reader.timeoutMs;
  const { config } = reader;
  const { keepsStore } = migrationMethod(config);
  const isSoleNode = keepsStore && !config.rollback && set.spec?.replicas === 1;
  const isAhead = isSoleNode || (await isMergedBeforeStop(config, raw));
  const read = async (kube: KubeReader): Promise<RaftWritesView> => {
    const { writes: all, ...more } =
      isOnOldStore || isAhead ? await planned(kube, config, set, release, boundMs) : { writes: [] };
    const writes = isOnOldStore ? all : await raft.withoutExisting(kube, config.namespace, all);
    const tried = (list: readonly PlannedWrite[]) =>
      Promise.all(list.map((one) => tryWrite(kube, config, one)));
    const routes = writes.filter((one) => raft.routesToActivePod(one, config.release));
    const [pods, cutover, replicas, [label]] = await Promise.all([
      Promise.all(podSets(set, writes, config).map((one) => nextPodDryRun(kube, config.namespace, one))),
      tried(writes),
      laterWrites(kube, config, { set, values: effectiveValues(release) }, writes).then(tried),
      tried(routes.length === 0 ? [] : [activeLabelWrite(config.release)]),
    ]);
    return {
      pods: pods.map(viewOf),
      cutover,
      replicas,
      ...more,
      ...(label && {
        routes: { names: routes.map(({ object }) => `${object.kind} ${nameOf(object)}`), label },
      }),
      services: writes.filter(({ object, patch }) => object.kind === "Service" && !patch).map(addedService),
    };
  };
  return reader.read("the dry runs of the Helm values for Raft", read, boundMs);
}

/**
 * Returns true while the old server still runs in a cutover in which the user applies the values. The user's
 * tool may have failed to create some of the objects, so they are tried again.
 */
async function isMergedBeforeStop(config: MigrationConfig, raw: Raw): Promise<boolean> {
  const [release, [pod]] = [valueOr(await raw.releaseObject, undefined), valueOr(await raw.pods, [])];
  const isAsked = deliveryOf(config).userAppliesValues && release !== undefined && isMarked(release);
  return isAsked && !config.rollback && pod !== undefined && pod.ready && !pod.terminating && !pod.setsNodeId;
}

async function planned(
  kube: KubeReader,
  config: MigrationConfig,
  set: V1StatefulSet & KubeObject,
  release: DesiredValues,
  timeoutMs: number,
): Promise<Planned> {
  const { keepsStore } = migrationMethod(config);
  // If no Raft config can be built, check server-config reports the reason.
  const raftConfig = raftTarget(kube, config, release, { keepsStore }).catch(() => "");
  const { writes, ...failure } = await renderWithHelm(kube, config, raftConfig, timeoutMs);
  if (writes !== undefined) return { writes };
  const source = {
    namespace: config.namespace,
    set,
    values: effectiveValues(release),
    raftConfig: await raftConfig,
    setNodeId: await readSetNodeId(kube, config, { keepsStore }),
  };
  return { writes: await raft.derivedWrites(kube, source), ...failure };
}

/**
 * Returns the StatefulSets whose pods must be admitted: the current one and its Raft form or, in a rollback,
 * its form after the rollback.
 */
function podSets(
  set: V1StatefulSet,
  writes: readonly PlannedWrite[],
  { rollback }: MigrationConfig,
): V1StatefulSet[] {
  const forward = writes.find(({ object }) => object.kind === "StatefulSet")?.patch;
  const patches = rollback ? [nodeIdPatch(set, false)] : [{}, ...(forward ? [forward] : [])];
  return patches.map((patch) => merged(record(set), record(patch)));
}

async function laterWrites(
  kube: KubeReader,
  { namespace, release, replicas }: MigrationConfig,
  source: Pick<raft.RaftSource, "set" | "values">,
  first: readonly PlannedWrite[],
): Promise<PlannedWrite[]> {
  if (replicas === 1 || source.set.spec?.replicas === replicas) return [];
  const object = { apiVersion: "policy/v1", kind: "PodDisruptionBudget", metadata: { name: release } };
  const added = first.find((one) => one.object.kind === object.kind && one.patch === undefined);
  if (added !== undefined || first.length > 0) return raft.replicaWrites(source, added, replicas);
  const budgets = await kube.list(collectionPath(object, namespace));
  const live = budgets.some((one) => nameOf(one) === release) ? { object, patch: {} } : undefined;
  return raft.replicaWrites(source, live, replicas);
}

async function tryWrite(kube: KubeReader, config: MigrationConfig, write: PlannedWrite): Promise<WriteView> {
  const answer = await dryRun(kube, config.namespace, write);
  if (answer.answer === "exists") {
    const words = await whyHelmCannotAdopt(kube, config, write);
    return words === undefined ? viewOf(answer) : { what: answer.what, answer: "refused", words };
  }
  // HTTP 404 is not a refusal. An object that is missing will be created again, and the Role of a new
  // RoleBinding does not exist because a dry run stores nothing.
  if (answer.status === 404) return { what: answer.what, answer: "admitted", words: "" };
  if (answer.status !== 403) return viewOf(answer);
  for (const permission of permissionsFor(write)) {
    if (!(await isAllowed(kube, permission, config.namespace)))
      return { ...viewOf(answer), lacks: permissionName(permission) };
  }
  return viewOf(answer);
}

/**
 * Returns the permissions that a change needs. For a Role or RoleBinding these include the permissions that
 * the Role grants, because Kubernetes lets nobody grant more than they have.
 */
function permissionsFor({ object: { apiVersion = "", kind = "" }, patch }: PlannedWrite): KubePermission[] {
  const group = apiVersion.includes("/") ? apiVersion.split("/")[0] : "";
  const own = kubePermissions("cutover", patch === undefined ? "create" : "patch", resourceOf(kind), group);
  return kind.startsWith("Role") ? [...own, ...kubePermissions("cutover", "update patch", "pods")] : own;
}

function viewOf({ what, answer, words }: DryRun): WriteView {
  return { what, answer, words };
}

function addedService({ object }: PlannedWrite): AddedService {
  const annotations = Object.entries(labelsAt(object, "metadata", "annotations"));
  const [, hostName] = annotations.find(([key]) => /^external-dns\b.*[/-]hostname$/.test(key)) ?? [];
  return { name: nameOf(object), exposure: exposureOf(object), ...(hostName !== undefined && { hostName }) };
}
