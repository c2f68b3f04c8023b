import { deliveryOf } from "../../../release/deliveryOf.ts";
import { helmReleaseOf } from "../../../release/release.ts";
import type { KubeReader } from "../../../cluster/kubeClient.ts";
import type { KubeObject } from "../../../cluster/kubeObject.ts";
import type { MigrationConfig, Stage } from "../../../config/configSchema.ts";
import { migrationMethod } from "../../../config/migrationMethod.ts";
import { booleanAt } from "../../../cluster/fields.ts";
import { optionalPermissions } from "../../permissions/optionalPermissions.ts";
import { ownerPermissions } from "../../deliveries/flux/ownerPermissions.ts";
import { CLUSTER, permissionName, type KubePermission } from "../../../cluster/permission.ts";
import { RESEED_PERMISSIONS, PERMISSIONS } from "../../permissions/permissions.ts";

export interface AccessView {
  /** Every permission that was checked, in a form such as "create pods/portforward". */
  readonly asked: readonly string[];
  readonly denied: readonly { readonly stage: Stage; readonly permission: string }[];
}

/**
 * Checks each permission that the migration needs with a SelfSubjectAccessReview, which stores nothing in the
 * cluster.
 * @param storage the namespace in which Helm stores its release record. By default this is OpenBao's
 * namespace.
 */
export async function readAccess(
  kube: KubeReader,
  config: MigrationConfig,
  helmRelease: KubeObject | undefined,
  storage = config.namespace,
): Promise<AccessView> {
  const home = helmReleaseOf(config).namespace;
  const [optional, ofOwners] = await Promise.all([
    optionalPermissions(kube, config),
    ownerPermissions(kube, helmRelease),
  ]);
  const asked: KubePermission[] = [
    ...PERMISSIONS,
    ...deliveryOf(config).permissions.map((permission) => ({ namespace: home, ...permission })),
    ...(migrationMethod(config).makesNewKeys ? RESEED_PERMISSIONS : []),
    ...optional,
  ];
  // The first preview already compares the live objects with Helm's release record.
  if (storage !== config.namespace)
    asked.push({ stage: "network", verb: "list", group: "", resource: "secrets", namespace: storage });
  asked.push(...ofOwners);
  const answers = await Promise.all(
    asked.map(async (permission) => ({
      permission,
      allowed: await isAllowed(kube, permission, config.namespace),
    })),
  );
  return {
    asked: asked.map(permissionName),
    denied: answers
      .filter((answer) => !answer.allowed)
      .map(({ permission }) => ({
        stage: permission.stage,
        permission: `${permissionName(permission)} in ${permission.namespace === CLUSTER ? "the cluster" : (permission.namespace ?? config.namespace)}`,
      })),
  };
}

/**
 * Returns true if the current user has the permission.
 * @param namespace the namespace to check if the permission names none
 */
export async function isAllowed(
  kube: KubeReader,
  permission: KubePermission,
  namespace: string,
): Promise<boolean> {
  const { stage: _stage, ...attributes } = permission;
  const answer = await kube.create<KubeObject>("/apis/authorization.k8s.io/v1/selfsubjectaccessreviews", {
    apiVersion: "authorization.k8s.io/v1",
    kind: "SelfSubjectAccessReview",
    spec: { resourceAttributes: { ...attributes, namespace: permission.namespace ?? namespace } },
  } as KubeObject);
  return booleanAt(answer, "status", "allowed") === true;
}
