// Writes docs/role.yaml and its like for each delivery from the records: `node --import tsx docs/generate/roleDoc.ts`.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Document, isScalar, visit } from "yaml";
import { DELIVERIES, type Delivery } from "../../components/config/deliveryConfig";
import { PROJECT_ROOT } from "../../components/config/projectRoot";
import { deliveryOf } from "../../components/release/deliveryOf";
import { rolesFor } from "./roles";

export const ROLE_DOCS = DELIVERIES.map((delivery) => ({
  delivery,
  file: join(PROJECT_ROOT, "docs", fileOf(delivery)),
}));

/** The default has the plain name. */
function fileOf(delivery: Delivery): string {
  return delivery === DELIVERIES[0] ? "role.yaml" : `role-${delivery}.yaml`;
}

const HEAD = `# What the user or the ServiceAccount that runs Pulumi needs: no more is used, and each of it is, by some stage. Made from
# the records in components/gate; the rehearsal runs under it. Change the names that are in capitals.
# - Only carry: reseed needs the Role openbao-raft-migration-reseed and its binding: leave both out otherwise.
# - The Role openbao-raft-migration-dry-runs lets the gate try what the values for Raft add and change. Without it and its
#   binding the gate warns, and a rule that refuses one of these objects shows only when they are applied. Its patch on
#   services also keeps clients from a server that is sealed or restarts.
# - Kinds that are not installed are named as well: without the right the API server answers 403, not 404, and the gate
#   cannot tell the two apart.
# - Not in it: get nodes/proxy (the gate looks at the room on the volumes where it may; step file-copy measures it
#   anyway), and list persistentvolumeclaims in all namespaces (only a Velero backup that counts snapshots needs it).
# - Whoever has it reads the unseal key and the root token and, under Flux, can make it apply anything: treat it as an
#   administrator's, with credentials that end soon, and remove it after the move.
# - For each entry of externalSecrets: get and patch externalsecrets in its namespace, as at the end of this file.
`;

const FLUX_MORE = `# - Only where the HelmRelease is in another namespace than OpenBao: the Role openbao-raft-migration-release and its
#   binding. Leave both out otherwise: they read the Secrets of that namespace, since Helm's record is one of them.
`;

const HELM_MORE = `# - Helm needs get and patch on every object of the release. The gate names those that are missing here, such as the agent
#   injector's Deployment, ClusterRole and MutatingWebhookConfiguration.
`;

const ARGO_MORE = `# - Without Argo CD, leave out the Role in the namespace argocd, and its binding.
`;

export function roleDoc(delivery: Delivery): string {
  const { hasHelmRelease, runsHelm, asksPeople } = deliveryOf({ delivery });
  const objects = rolesFor({
    namespace: "OPENBAO-NAMESPACE",
    delivery,
    ...(hasHelmRelease && { fluxNamespace: "flux-system", releaseNamespace: "HELMRELEASE-NAMESPACE" }),
    ...(asksPeople && { argoNamespace: "argocd" }),
    sampleNamespaces: ["SAMPLE-NAMESPACE"],
    subject: { kind: "User", apiGroup: "rbac.authorization.k8s.io", name: "PULUMI-USER" },
  });
  const others = DELIVERIES.filter((one) => one !== delivery).map(fileOf);
  const which = `# - For delivery: ${delivery}; ${others.join(" and ")} are for the others.\n`;
  const more = `${hasHelmRelease ? FLUX_MORE : ""}${runsHelm ? HELM_MORE : ""}${asksPeople ? ARGO_MORE : ""}`;
  return [HEAD + which + more, ...objects.map(yamlOf)].join("---\n");
}

function yamlOf(object: object): string {
  const document = new Document(object, { aliasDuplicateObjects: false });
  visit(document, { Seq: (_key, list) => void (list.flow = list.items.every(isScalar)) });
  return document.toString({ lineWidth: 0, flowCollectionPadding: false });
}

if (require.main === module)
  for (const { file, delivery } of ROLE_DOCS) writeFileSync(file, roleDoc(delivery));
