import type { Stage } from "../config/configSchema.ts";

/**
 * A Kubernetes RBAC permission that a stage needs. It applies to OpenBao's namespace unless `namespace` is
 * set.
 */
export interface KubePermission {
  readonly stage: Stage;
  readonly verb: string;
  readonly group: string;
  readonly resource: string;
  readonly subresource?: string;
  readonly namespace?: string;
  /** The name of the one object that the permission applies to. @default every object of the resource */
  readonly name?: string;
}

/**
 * The `namespace` of a cluster-wide permission. An access review with an empty namespace applies to the whole
 * cluster.
 */
export const CLUSTER = "";

/**
 * Returns one permission for each of the space-separated `verbs`. `resource` may include a subresource, as in
 * pods/log.
 */
export function kubePermissions(stage: Stage, verbs: string, resource: string, group = ""): KubePermission[] {
  const [name, subresource] = resource.split("/") as [string, string | undefined];
  return verbs.split(" ").map((verb) => ({
    stage,
    verb,
    group,
    resource: name,
    ...(subresource !== undefined && { subresource }),
  }));
}

export function permissionName(permission: KubePermission): string {
  const resource =
    permission.subresource === undefined
      ? permission.resource
      : `${permission.resource}/${permission.subresource}`;
  const name = permission.name === undefined ? "" : ` "${permission.name}"`;
  return `${permission.verb} ${resource}${permission.group === "" ? "" : `.${permission.group}`}${name}`;
}
