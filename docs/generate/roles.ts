import type { MigrationConfig } from "../../components/config/configSchema.ts";
import type { MigrationMethod } from "../../components/config/migrationMethod.ts";
import {
  CLUSTER_READS,
  CONTROLLER_READS,
  DRY_RUN_PERMISSIONS,
  INIT_READS,
  LABEL_PERMISSIONS,
  NAMESPACE_READS,
} from "./gateReads.ts";
import { deliveryOf } from "../../components/release/deliveryOf.ts";
import {
  ALERT_PERMISSIONS,
  CILIUM_PERMISSIONS,
  samplePermissions,
} from "../../components/gate/permissions/optionalPermissions.ts";
import {
  HOME_PERMISSIONS,
  OWNER_PERMISSIONS,
  sourcePermissions,
  RESOURCE_SET_PERMISSIONS,
} from "../../components/gate/deliveries/flux/ownerPermissions.ts";
import { CLUSTER, type KubePermission } from "../../components/cluster/permission.ts";
import {
  DIAGNOSIS_PERMISSIONS,
  RESEED_PERMISSIONS,
  PERMISSIONS,
} from "../../components/gate/permissions/permissions.ts";
import { ARGO_PERMISSIONS, ARGOCD_PERMISSIONS } from "../../components/release/argocd/argoPermissions.ts";

const ROLE_NAME = "openbao-raft-migration";
const API = "rbac.authorization.k8s.io";

export interface RoleUse {
  /** OpenBao's namespace. */
  readonly namespace: string;
  readonly delivery: MigrationConfig["delivery"];
  /** @default every migration method */
  readonly method?: MigrationMethod;
  /**
   * The namespace of the Kustomization that applies the HelmRelease, and of its source. @default there is no
   * Kustomization
   */
  readonly fluxNamespace?: string;
  /** The namespace of the Argo CD Application that applies the server. @default there is no Application */
  readonly argoNamespace?: string;
  /** The namespace of the HelmRelease. @default OpenBao's namespace */
  readonly releaseNamespace?: string;
  /** The namespaces of the ExternalSecrets in the config key `externalSecrets`. */
  readonly sampleNamespaces: readonly string[];
  /** The user or ServiceAccount that runs the program, as a subject of a RoleBinding. */
  readonly subject: Readonly<Record<string, string>>;
}

export interface RbacObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace?: string };
  readonly [field: string]: unknown;
}

/**
 * Returns the minimal Roles that allow every stage to run, with their bindings (F59). The additional
 * permissions for `carry: reseed` are in a separate Role.
 */
export function rolesFor(use: RoleUse): RbacObject[] {
  const { permissions, reads, usualPermissions = [] } = deliveryOf(use);
  const all = [
    ...PERMISSIONS,
    ...DIAGNOSIS_PERMISSIONS,
    ...permissions,
    ...reads,
    ...usualPermissions,
    ...CILIUM_PERMISSIONS,
    ...ALERT_PERMISSIONS,
    ...LABEL_PERMISSIONS,
    ...NAMESPACE_READS,
    ...INIT_READS,
  ];
  const namespaced = all.filter((permission) => permission.namespace === undefined);
  const clusterWide = [...all.filter((permission) => permission.namespace === CLUSTER), ...CLUSTER_READS];
  const sources = ["gitrepositories", "ocirepositories", "buckets"].flatMap(sourcePermissions);
  const owner = [...OWNER_PERMISSIONS, ...RESOURCE_SET_PERMISSIONS, ...sources, ...CONTROLLER_READS];
  return [
    ...roleWithBinding("Role", namespaced, use, use.namespace),
    ...(use.method?.makesNewKeys === false
      ? []
      : roleWithBinding("Role", RESEED_PERMISSIONS, use, use.namespace, `${ROLE_NAME}-reseed`)),
    ...roleWithBinding("Role", DRY_RUN_PERMISSIONS, use, use.namespace, `${ROLE_NAME}-dry-runs`),
    ...roleWithBinding("ClusterRole", clusterWide, use),
    ...(use.fluxNamespace === undefined ? [] : roleWithBinding("Role", owner, use, use.fluxNamespace)),
    ...(use.argoNamespace === undefined
      ? []
      : roleWithBinding(
          "Role",
          use.delivery === "argocd" ? ARGOCD_PERMISSIONS : ARGO_PERMISSIONS,
          use,
          use.argoNamespace,
        )),
    ...(use.releaseNamespace === undefined
      ? []
      : roleWithBinding("Role", HOME_PERMISSIONS, use, use.releaseNamespace, `${ROLE_NAME}-release`)),
    ...use.sampleNamespaces.flatMap((namespace) =>
      roleWithBinding("Role", samplePermissions(namespace), use, namespace),
    ),
  ];
}

function roleWithBinding(
  kind: "Role" | "ClusterRole",
  permissions: readonly KubePermission[],
  { subject }: RoleUse,
  namespace?: string,
  name = ROLE_NAME,
): RbacObject[] {
  const metadata = { name, ...(namespace !== undefined && { namespace }) };
  return [
    { apiVersion: `${API}/v1`, kind, metadata, rules: rulesOf(permissions) },
    {
      apiVersion: `${API}/v1`,
      kind: `${kind}Binding`,
      metadata,
      roleRef: { apiGroup: API, kind, name },
      subjects: [subject],
    },
  ];
}

interface Rule {
  readonly apiGroups: readonly string[];
  readonly resources: readonly string[];
  readonly verbs: readonly string[];
}

/** Converts permissions to RBAC rules. Resources of one API group that need the same verbs share a rule. */
export function rulesOf(permissions: readonly KubePermission[]): Rule[] {
  const verbs = new Map<string, Set<string>>();
  for (const { group, resource, subresource, verb } of permissions) {
    const key = `${group} ${resource}${subresource === undefined ? "" : `/${subresource}`}`;
    verbs.set(key, (verbs.get(key) ?? new Set()).add(verb));
  }
  const rules = new Map<string, string[]>();
  for (const [key, set] of verbs) {
    const [group = "", resource = ""] = key.split(" ");
    const rule = `${group} ${[...set].join(",")}`;
    rules.set(rule, [...(rules.get(rule) ?? []), resource]);
  }
  return [...rules].map(([rule, resources]) => {
    const [group = "", list = ""] = rule.split(" ");
    return { apiGroups: [group], resources: resources.sort(), verbs: list.split(",") };
  });
}
