import type { MigrationConfig } from "../../components/config/configSchema";
import type { DataPath } from "../../components/config/migrationMethod";
import {
  CLUSTER_READS,
  CONTROLLER_READS,
  DRY_RUN_RIGHTS,
  INIT_READS,
  LABEL_RIGHTS,
  NAMESPACE_READS,
} from "./gateReads";
import { deliveryOf } from "../../components/release/deliveryOf";
import {
  ALERT_RIGHTS,
  CILIUM_RIGHTS,
  sampleRights,
} from "../../components/gate/permissions/optionalPermissions";
import {
  HOME_RIGHTS,
  OWNER_RIGHTS,
  sourceRights,
  RESOURCE_SET_RIGHTS,
} from "../../components/gate/permissions/ownerPermissions";
import { CLUSTER, type KubePermission } from "../../components/cluster/permission";
import { DIAGNOSIS_RIGHTS, RESEED_RIGHTS, RIGHTS } from "../../components/gate/permissions/permissions";
import { ARGO_RIGHTS, ARGOCD_RIGHTS } from "../../components/release/argocd/argoPermissions";

const ROLE_NAME = "openbao-raft-migration";
const API = "rbac.authorization.k8s.io";

export interface RoleUse {
  /** OpenBao's namespace. */
  readonly namespace: string;
  readonly delivery: MigrationConfig["delivery"];
  /** @default every migration method */
  readonly path?: DataPath;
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
  const { rights: permissions, reads, usualRights = [] } = deliveryOf(use);
  const all = [
    ...RIGHTS,
    ...DIAGNOSIS_RIGHTS,
    ...permissions,
    ...reads,
    ...usualRights,
    ...CILIUM_RIGHTS,
    ...ALERT_RIGHTS,
    ...LABEL_RIGHTS,
    ...NAMESPACE_READS,
    ...INIT_READS,
  ];
  const namespaced = all.filter((right) => right.namespace === undefined);
  const clusterWide = [...all.filter((right) => right.namespace === CLUSTER), ...CLUSTER_READS];
  const sources = ["gitrepositories", "ocirepositories", "buckets"].flatMap(sourceRights);
  const owner = [...OWNER_RIGHTS, ...RESOURCE_SET_RIGHTS, ...sources, ...CONTROLLER_READS];
  return [
    ...roleWithBinding("Role", namespaced, use, use.namespace),
    ...(use.path?.makesNewKeys === false
      ? []
      : roleWithBinding("Role", RESEED_RIGHTS, use, use.namespace, `${ROLE_NAME}-reseed`)),
    ...roleWithBinding("Role", DRY_RUN_RIGHTS, use, use.namespace, `${ROLE_NAME}-dry-runs`),
    ...roleWithBinding("ClusterRole", clusterWide, use),
    ...(use.fluxNamespace === undefined ? [] : roleWithBinding("Role", owner, use, use.fluxNamespace)),
    ...(use.argoNamespace === undefined
      ? []
      : roleWithBinding(
          "Role",
          use.delivery === "argocd" ? ARGOCD_RIGHTS : ARGO_RIGHTS,
          use,
          use.argoNamespace,
        )),
    ...(use.releaseNamespace === undefined
      ? []
      : roleWithBinding("Role", HOME_RIGHTS, use, use.releaseNamespace, `${ROLE_NAME}-release`)),
    ...use.sampleNamespaces.flatMap((namespace) =>
      roleWithBinding("Role", sampleRights(namespace), use, namespace),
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
