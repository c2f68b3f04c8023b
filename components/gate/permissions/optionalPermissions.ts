import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { kubePermissions, type KubePermission } from "../../cluster/permission.ts";
import { PERMISSIONS } from "./permissions.ts";

/** The permissions that are needed if Cilium is installed. */
export const CILIUM_PERMISSIONS = kubePermissions(
  "network",
  "get create patch",
  "ciliumnetworkpolicies",
  "cilium.io",
);
/** The permissions that are needed if the config sets `alerts.enabled`. */
export const ALERT_PERMISSIONS = kubePermissions(
  "verify",
  "get create patch",
  "prometheusrules",
  "monitoring.coreos.com",
);

/**
 * Returns the permissions that are needed in the namespace of one entry of the config key `externalSecrets`.
 */
export function samplePermissions(namespace: string): KubePermission[] {
  return kubePermissions("verify", "get patch", "externalsecrets", "external-secrets.io").map(
    (permission) => ({
      ...permission,
      namespace,
    }),
  );
}

/**
 * Returns the permissions that depend on the config or on what is installed. They are required only when they
 * apply, so that no Role has to grant them needlessly.
 */
export async function optionalPermissions(
  kube: KubeReader,
  config: MigrationConfig,
): Promise<KubePermission[]> {
  const cilium = `/apis/cilium.io/v2/namespaces/${config.namespace}/ciliumnetworkpolicies`;
  const [served, extra = []] = await Promise.all([
    kube.find<KubeObject>(cilium, { limit: "1" }),
    deliveryOf(config).extraPermissions?.(kube, config),
  ]);
  const samples = [...new Set(config.externalSecrets.map((one) => one.namespace))];
  return [
    ...extra.filter((permission) => !isAsked(permission, config)),
    ...(config.tls === undefined ? [] : kubePermissions("network", "get", "secrets")),
    ...(served ? CILIUM_PERMISSIONS : []),
    ...samples.flatMap(samplePermissions),
    ...(config.alerts.enabled ? ALERT_PERMISSIONS : []),
  ];
}

/** Returns true if the permission is already checked for the whole resource type. */
function isAsked({ verb, group, resource, namespace }: KubePermission, config: MigrationConfig): boolean {
  return [...PERMISSIONS, ...deliveryOf(config).permissions].some(
    (one) =>
      one.verb === verb &&
      one.group === group &&
      one.resource === resource &&
      one.subresource === undefined &&
      (one.namespace ?? config.namespace) === namespace,
  );
}
