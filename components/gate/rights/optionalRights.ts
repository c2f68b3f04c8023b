import type { KubeClient } from "../../cluster/kubeClient";
import type { KubeObject } from "../../cluster/kubeObject";
import type { MigrationConfig } from "../../config/configSchema";
import { applicationsOf } from "../../release/external/argoApplications";
import { deliveryOf } from "../../release/deliveryOf";
import { releaseRights } from "./releaseRights";
import { rights, type Right } from "../../cluster/right";

/** Where Cilium is. */
export const CILIUM_RIGHTS = rights("network", "get create patch", "ciliumnetworkpolicies", "cilium.io");
/** With `alerts.enabled`. */
export const ALERT_RIGHTS = rights("verify", "get create patch", "prometheusrules", "monitoring.coreos.com");

/** Of the Applications that apply the server, with delivery external: in their namespace. */
export const ARGO_RIGHTS = [
  ...rights("cutover", "get patch", "applications", "argoproj.io"),
  ...rights("cutover", "get", "applicationsets", "argoproj.io"),
];

/** In the namespace of one entry of `externalSecrets`. */
export function sampleRights(namespace: string): Right[] {
  return rights("verify", "get patch", "externalsecrets", "external-secrets.io").map((right) => ({
    ...right,
    namespace,
  }));
}

/** Rights that a step needs only where its part is there: asked for then, so that no Role must grant them for nothing. */
export async function optionalRights(kube: KubeClient, config: MigrationConfig): Promise<Right[]> {
  const cilium = `/apis/cilium.io/v2/namespaces/${config.namespace}/ciliumnetworkpolicies`;
  const served = (await kube.find<KubeObject>(cilium, { limit: "1" })) !== undefined;
  const samples = [...new Set(config.externalSecrets.map((one) => one.namespace))];
  return [
    ...(deliveryOf(config).runsHelm ? await releaseRights(kube, config) : []),
    ...(deliveryOf(config).asksPeople ? await argoRights(kube, config) : []),
    ...(config.tls === undefined ? [] : rights("network", "get", "secrets")),
    ...(served ? CILIUM_RIGHTS : []),
    ...samples.flatMap(sampleRights),
    ...(config.alerts.enabled ? ALERT_RIGHTS : []),
  ];
}

async function argoRights(kube: KubeClient, config: MigrationConfig): Promise<Right[]> {
  // One who may not list them sees that at the check of Argo CD.
  const applications = await applicationsOf(kube, config).catch(() => []);
  const places = [...new Set(applications.flatMap(({ metadata }) => metadata?.namespace ?? []))];
  return places.flatMap((namespace) => ARGO_RIGHTS.map((right) => ({ ...right, namespace })));
}
