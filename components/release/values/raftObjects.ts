// What the values for Raft add to the chart's objects, and what they change in them. Where this program runs Helm, Helm
// renders it. Elsewhere it is derived from the live objects, as the official chart renders it.
import type { V1Service, V1StatefulSet } from "@kubernetes/client-node";
import type { PlannedWrite } from "../../cluster/dryRun";
import { at, nameOf } from "../../cluster/fields";
import { KubeError, type KubeClient } from "../../cluster/kubeClient";
import type { KubeObject } from "../../cluster/kubeObject";
import { collectionPath } from "../../cluster/paths";
import { serverContainer } from "../../cluster/serverContainer";
import type { ServerConfig } from "../../openbao/config/configBlocks";
import { record } from "../../openbao/openBaoStatus";
import { merged } from "../helm/heldRelease";
import type { HelmRecord } from "../helm/helmRecord";
import { renderManifest } from "../helm/helmUpgrade";
import { objectsOf } from "../helm/manifestDrift";
import { exactPatch } from "./originalValues";
import { raftLayer } from "./raftLayer";
import type { HelmTarget } from "../helm/runHelm";

/** Label by which the chart's Services find the leader. */
export const ACTIVE_LABEL = "openbao-active";

const NODE_ID = "BAO_RAFT_NODE_ID";
const RBAC = "rbac.authorization.k8s.io";
const GATEWAY = "gateway.networking.k8s.io";

/** The chart's ways in from outside: kind, where their values are below `server`, and the API versions that may serve them. */
const ROUTES: readonly (readonly [
  kind: string,
  values: readonly string[],
  apiVersions: readonly string[],
])[] = [
  ["Ingress", ["ingress"], ["networking.k8s.io/v1"]],
  ["Route", ["route"], ["route.openshift.io/v1"]],
  ["HTTPRoute", ["gateway", "httpRoute"], [`${GATEWAY}/v1`]],
  [
    "TLSRoute",
    ["gateway", "tlsRoute"],
    ["v1", "v1alpha3", "v1alpha2"].map((version) => `${GATEWAY}/${version}`),
  ],
];

/** The release that is to get the values for Raft. */
export interface RaftSource {
  readonly namespace: string;
  readonly set: V1StatefulSet & KubeObject;
  /** Its values, as far as they are known; for the others the chart's defaults count. */
  readonly values: Readonly<Record<string, unknown>>;
  readonly raftConfig: ServerConfig;
}

/** @throws HelmError when Helm refuses the values */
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

/** Without Helm. The order is Helm's own: what is added, then the StatefulSet, then the routes. */
export async function derivedWrites(kube: KubeClient, source: RaftSource): Promise<PlannedWrite[]> {
  const { namespace, set, values, raftConfig } = source;
  const name = nameOf(set);
  const isOn = (...path: string[]): boolean => String(at(values, ...path)) !== "false";
  const [service, ui, routes] = await Promise.all([
    named<V1Service & KubeObject>(kube, namespace, "Service", ["v1"], name),
    at(values, "ui", "activeOpenbaoPodOnly") === true &&
      named(kube, namespace, "Service", ["v1"], `${name}-ui`),
    Promise.all(
      ROUTES.filter(([, path]) => isOn("server", ...path, "activeService")).map(([kind, , versions]) =>
        named(kube, namespace, kind, versions, name),
      ),
    ),
  ]);
  const roles = (["active", "standby"] as const).filter((role) => isOn("server", "service", role, "enabled"));
  const added = [
    ...(isOn("server", "ha", "disruptionBudget", "enabled") ? [budget(set)] : []),
    ...(isOn("server", "serviceAccount", "serviceDiscovery", "enabled") ? discovery(set, namespace) : []),
    ...(service === undefined ? [] : roles.map((role) => roleService(service, role))),
  ];
  const text = typeof raftConfig === "string" ? raftConfig : JSON.stringify(raftConfig);
  return [
    ...added.map((object) => ({ object })),
    {
      object: { apiVersion: "v1", kind: "ConfigMap", metadata: { name: `${name}-config` } },
      patch: { data: { "extraconfig-from-values.hcl": text } },
    },
    ...(ui ? [{ object: ui, patch: { spec: { selector: { [ACTIVE_LABEL]: "true" } } } }] : []),
    { object: { ...set, apiVersion: "apps/v1", kind: "StatefulSet" }, patch: nodeIdPatch(set, true) },
    ...routes.flatMap((object) => (object === undefined ? [] : [{ object, patch: toActive(object, name) }])),
  ];
}

/** Pure: the one change of the server's pod between the two modes. */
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
 * Pure: what changes once more when the followers are added.
 * @param budgetWrite the chart's budget, new or live; undefined where there is none
 */
export function replicaWrites(
  { set, values }: Pick<RaftSource, "set" | "values">,
  budgetWrite: PlannedWrite | undefined,
  replicas: number,
): PlannedWrite[] {
  const object = { ...set, apiVersion: "apps/v1", kind: "StatefulSet" };
  const scaled = { object, patch: { spec: { replicas } } };
  if (budgetWrite === undefined) return [scaled];
  const maxUnavailable =
    at(values, "server", "ha", "disruptionBudget", "maxUnavailable") || (replicas - 1) / 2;
  const patch = { spec: { maxUnavailable } };
  const isNew = budgetWrite.patch === undefined;
  return [scaled, isNew ? { object: merged(record(budgetWrite.object), patch) } : { ...budgetWrite, patch }];
}

/** Pure: true for a change that sends clients to the pod that is labelled active. */
export function leadsToActive({ object, patch }: PlannedWrite, release: string): boolean {
  if (patch === undefined || object.kind === "StatefulSet" || nameOf(object) === `${release}-config`)
    return false;
  return [`${release}-active`, `"${ACTIVE_LABEL}"`].some((word) => JSON.stringify(patch).includes(word));
}

/** By a list, which the Roles allow; a kind that this user may not list, or that is not served, has none. */
async function named<T extends KubeObject>(
  kube: KubeClient,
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

function toActive(route: KubeObject, service: string): object {
  const renamed = (key: string, value: unknown): unknown =>
    key === "name" && value === service ? `${service}-active` : value;
  return { spec: JSON.parse(JSON.stringify(at(route, "spec") ?? {}), renamed) as unknown };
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

/** For one server the chart allows no disruption, whatever the values say. */
function budget(set: V1StatefulSet): KubeObject {
  const spec = { maxUnavailable: 0, selector: set.spec?.selector };
  return { ...ofRelease(set, "policy/v1", "PodDisruptionBudget", ""), ...{ spec } };
}

function discovery(set: V1StatefulSet, namespace: string): KubeObject[] {
  const role = {
    ...ofRelease(set, `${RBAC}/v1`, "Role", "-discovery-role"),
    rules: [{ apiGroups: [""], resources: ["pods"], verbs: ["get", "watch", "list", "update", "patch"] }],
  };
  const account = set.spec?.template.spec?.serviceAccountName ?? "default";
  const binding = {
    ...ofRelease(set, `${RBAC}/v1`, "RoleBinding", "-discovery-rolebinding"),
    roleRef: { apiGroup: RBAC, kind: "Role", name: nameOf(role) },
    subjects: [{ kind: "ServiceAccount", name: account, namespace }],
  };
  return [role, binding];
}

function ofRelease(set: V1StatefulSet, apiVersion: string, kind: string, suffix: string): KubeObject {
  const chart = set.spec?.template.metadata?.labels?.["helm.sh/chart"];
  const labels = { ...set.metadata?.labels, ...(chart !== undefined && { "helm.sh/chart": chart }) };
  return { apiVersion, kind, metadata: { name: `${nameOf(set)}${suffix}`, labels } };
}
