// The Kubernetes objects that the official chart renders: their names, and which of them depend on the mode. `release`
// is the name of the StatefulSet, from which the chart derives the other names.
import type { KubeObject } from "../cluster/kubeObject.ts";
import { VALUES } from "./values.ts";

export const configMapName = (release: string): string => `${release}-config`;
export const snapshotConfigMapName = (release: string): string => `${release}-snapshot`;
export const headlessService = (release: string): string => `${release}-internal`;
export const activeService = (release: string): string => `${release}-active`;
export const standbyService = (release: string): string => `${release}-standby`;
export const uiService = (release: string): string => `${release}-ui`;
export const discoveryRole = (release: string): string => `${release}-discovery-role`;
export const discoveryBinding = (release: string): string => `${release}-discovery-rolebinding`;

/** The key of the ConfigMap that contains the server config. */
export const CONFIG_KEY = "extraconfig-from-values.hcl";
/** The pod label by which the chart's Services select the leader. */
export const ACTIVE_LABEL = "openbao-active";
/** The variable with which the chart gives each server on Raft its pod's name as node id. */
export const NODE_ID = "BAO_RAFT_NODE_ID";

export const RBAC = "rbac.authorization.k8s.io";
const GATEWAY = "gateway.networking.k8s.io";

type Route = readonly [kind: string, toActive: string, apiVersions: readonly string[]];

/**
 * The chart's objects for external access. Each entry has the kind, the Helm value that points it at the active
 * server, and its possible API versions.
 */
export const ROUTES: readonly Route[] = [
  ["Ingress", VALUES.ingressToActive, ["networking.k8s.io/v1"]],
  ["Route", VALUES.routeToActive, ["route.openshift.io/v1"]],
  ["HTTPRoute", VALUES.httpRouteToActive, [`${GATEWAY}/v1`]],
  [
    "TLSRoute",
    VALUES.tlsRouteToActive,
    ["v1", "v1alpha3", "v1alpha2"].map((version) => `${GATEWAY}/${version}`),
  ],
];

function named(apiVersion: string, kind: string, name: string): KubeObject {
  return { apiVersion, kind, metadata: { name } };
}

/** Returns the kinds and names of the objects that exist only on Raft. */
export function addedObjects(release: string): KubeObject[] {
  return [
    named("policy/v1", "PodDisruptionBudget", release),
    named(`${RBAC}/v1`, "Role", discoveryRole(release)),
    named(`${RBAC}/v1`, "RoleBinding", discoveryBinding(release)),
    named("v1", "Service", activeService(release)),
    named("v1", "Service", standbyService(release)),
  ];
}

/** Returns the kinds and names of the objects that exist in both modes, and that the migration's values change. */
export function changedObjects(release: string): KubeObject[] {
  return [
    named("v1", "ConfigMap", configMapName(release)),
    named("apps/v1", "StatefulSet", release),
    named("v1", "Service", release),
    named("v1", "Service", uiService(release)),
    ...ROUTES.map(([kind, , [apiVersion]]) => named(apiVersion!, kind, release)),
    named(`${GATEWAY}/v1`, "BackendTLSPolicy", release),
    named("monitoring.coreos.com/v1", "ServiceMonitor", release),
    named("v1", "ConfigMap", snapshotConfigMapName(release)),
  ];
}

/** Returns the kinds and names of the objects that run and expose the server, in either mode. */
export function servingObjects(release: string): KubeObject[] {
  const services = [uiService, headlessService, activeService, standbyService].map((name) => name(release));
  return [
    named("apps/v1", "StatefulSet", release),
    named("v1", "ConfigMap", configMapName(release)),
    ...[release, ...services].map((name) => named("v1", "Service", name)),
    named("policy/v1", "PodDisruptionBudget", release),
    named("networking.k8s.io/v1", "NetworkPolicy", release),
    named("networking.k8s.io/v1", "Ingress", release),
    named(`${GATEWAY}/v1`, "HTTPRoute", release),
    named("route.openshift.io/v1", "Route", release),
  ];
}

/** Returns the names of the Services that have a cluster IP. */
export function chartServices(release: string): string[] {
  return [release, activeService(release), standbyService(release), uiService(release)];
}
