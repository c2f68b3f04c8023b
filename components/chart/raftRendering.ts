// What the official chart renders differently on Raft, derived from the objects of a standalone server.
import type { V1Service, V1StatefulSet } from "@kubernetes/client-node";
import { at, isMap, nameOf } from "../cluster/fields.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import { serverContainer } from "../cluster/serverContainer.ts";
import {
  ACTIVE_LABEL,
  activeService,
  discoveryBinding,
  discoveryRole,
  NODE_ID,
  RBAC,
  snapshotConfigMapName,
  standbyService,
  uiService,
} from "./objects.ts";
import { valueIn, VALUES } from "./values.ts";

/** Evaluates a switch that is on by default. The chart compares it as text. */
export function isEnabled(values: unknown, name: string): boolean {
  return String(valueIn(values, name)) !== "false";
}

/**
 * Returns the objects that exist only on Raft, as the chart renders them for one server.
 * @param service the chart's main Service, if there is one
 */
export function renderAddedObjects(
  set: V1StatefulSet,
  service: V1Service | undefined,
  values: unknown,
  namespace: string,
): KubeObject[] {
  const roles = (["active", "standby"] as const).filter((role) =>
    isEnabled(values, VALUES[`${role}ServiceEnabled`]),
  );
  return [
    ...(isEnabled(values, VALUES.budgetEnabled) ? [budget(set)] : []),
    ...(isEnabled(values, VALUES.serviceDiscoveryEnabled) ? discovery(set, namespace) : []),
    ...(service === undefined ? [] : roles.map((role) => roleService(service, role))),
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
      return nameOf(object) === release ? nodeIdPatch(object as V1StatefulSet, true) : {};
    case "Service":
      return nameOf(object) === uiService(release) ? { spec: { selector: active } } : {};
    case "ServiceMonitor":
      return { spec: { selector: { matchLabels: { ...active, "openbao-internal": null } } } };
    case "ConfigMap":
      return nameOf(object) === snapshotConfigMapName(release)
        ? { data: toActive(at(object, "data"), release) }
        : {};
    default:
      return /^Ingress$|Route$|^BackendTLSPolicy$/.test(object.kind ?? "")
        ? { spec: toActive(at(object, "spec") ?? {}, release) }
        : {};
  }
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
  if (key === "name" && value === service) return activeService(service);
  return key === "BAO_ADDR" ? value.replace(`://${service}.`, `://${activeService(service)}.`) : value;
}

function roleService({ metadata, spec }: V1Service, role: "active" | "standby"): V1Service & KubeObject {
  const { type, externalTrafficPolicy, ipFamilyPolicy, publishNotReadyAddresses, ports, selector } =
    spec ?? {};
  return {
    apiVersion: "v1",
    kind: "Service",
    metadata: {
      name: (role === "active" ? activeService : standbyService)(metadata?.name ?? ""),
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
function budget(set: V1StatefulSet): KubeObject & { spec: object } {
  const spec = { maxUnavailable: 0, selector: set.spec?.selector };
  return { ...releaseObject(set, "policy/v1", "PodDisruptionBudget", nameOf(set)), spec };
}

function discovery(set: V1StatefulSet, namespace: string): KubeObject[] {
  const role = {
    ...releaseObject(set, `${RBAC}/v1`, "Role", discoveryRole(nameOf(set))),
    rules: [{ apiGroups: [""], resources: ["pods"], verbs: ["get", "watch", "list", "update", "patch"] }],
  };
  const account = set.spec?.template.spec?.serviceAccountName ?? "default";
  const binding = {
    ...releaseObject(set, `${RBAC}/v1`, "RoleBinding", discoveryBinding(nameOf(set))),
    roleRef: { apiGroup: RBAC, kind: "Role", name: nameOf(role) },
    subjects: [{ kind: "ServiceAccount", name: account, namespace }],
  };
  return [role, binding];
}

function releaseObject(set: V1StatefulSet, apiVersion: string, kind: string, name: string): KubeObject {
  const chart = set.spec?.template.metadata?.labels?.["helm.sh/chart"];
  const labels = { ...set.metadata?.labels, ...(chart !== undefined && { "helm.sh/chart": chart }) };
  return { apiVersion, kind, metadata: { name, labels } };
}
