import { booleanAt, listAt, textAt } from "../../cluster/fields";
import { KubeError, type KubeClient } from "../../cluster/kubeClient";
import type { KubeObject } from "../../cluster/kubeObject";
import { clean } from "../../cluster/text";
import { rightName, type Right, rights } from "../../cluster/right";
import { helmReleaseOf, type ReleaseName } from "../../release/helmRelease";
import type { OwnerView } from "./readRelease";
import { HELM_RIGHTS } from "../../release/helm/helmRights";

/** Kinds that the chart has more of, or at all, only for a server on Raft. */
const RAFT_KINDS = ["services", "poddisruptionbudgets", "roles", "rolebindings"];
/** What the chart's Role for the server grants. Kubernetes lets nobody make a Role that grants more than they have. */
const ROLE_GRANTS: readonly Right[] = rights("cutover", "get list watch update patch", "pods");

/** The ServiceAccount by which Flux applies the release. */
export interface FluxAccountView {
  /** `openbao/tenant`. */
  readonly name: string;
  /** What it may not do, of what Helm does when the release changes to Raft and back. */
  readonly lacks: readonly string[];
}

/** An argument of helm-controller: the account of each HelmRelease that names none. */
const DEFAULT_ACCOUNT = /^--default-service-account=(.+)$/;

/**
 * Asks the API server what that account may do; undefined where Flux applies the release by its own.
 * @param config of the server; the account is in the HelmRelease's namespace
 */
export async function readFluxAccount(
  kube: KubeClient,
  release: unknown,
  config: ReleaseName,
  owner: OwnerView | undefined,
): Promise<FluxAccountView | undefined> {
  const own = textAt(release, "spec", "serviceAccountName");
  const account = own ?? (await defaultAccount(kube, owner?.namespace ?? "flux-system"));
  if (account === undefined) return undefined;
  const home = helmReleaseOf(config).namespace;
  const may = async (right: Right): Promise<boolean> =>
    isAllowed(kube, config.namespace, { namespace: home, name: account }, right);
  const denied = async (rights: readonly Right[]): Promise<string[]> => {
    const allowed = await Promise.all(rights.map(may));
    return rights.filter((_, at) => allowed[at] === false).map(rightName);
  };
  // Whoever may escalate and bind makes a Role that grants more than they have.
  const [objects, passes] = await Promise.all([denied(RAFT_OBJECT_RIGHTS), denied(ROLE_PASSES)]);
  const grants = passes.length === 0 ? [] : await denied(ROLE_GRANTS);
  return { name: clean(`${home}/${account}`), lacks: [...objects, ...grants] };
}

/** Undefined where helm-controller has no such argument, or this user may not look. */
async function defaultAccount(kube: KubeClient, namespace: string): Promise<string | undefined> {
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

/** A question about another account: nothing is stored. */
async function isAllowed(
  kube: KubeClient,
  namespace: string,
  account: OwnerView,
  { verb, group, resource }: Right,
): Promise<boolean> {
  const path = `/apis/authorization.k8s.io/v1/namespaces/${namespace}/localsubjectaccessreviews`;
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

/** What Helm does with those: it makes them in the cutover, changes them later, and removes them in a rollback. */
const RAFT_OBJECT_RIGHTS: readonly Right[] = HELM_RIGHTS.filter(({ resource }) =>
  RAFT_KINDS.includes(resource),
);

/** With both, an account may do that all the same. */
const ROLE_PASSES: readonly Right[] = rights(
  "cutover",
  "escalate bind",
  "roles",
  "rbac.authorization.k8s.io",
);
