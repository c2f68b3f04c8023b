import { booleanAt, listAt, textAt } from "../../../cluster/fields.ts";
import { KubeError, type KubeReader } from "../../../cluster/kubeClient.ts";
import type { KubeObject } from "../../../cluster/kubeObject.ts";
import { clean } from "../../../text/text.ts";
import { permissionName, type KubePermission, kubePermissions } from "../../../cluster/permission.ts";
import { helmReleaseOf, type ReleaseName } from "../../../release/release.ts";
import { HELM_PERMISSIONS } from "../../../release/helm/helmPermissions.ts";

/** The resource types of which the chart creates additional objects when the server runs on Raft. */
const RAFT_KINDS = ["services", "poddisruptionbudgets", "roles", "rolebindings"];
/**
 * The permissions that the chart's Role grants to the server. Kubernetes lets an account create a Role only
 * if the account has all the permissions in it.
 */
const ROLE_GRANTS: readonly KubePermission[] = kubePermissions(
  "cutover",
  "get list watch update patch",
  "pods",
);

/** The Flux Kustomization that applies an object. */
export interface OwnerView {
  readonly namespace: string;
  readonly name: string;
}

/** The ServiceAccount that Flux impersonates to apply the release. */
export interface FluxAccountView {
  /** The account's namespace and name, such as `openbao/tenant`. */
  readonly name: string;
  /**
   * The permissions that the account lacks, among those that Helm needs to switch the release to Raft and
   * back.
   */
  readonly lacks: readonly string[];
}

/** Matches the helm-controller argument that sets the ServiceAccount for HelmReleases that name none. */
const DEFAULT_ACCOUNT = /^--default-service-account=(.+)$/;

/**
 * Checks the permissions of the ServiceAccount that Flux impersonates. Returns undefined if Flux uses its own
 * account.
 * @param config the server's names. The account is in the HelmRelease's namespace, which may differ from the
 * server's.
 */
export async function readFluxAccount(
  kube: KubeReader,
  release: unknown,
  config: ReleaseName,
  owner: OwnerView | undefined,
): Promise<FluxAccountView | undefined> {
  const own = textAt(release, "spec", "serviceAccountName");
  const account = own ?? (await defaultAccount(kube, owner?.namespace ?? "flux-system"));
  if (account === undefined) return undefined;
  const home = helmReleaseOf(config).namespace;
  const may = async (permission: KubePermission): Promise<boolean> =>
    isAllowed(kube, config.namespace, { namespace: home, name: account }, permission);
  const denied = async (permissions: readonly KubePermission[]): Promise<string[]> => {
    const allowed = await Promise.all(permissions.map(may));
    return permissions.filter((_, at) => allowed[at] === false).map(permissionName);
  };
  // An account with the verbs escalate and bind may create a Role that grants more than the account has
  // itself.
  const [objects, passes] = await Promise.all([denied(RAFT_OBJECT_PERMISSIONS), denied(ROLE_PASSES)]);
  const grants = passes.length === 0 ? [] : await denied(ROLE_GRANTS);
  return { name: clean(`${home}/${account}`), lacks: [...objects, ...grants] };
}

/**
 * Returns helm-controller's default ServiceAccount. Returns undefined if none is set, or if the user may not
 * read the controller's Deployment.
 */
async function defaultAccount(kube: KubeReader, namespace: string): Promise<string | undefined> {
  const path = `/apis/apps/v1/namespaces/${encodeURIComponent(namespace)}/deployments/helm-controller`;
  const controller = await kube.find<KubeObject>(path).catch((error: unknown) => {
    if (error instanceof KubeError && error.status === 403) return undefined;
    throw error;
  });
  const words = listAt(controller, "spec", "template", "spec", "containers").flatMap((one) =>
    listAt(one, "args"),
  );
  return words.map((word) => DEFAULT_ACCOUNT.exec(String(word))?.[1]).find((name) => name !== undefined);
}

/** Checks one permission of a ServiceAccount with a LocalSubjectAccessReview, which stores nothing. */
async function isAllowed(
  kube: KubeReader,
  namespace: string,
  account: OwnerView,
  { verb, group, resource }: KubePermission,
): Promise<boolean> {
  const path = `/apis/authorization.k8s.io/v1/namespaces/${namespace}/localsubjectaccessreviews` as const;
  const answer = await kube.create<KubeObject>(path, {
    apiVersion: "authorization.k8s.io/v1",
    kind: "LocalSubjectAccessReview",
    metadata: { namespace },
    spec: {
      user: `system:serviceaccount:${account.namespace}:${account.name}`,
      groups: [
        "system:serviceaccounts",
        `system:serviceaccounts:${account.namespace}`,
        "system:authenticated",
      ],
      resourceAttributes: { namespace, verb, group, resource },
    },
  } as KubeObject);
  return booleanAt(answer, "status", "allowed") === true;
}

/**
 * The permissions that Helm needs for the chart's additional Raft objects. Helm creates them in the cutover,
 * updates them later, and deletes them in a rollback.
 */
const RAFT_OBJECT_PERMISSIONS: readonly KubePermission[] = HELM_PERMISSIONS.filter(({ resource }) =>
  RAFT_KINDS.includes(resource),
);

/**
 * The two verbs that together let an account create and bind a Role with permissions that the account lacks
 * itself.
 */
const ROLE_PASSES: readonly KubePermission[] = kubePermissions(
  "cutover",
  "escalate bind",
  "roles",
  "rbac.authorization.k8s.io",
);
