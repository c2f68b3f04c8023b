import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { PLACEHOLDER } from "../../components/openbao/keys/keySecret.ts";
import { installKeyServer, newKey } from "./keyServer.ts";
import { KEY_SECRET, openBaoImage } from "../objects/names.ts";
import { shareKeys, type SourceSeal } from "../options/seal.ts";
import { SEAL_SECRET } from "./sealValues.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";

export type TextSecret = KubeObject & { readonly stringData: Readonly<Record<string, string>> };

export function secret(namespace: string, name: string, stringData: Record<string, string>): TextSecret {
  return { apiVersion: "v1", kind: "Secret", metadata: { name, namespace }, stringData };
}

/**
 * Returns the Secrets that the seal needs before the source server starts: the key Secret with placeholders
 * that initialisation replaces, and for auto-unseal also the seal Secret. For a transit seal, this function
 * starts the key server.
 * @param openbao the OpenBao version of the key server
 */
export async function sealSecrets(
  kube: KubeClient,
  seal: SourceSeal,
  openbao: string | undefined,
): Promise<TextSecret[]> {
  if (seal.kind === "people" || seal.kind === "file") return [];
  const names = [...shareKeys(seal), KEY_SECRET.rootToken];
  const empty = Object.fromEntries(names.map((name) => [name, PLACEHOLDER]));
  const keys = secret(SOURCE_NAMESPACE, KEY_SECRET.name, empty);
  if (seal.kind === "shamir") return [keys];
  return [keys, await autoUnsealSecret(kube, seal.kind, openBaoImage(openbao))];
}

/**
 * Returns the Secret with the key or token for auto-unseal. For a transit seal, this function starts the key
 * server.
 * @param image the image of the key server
 */
export async function autoUnsealSecret(
  kube: KubeClient,
  kind: "static" | "transit",
  image: string,
): Promise<TextSecret> {
  const opening =
    kind === "static"
      ? { [SEAL_SECRET.key]: newKey() }
      : { [SEAL_SECRET.token]: await installKeyServer(kube, image) };
  return secret(SOURCE_NAMESPACE, SEAL_SECRET.name, opening);
}
