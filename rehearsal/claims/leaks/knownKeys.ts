import { readFileSync } from "node:fs";
import type { KubeClient } from "../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { PLACEHOLDER } from "../../../components/openbao/keys/keySecret.ts";
import { keyBackupName } from "../../../components/openbao/keys/keySecretWriter.ts";
import { pkiFile, RUNNER } from "../../cluster/pki.ts";
import { LOAD_NAMESPACE, LOAD_TOKEN_SECRET } from "../../objects/clientObjects.ts";
import { KEY_SECRET, KEY_SERVER } from "../../objects/names.ts";
import { SEAL_SECRET } from "../../source/sealValues.ts";
import { TLS_CONFIG } from "../../cluster/servers.ts";
import { SOURCE_NAMESPACE } from "../../objects/namespaces.ts";
import { ROOT_TOKEN_SECRET } from "../../source/tokens.ts";

/**
 * The Secrets that are meant to contain keys and tokens. Without `fields`, every field of the Secret counts.
 * All except the first exist only in some rehearsals: with the migration method reseed (the keys of the
 * discarded store), with auto-unseal, with TLS, or with a client load.
 */
const KEY_SECRETS: readonly KeySecretRef[] = [
  { namespace: SOURCE_NAMESPACE, name: KEY_SECRET.name },
  { namespace: SOURCE_NAMESPACE, name: keyBackupName(KEY_SECRET) },
  { namespace: SOURCE_NAMESPACE, name: SEAL_SECRET.name },
  { namespace: SOURCE_NAMESPACE, name: TLS_CONFIG.caSecret, fields: ["tls.key"] },
  { namespace: LOAD_NAMESPACE, name: LOAD_TOKEN_SECRET, fields: ["token"] },
  { namespace: LOAD_NAMESPACE, name: ROOT_TOKEN_SECRET },
  { namespace: KEY_SERVER.namespace, name: KEY_SERVER.release, fields: ["key"] },
];

interface KeySecretRef {
  readonly namespace: string;
  readonly name: string;
  readonly fields?: readonly string[];
}

/**
 * Reads every key and token that these Secrets contain now. The list is empty before the source server is
 * installed.
 */
export async function readStoredKeys(kube: KubeClient): Promise<string[]> {
  const values = await Promise.all(
    KEY_SECRETS.map(async ({ namespace, name, fields }) => {
      const path = `/api/v1/namespaces/${namespace}/secrets/${name}`;
      const { data = {} } = (await kube.find<KubeObject & { data?: Record<string, string> }>(path)) ?? {};
      const names = fields ?? Object.keys(data);
      return names.map((field) => Buffer.from(data[field] ?? "", "base64").toString("utf8"));
    }),
  );
  return values.flat().filter((text) => text !== "" && text !== PLACEHOLDER);
}

/**
 * Returns the private keys of two Kubernetes users of the throw-away cluster: the administrator, who can read
 * every Secret, and the user that runs Pulumi.
 */
export function clusterKeys(kube: KubeClient): string[] {
  const own = Buffer.from(kube.config.getCurrentUser()?.keyData ?? "", "base64").toString("utf8");
  if (!own.includes("PRIVATE KEY")) throw new Error("the cluster's kubeconfig contains no private key");
  return [own, readFileSync(pkiFile(`${RUNNER}.key`), "utf8")];
}
