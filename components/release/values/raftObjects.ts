// Predicts which Kubernetes objects the Helm values for Raft add or change. With delivery helm, Helm renders
// the objects. Otherwise they are derived from the live objects, in the way that the official chart would
// render them.
import type { V1Service, V1StatefulSet } from "@kubernetes/client-node";
import type { PlannedWrite } from "../../cluster/dryRun.ts";
import { nameOf } from "../../cluster/fields.ts";
import { KubeError, type KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { collectionPath } from "../../cluster/paths.ts";
import type { ServerConfig } from "../../openbao/config/configBlocks.ts";
import { record } from "../../openbao/openBaoStatus.ts";
import type { HelmRecord } from "../record/helmRecord.ts";
import { renderManifest } from "../helm/helmUpgrade.ts";
import { objectsOf } from "../record/manifestObjects.ts";
import { exactPatch } from "./originalValues.ts";
import { raftLayer } from "./raftLayer.ts";
import type { HelmTarget } from "../helm/runHelm.ts";
import { merged } from "./mergeValues.ts";
import {
  ACTIVE_LABEL,
  activeService,
  CONFIG_KEY,
  configMapName,
  ROUTES,
  uiService,
} from "../../chart/objects.ts";
import { isEnabled, raftPatch, renderAddedObjects } from "../../chart/raftRendering.ts";
import { valueIn, VALUES } from "../../chart/values.ts";

/** The release that will receive the Helm values for Raft. */
export interface RaftSource {
  readonly namespace: string;
  readonly set: V1StatefulSet & KubeObject;
  /** The release's Helm values, as far as they are known. The chart's defaults are assumed for the rest. */
  readonly values: Readonly<Record<string, unknown>>;
  readonly raftConfig: ServerConfig;
  /** The result of `readSetNodeId`. @default true */
  readonly setNodeId?: boolean;
}

/**
 * Returns the objects that the values for Raft add or change, from a Helm dry run.
 * @throws HelmError if Helm rejects the values
 */
export async function renderedWrites(
  target: HelmTarget,
  recorded: HelmRecord,
  { raftConfig, setNodeId }: Pick<RaftSource, "raftConfig" | "setNodeId">,
  timeoutMs: number,
): Promise<PlannedWrite[]> {
  const values = merged({ ...recorded.config }, raftLayer(raftConfig, "helm", setNodeId));
  const before = objectsOf(recorded.manifest);
  return objectsOf(await renderManifest(target, recorded.chart, values, timeoutMs)).flatMap((object) => {
    const old = before.find((one) => one.kind === object.kind && nameOf(one) === nameOf(object));
    if (old === undefined) return [{ object }];
    const patch = exactPatch(record(old), record(object));
    return patch === undefined ? [] : [{ object, patch }];
  });
}

/**
 * Derives the objects that the values for Raft add or change, without running Helm. They are in Helm's order:
 * new objects first, then the StatefulSet, then the routes.
 */
export async function derivedWrites(kube: KubeReader, source: RaftSource): Promise<PlannedWrite[]> {
  const { namespace, set, values, raftConfig, setNodeId = true } = source;
  const name = nameOf(set);
  const [service, ui, routes] = await Promise.all([
    findByName<V1Service & KubeObject>(kube, namespace, "Service", ["v1"], name),
    valueIn(values, VALUES.uiActiveOnly) === true &&
      findByName(kube, namespace, "Service", ["v1"], uiService(name)),
    Promise.all(
      ROUTES.filter(([, toActive]) => isEnabled(values, toActive)).map(([kind, , versions]) =>
        findByName(kube, namespace, kind, versions, name),
      ),
    ),
  ]);
  const text = typeof raftConfig === "string" ? raftConfig : JSON.stringify(raftConfig);
  return [
    ...renderAddedObjects(set, service, values, namespace).map((object) => ({ object })),
    {
      object: { apiVersion: "v1", kind: "ConfigMap", metadata: { name: configMapName(name) } },
      patch: { data: { [CONFIG_KEY]: text } },
    },
    ...[ui, setNodeId && { ...set, apiVersion: "apps/v1", kind: "StatefulSet" }, ...routes].flatMap(
      (object) => (object ? [{ object, patch: raftPatch(object, name) }] : []),
    ),
  ];
}

export function raftForm(object: KubeObject, release: string): KubeObject {
  return merged(record(object), raftPatch(object, release));
}

/** Leaves out the creation of each object that exists. A quota would count such an object twice. */
export async function withoutExisting(
  kube: KubeReader,
  namespace: string,
  writes: readonly PlannedWrite[],
): Promise<PlannedWrite[]> {
  const exists = await Promise.all(
    writes.map(
      async ({ object, patch }) =>
        patch === undefined &&
        (await findByName(kube, namespace, object.kind ?? "", [object.apiVersion ?? ""], nameOf(object))) !==
          undefined,
    ),
  );
  return writes.filter((_, index) => !exists[index]);
}

/**
 * Returns the further changes that happen when the followers are added.
 * @param budgetWrite the chart's PodDisruptionBudget, whether new or existing. Undefined if there is none.
 */
export function replicaWrites(
  { set, values }: Pick<RaftSource, "set" | "values">,
  budgetWrite: PlannedWrite | undefined,
  replicas: number,
): PlannedWrite[] {
  const object = { ...set, apiVersion: "apps/v1", kind: "StatefulSet" };
  const scaled = { object, patch: { spec: { replicas } } };
  if (budgetWrite === undefined) return [scaled];
  const maxUnavailable = valueIn(values, VALUES.budgetMaxUnavailable) || (replicas - 1) / 2;
  const patch = { spec: { maxUnavailable } };
  const isNew = budgetWrite.patch === undefined;
  return [scaled, isNew ? { object: merged(record(budgetWrite.object), patch) } : { ...budgetWrite, patch }];
}

/** Returns true if this change redirects clients to the pod that is labelled as active. */
export function routesToActivePod({ object, patch }: PlannedWrite, release: string): boolean {
  if (patch === undefined || object.kind === "StatefulSet" || nameOf(object) === configMapName(release))
    return false;
  return [activeService(release), `"${ACTIVE_LABEL}"`].some((word) => JSON.stringify(patch).includes(word));
}

/**
 * Finds an object by name with a list request, because the documented Roles allow list. Returns undefined if
 * the user may not list the kind or the cluster does not serve it.
 */
async function findByName<T extends KubeObject>(
  kube: KubeReader,
  namespace: string,
  kind: string,
  apiVersions: readonly string[],
  name: string,
): Promise<T | undefined> {
  for (const apiVersion of apiVersions) {
    try {
      const path = collectionPath({ apiVersion, kind }, namespace);
      const [found] = await kube.list<T>(path, { fieldSelector: `metadata.name=${name}` });
      return found && { ...found, apiVersion, kind };
    } catch (error) {
      if (!(error instanceof KubeError) || ![403, 404].includes(error.status)) throw error;
    }
  }
  return undefined;
}
