// Searches for keys that must not be anywhere in the cluster, not even in a Secret.
import type { KubeClient } from "../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { asHex, combinedKey } from "../../../components/openbao/keys/keySecret.ts";
import { SOURCE_NAMESPACE } from "../../objects/namespaces.ts";
import { encodingsOf, textsWith } from "./leakScan.ts";
import { reveal } from "../../../components/openbao/keys/concealed.ts";

/** Returns the key shares, and the unseal key that they combine to, each in base64 and in hex. */
export function spellingsOf(shares: readonly string[]): string[] {
  const names = shares.map((_, at) => `share ${at + 1}`);
  const combined = shares.length > 1 ? [reveal(combinedKey("the source server's keys", names, shares))] : [];
  return [...shares.map(asHex), ...combined].flatMap((hex) => [
    Buffer.from(hex, "hex").toString("base64"),
    hex,
  ]);
}

/** Returns the names of the Secrets in OpenBao's namespace that contain one of `keys`. */
export async function secretsWith(kube: KubeClient, keys: readonly string[]): Promise<string[]> {
  if (keys.length === 0) return [];
  const secrets = await kube.list<KubeObject>(`/api/v1/namespaces/${SOURCE_NAMESPACE}/secrets`);
  const texts = secrets.map((one) => ({ where: `secrets/${one.metadata?.name}`, text: JSON.stringify(one) }));
  return textsWith(keys.flatMap(encodingsOf), texts);
}
