import { MIGRATION_METHODS } from "../../components/config/migrationMethod.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { rolesFor, type RbacObject } from "../../docs/generate/roles.ts";
import { rehearsesWithArgoCd, type RehearsalOptions } from "../options/options.ts";
import { ARGO_NAMESPACE, FLUX_NAMESPACE } from "../objects/gitOps.ts";
import { componentKubeconfig } from "../cluster/kubeconfigs.ts";
import { RUNNER } from "../cluster/pki.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";

/**
 * Grants the Kubernetes user that runs Pulumi only the Roles of docs/role.yaml, so that a permission missing
 * from that file fails the rehearsal (F59). The rehearsal's own checks still run as the administrator. On a
 * user's own cluster, Pulumi runs as the user of the given context instead.
 * @param samples the entries of the config key `externalSecrets`
 * @returns the path of the kubeconfig for Pulumi
 */
export async function runnerKubeconfig(
  kube: KubeClient,
  {
    context,
    delivery,
    flux,
    elsewhere,
    method,
  }: Pick<RehearsalOptions, "context" | "delivery" | "flux" | "elsewhere" | "method">,
  samples: readonly { readonly namespace: string }[],
): Promise<string> {
  if (context !== undefined) return process.env["KUBECONFIG"] ?? "";
  const objects = rolesFor({
    namespace: SOURCE_NAMESPACE,
    delivery,
    method: MIGRATION_METHODS[method],
    ...(flux && { fluxNamespace: FLUX_NAMESPACE }),
    ...(rehearsesWithArgoCd({ delivery }) && { argoNamespace: ARGO_NAMESPACE }),
    ...(elsewhere && { releaseNamespace: FLUX_NAMESPACE }),
    sampleNamespaces: [...new Set(samples.map(({ namespace }) => namespace))],
    subject: { kind: "User", apiGroup: "rbac.authorization.k8s.io", name: RUNNER },
  });
  for (const object of objects) await put(kube, object);
  return componentKubeconfig(RUNNER);
}

/** Creates the object, or replaces the one that an earlier rehearsal left in the cluster. */
async function put(kube: KubeClient, object: RbacObject & KubeObject): Promise<void> {
  const { name, namespace } = object.metadata;
  const within = namespace === undefined ? "" : `/namespaces/${namespace}`;
  const path = `/apis/${object.apiVersion}${within}/${object.kind.toLowerCase()}s`;
  if ((await kube.find(`${path}/${name}`)) === undefined) await kube.create(path, object);
  else await kube.replace(`${path}/${name}`, object);
}
