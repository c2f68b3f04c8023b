// Predicts which Kubernetes objects the Helm values for Raft add or change. With delivery helm, Helm renders
// the objects. Otherwise they are derived from the live objects, in the way that the official chart would
// render them.
import type { V1Service, V1StatefulSet } from "@kubernetes/client-node";
import type { PlannedWrite } from "../../cluster/dryRun";
import { at, isMap, nameOf } from "../../cluster/fields";
import { KubeError, type KubeReader } from "../../cluster/kubeClient";
import type { KubeObject } from "../../cluster/kubeObject";
import { collectionPath } from "../../cluster/paths";
import { serverContainer } from "../../cluster/serverContainer";
import type { ServerConfig } from "../../openbao/config/configBlocks";
import { record } from "../../openbao/openBaoStatus";
import type { HelmRecord } from "../record/helmRecord";
import { renderManifest } from "../helm/helmUpgrade";
import { objectsOf } from "../record/manifestObjects";
import { exactPatch } from "./originalValues";
import { raftLayer } from "./raftLayer";
import type { HelmTarget } from "../helm/runHelm";
import { merged } from "./mergeValues";
import { valueIn, VALUES } from "../../chart/values";

/** The pod label by which the chart's Services select the leader. */
export const ACTIVE_LABEL = "openbao-active";

export const NODE_ID = "BAO_RAFT_NODE_ID";
const RBAC = "rbac.authorization.k8s.io";
const GATEWAY = "gateway.networking.k8s.io";

/**
 * The chart's objects for external access. Each entry has the kind, the Helm value that points it at the active
 * server, and its possible API versions.
 */
const ROUTES: readonly (readonly [kind: string, toActive: string, apiVersions: readonly string[]])[] = [
  ["Ingress", VALUES.ingressToActive, ["networking.k8s.io/v1"]],
  ["Route", VALUES.routeToActive, ["route.openshift.io/v1"]],
  ["HTTPRoute", VALUES.httpRouteToActive, [`${GATEWAY}/v1`]],
  [
    "TLSRoute",
    VALUES.tlsRouteToActive,
    ["v1", "v1alpha3", "v1alpha2"].map((version) => `${GATEWAY}/${version}`),
  ],
];

/** The release that will receive the Helm values for Raft. */
export interface RaftSource {
  readonly namespace: string;
  readonly set: V1StatefulSet & KubeObject;
  /** The release's Helm values, as far as they are known. The chart's defaults are assumed for the rest. */
  readonly values: Readonly<Record<string, unknown>>;
  readonly raftConfig: ServerConfig;
}

/**
 * Returns the objects that the values for Raft add or change, from a Helm dry run.
 * @throws HelmError if Helm rejects the values
 */
export async function renderedWrites(
  target: HelmTarget,
  recorded: HelmRecord,
  raftConfig: ServerConfig,
  timeoutMs: number,
): Promise<PlannedWrite[]> {
  const values = merged({ ...recorded.config }, raftLayer(raftConfig, "helm"));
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
  const { namespace, set, values, raftConfig } = source;
  const name = nameOf(set);
  const isOn = (value: string): boolean => String(valueIn(values, value)) !== "false";
  const [service, ui, routes] = await Promise.all([
    findByName<V1Service & KubeObject>(kube, namespace, "Service", ["v1"], name),
    valueIn(values, VALUES.uiActiveOnly) === true &&
      findByName(kube, namespace, "Service", ["v1"], `${name}-ui`),
    Promise.all(
      ROUTES.filter(([, toActive]) => isOn(toActive)).map(([kind, , versions]) =>
        findByName(kube, namespace, kind, versions, name),
      ),
    ),
  ]);
  const roles = (["active", "standby"] as const).filter((role) => isOn(VALUES[`${role}ServiceEnabled`]));
  const added = [
    ...(isOn(VALUES.budgetEnabled) ? [budget(set)] : []),
    ...(isOn(VALUES.serviceDiscoveryEnabled) ? discovery(set, namespace) : []),
    ...(service === undefined ? [] : roles.map((role) => roleService(service, role))),
  ];
  const text = typeof raftConfig === "string" ? raftConfig : JSON.stringify(raftConfig);
  return [
    ...added.map((object) => ({ object })),
    {
      object: { apiVersion: "v1", kind: "ConfigMap", metadata: { name: `${name}-config` } },
      patch: { data: { "extraconfig-from-values.hcl": text } },
    },
    ...[ui, { ...set, apiVersion: "apps/v1", kind: "StatefulSet" }, ...routes].flatMap((object) =>
      object ? [{ object, patch: raftPatch(object, name) }] : [],
    ),
  ];
}

/**
 * Returns the merge patch for an object's form on Raft, without the server's config and the number of replicas. On Raft,
 * the server has a node id, and whatever led to the server leads to the active one. Helm values such as `activeService`
 * can switch the latter off, so an object may also stay as it is. test/contract/chartModes.test.ts checks this against the chart.
 */
export function raftPatch(object: KubeObject, release: string): Record<string, unknown> {
  const active = { [ACTIVE_LABEL]: "true" };
  switch (object.kind) {
    case "StatefulSet":
      return nameOf(object) === release ? nodeIdPatch(record(object), true) : {};
    case "Service":
      return nameOf(object) === `${release}-ui` ? { spec: { selector: active } } : {};
    case "ServiceMonitor":
      return { spec: { selector: { matchLabels: { ...active, "openbao-internal": null } } } };
    case "ConfigMap":
      return nameOf(object) === `${release}-snapshot` ? { data: toActive(at(object, "data"), release) } : {};
    default:
      return /^Ingress$|Route$|^BackendTLSPolicy$/.test(object.kind ?? "")
        ? { spec: toActive(at(object, "spec") ?? {}, release) }
        : {};
  }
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
 * Returns a patch that adds or removes the variable BAO_RAFT_NODE_ID. That is the only difference in the
 * server's pod between file storage and Raft.
 */
export function nodeIdPatch({ spec }: V1StatefulSet, onRaft: boolean): Record<string, unknown> {
  const all = spec?.template.spec?.containers ?? [];
  const nodeId = { name: NODE_ID, valueFrom: { fieldRef: { fieldPath: "metadata.name" } } };
  const containers = all.map((one) => {
    if (one !== serverContainer(all)) return one;
    return {
      ...one,
      env: [...(one.env ?? []).filter(({ name }) => name !== NODE_ID), ...(onRaft ? [nodeId] : [])],
    };
  });
  return { spec: { template: { spec: { containers } } } };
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
  if (patch === undefined || object.kind === "StatefulSet" || nameOf(object) === `${release}-config`)
    return false;
  return [`${release}-active`, `"${ACTIVE_LABEL}"`].some((word) => JSON.stringify(patch).includes(word));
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

/** Points each reference to the main Service, by its name or by a URL, at the Service of the active server. */
function toActive(value: unknown, service: string, key = ""): unknown {
  if (Array.isArray(value)) return value.map((item) => toActive(item, service));
  if (isMap(value)) {
    // A Gateway may have the same name as the Service.
    const entries = Object.entries(value).map(([inner, one]) => [
      inner,
      inner === "parentRefs" ? one : toActive(one, service, inner),
    ]);
    return Object.fromEntries(entries);
  }
  if (typeof value !== "string") return value;
  if (key === "name" && value === service) return `${service}-active`;
  return key === "BAO_ADDR" ? value.replace(`://${service}.`, `://${service}-active.`) : value;
}

function roleService({ metadata, spec }: V1Service, role: "active" | "standby"): V1Service & KubeObject {
  const { type, externalTrafficPolicy, ipFamilyPolicy, publishNotReadyAddresses, ports, selector } =
    spec ?? {};
  return {
    apiVersion: "v1",
    kind: "Service",
    metadata: {
      name: `${metadata?.name}-${role}`,
      labels: metadata?.labels,
      annotations: metadata?.annotations,
    },
    spec: {
      type,
      externalTrafficPolicy,
      ipFamilyPolicy,
      publishNotReadyAddresses,
      ports: ports?.map(({ nodePort: _taken, ...port }) => port),
      selector: { ...selector, [ACTIVE_LABEL]: String(role === "active") },
    },
  };
}

/**
 * Returns the chart's PodDisruptionBudget for a single server. With one replica the chart allows no
 * disruption, whatever the values say.
 */
function budget(set: V1StatefulSet): KubeObject {
  const spec = { maxUnavailable: 0, selector: set.spec?.selector };
  return { ...releaseObject(set, "policy/v1", "PodDisruptionBudget", ""), ...{ spec } };
}

function discovery(set: V1StatefulSet, namespace: string): KubeObject[] {
  const role = {
    ...releaseObject(set, `${RBAC}/v1`, "Role", "-discovery-role"),
    rules: [{ apiGroups: [""], resources: ["pods"], verbs: ["get", "watch", "list", "update", "patch"] }],
  };
  const account = set.spec?.template.spec?.serviceAccountName ?? "default";
  const binding = {
    ...releaseObject(set, `${RBAC}/v1`, "RoleBinding", "-discovery-rolebinding"),
    roleRef: { apiGroup: RBAC, kind: "Role", name: nameOf(role) },
    subjects: [{ kind: "ServiceAccount", name: account, namespace }],
  };
  return [role, binding];
}

function releaseObject(set: V1StatefulSet, apiVersion: string, kind: string, suffix: string): KubeObject {
  const chart = set.spec?.template.metadata?.labels?.["helm.sh/chart"];
  const labels = { ...set.metadata?.labels, ...(chart !== undefined && { "helm.sh/chart": chart }) };
  return { apiVersion, kind, metadata: { name: `${nameOf(set)}${suffix}`, labels } };
}
