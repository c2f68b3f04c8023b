import type { KubeClient } from "../../cluster/kubeClient";
import type { KubeObject } from "../../cluster/kubeObject";
import type { MigrationConfig } from "../../config/configSchema";
import { deliveryOf } from "../../release/deliveryOf";
import { kubePermissions, type KubePermission } from "../../cluster/permission";
import { RIGHTS } from "./permissions";

/** The permissions that are needed if Cilium is installed. */
export const CILIUM_RIGHTS = kubePermissions(
  "network",
  "get create patch",
  "ciliumnetworkpolicies",
  "cilium.io",
);
/** The permissions that are needed if the config sets `alerts.enabled`. */
export const ALERT_RIGHTS = kubePermissions(
  "verify",
  "get create patch",
  "prometheusrules",
  "monitoring.coreos.com",
);

/**
 * Returns the permissions that are needed in the namespace of one entry of the config key `externalSecrets`.
 */
export function sampleRights(namespace: string): KubePermission[] {
  return kubePermissions("verify", "get patch", "externalsecrets", "external-secrets.io").map((right) => ({
    ...right,
    namespace,
  }));
}

/**
 * Returns the permissions that depend on the config or on what is installed. They are required only when they
 * apply, so that no Role has to grant them needlessly.
 */
export async function optionalRights(kube: KubeClient, config: MigrationConfig): Promise<KubePermission[]> {
  const cilium = `/apis/cilium.io/v2/namespaces/${config.namespace}/ciliumnetworkpolicies`;
  const [served, extra = []] = await Promise.all([
    kube.find<KubeObject>(cilium, { limit: "1" }),
    deliveryOf(config).extraRights?.(kube, config),
  ]);
  const samples = [...new Set(config.externalSecrets.map((one) => one.namespace))];
  return [
    ...extra.filter((right) => !isAsked(right, config)),
    ...(config.tls === undefined ? [] : kubePermissions("network", "get", "secrets")),
    ...(served ? CILIUM_RIGHTS : []),
    ...samples.flatMap(sampleRights),
    ...(config.alerts.enabled ? ALERT_RIGHTS : []),
  ];
}

/** Returns true if the permission is already checked for the whole resource type. */
function isAsked({ verb, group, resource, namespace }: KubePermission, config: MigrationConfig): boolean {
  return [...RIGHTS, ...deliveryOf(config).rights].some(
    (one) =>
      one.verb === verb &&
      one.group === group &&
      one.resource === resource &&
      one.subresource === undefined &&
      (one.namespace ?? config.namespace) === namespace,
  );
}
