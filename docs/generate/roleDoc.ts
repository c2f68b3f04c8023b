// Generates docs/role.yaml and its variant for each other delivery. `npm run docs` runs it.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Document, isScalar, visit } from "yaml";
import { DELIVERIES, type Delivery } from "../../components/config/deliveryConfig.ts";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { rolesFor, type RoleUse } from "./roles.ts";

export const ROLE_DOCS = DELIVERIES.map((delivery) => ({
  delivery,
  file: join(PROJECT_ROOT, "docs", roleFileName(delivery)),
}));

/** Returns the file name for a delivery. The default delivery gets role.yaml. */
function roleFileName(delivery: Delivery): string {
  return delivery === DELIVERIES[0] ? "role.yaml" : `role-${delivery}.yaml`;
}

const HEAD = `# The Kubernetes permissions for the user or ServiceAccount that runs Pulumi. The program needs no others, and init or
# some stage uses each of them. This file is generated from components/gate, and the rehearsal runs with these permissions.
# Replace the names that are written in capitals.
# - Only carry: reseed needs the Role openbao-raft-migration-reseed. Otherwise remove that Role and its binding.
# - The Role openbao-raft-migration-dry-runs lets the preview test the objects that the Helm values for Raft add or change.
#   Without it the preview warns, and an admission rule that rejects one of these objects is only noticed when the values
#   are applied. Its permission to patch Services also lets the program keep clients away from a sealed or restarting server.
#   Without any permission to patch StatefulSets, the machine that runs the cutover must stay connected during the outage.
# - Resource types that you may not have installed are listed too. Without the permission the API server answers 403
#   instead of 404, so the program cannot tell whether the type exists.
# - Two permissions are left out on purpose. "get nodes/proxy" would let the preview check the free space on the volumes,
#   which step file-copy measures anyway. "list persistentvolumeclaims" in all namespaces is only needed to check a Velero
#   backup by its number of snapshots.
# - Anyone with these permissions can read the unseal key and the root token, and can make Flux (if you use it) apply
#   anything. Treat them like an administrator's: use short-lived credentials, and remove the Roles after the migration.
# - Each entry of externalSecrets needs "get" and "patch" on externalsecrets in its namespace. See the end of this file.
`;

const FLUX_NOTE = `# - The Role openbao-raft-migration-release is only needed if the HelmRelease is in a different namespace than OpenBao.
#   Otherwise remove that Role and its binding. It allows reading that namespace's Secrets, where Helm records the release.
# - The rule for resourcesets is only needed with the Flux Operator. If a ResourceSet that applies the HelmRelease or its
#   Kustomization is in a different namespace than flux-system, grant that rule there.
`;

const HELM_NOTE = `# - Helm needs "get" and "patch" on every object of the release. The preview lists the permissions that this file lacks,
#   for example for the agent injector's Deployment, ClusterRole and MutatingWebhookConfiguration.
`;

const ARGOCD_NOTE = `# - If the Application is not in the namespace argocd, create that namespace's Role and binding in the Application's
#   namespace, too. Anyone who may patch an Application can make Argo CD apply whatever its AppProject allows.
`;

const ARGO_NOTE = `# - If you do not use Argo CD, remove the Role in the namespace argocd and its binding.
`;

/** For each delivery, its additional notes and the namespaces in which it needs a Role. */
const VARIANTS: Readonly<Record<Delivery, { readonly note: string; readonly use?: Partial<RoleUse> }>> = {
  flux: { note: FLUX_NOTE, use: { fluxNamespace: "flux-system", releaseNamespace: "HELMRELEASE-NAMESPACE" } },
  helm: { note: HELM_NOTE },
  argocd: { note: ARGOCD_NOTE, use: { argoNamespace: "argocd" } },
  external: { note: ARGO_NOTE, use: { argoNamespace: "argocd" } },
};

export function roleDoc(delivery: Delivery): string {
  const { note, use } = VARIANTS[delivery];
  const objects = rolesFor({
    namespace: "OPENBAO-NAMESPACE",
    delivery,
    ...use,
    sampleNamespaces: ["SAMPLE-NAMESPACE"],
    subject: { kind: "User", apiGroup: "rbac.authorization.k8s.io", name: "PULUMI-USER" },
  });
  const others = DELIVERIES.filter((one) => one !== delivery).map(roleFileName);
  const which = `# - This file is for delivery: ${delivery}. For the other deliveries, use ${others.join(" or ")}.\n`;
  return [HEAD + which + note, ...objects.map(toYaml)].join("---\n");
}

function toYaml(object: object): string {
  const document = new Document(object, { aliasDuplicateObjects: false });
  visit(document, { Seq: (_key, list) => void (list.flow = list.items.every(isScalar)) });
  return document.toString({ lineWidth: 0, flowCollectionPadding: false });
}

if (import.meta.main) for (const { file, delivery } of ROLE_DOCS) writeFileSync(file, roleDoc(delivery));
