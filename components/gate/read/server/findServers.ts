// Searches for OpenBao servers and their key Secrets without a config. `init` uses this, and so do the
// remedies for a wrong name in the config.
import { at, labelsAt, listAt, nameOf, textAt } from "../../../cluster/fields.ts";
import { KubeError, type KubeReader } from "../../../cluster/kubeClient.ts";
import type { KubeObject } from "../../../cluster/kubeObject.ts";
import { secretsPath, statefulSetsPath } from "../../../cluster/paths.ts";
import { record } from "../../../openbao/openBaoStatus.ts";

export interface FoundServer {
  readonly namespace: string;
  /** The StatefulSet's name, which the config key `release` takes. */
  readonly release: string;
}

/**
 * Lists the StatefulSets of the OpenBao chart in one namespace, or in all namespaces if none is given.
 * @param isServer tests the spec of their pods, to find those of another chart
 * @throws KubeError if the request fails
 */
export async function findServers(
  kube: KubeReader,
  namespace?: string,
  isServer: (pod: unknown) => boolean = hasOpenBaoContainer,
): Promise<FoundServer[]> {
  const path = namespace === undefined ? "/apis/apps/v1/statefulsets" : statefulSetsPath(namespace);
  return (await kube.list<KubeObject>(path))
    .filter((set) => {
      const pod = at(set, "spec", "template");
      return isServer(at(pod, "spec")) && labelsAt(pod, "metadata", "labels")["component"] === "server";
    })
    .map((set) => ({
      namespace: namespace ?? textAt(set, "metadata", "namespace") ?? "",
      release: nameOf(set),
    }));
}

function hasOpenBaoContainer(pod: unknown): boolean {
  return listAt(pod, "containers").some((one) => textAt(one, "name") === "openbao");
}

/**
 * Lists the OpenBao servers in this namespace or, if it has none, in all namespaces. A user who may not list
 * StatefulSets gets an empty result.
 */
export async function findServersNearby(kube: KubeReader, namespace: string): Promise<FoundServer[]> {
  const here = await findServers(kube, namespace).catch(forbidden);
  return here.length > 0 ? here : findServers(kube).catch(forbidden);
}

/** The name of a Secret and the names of its keys. The Secret's values are never returned. */
export interface SecretNames {
  readonly name: string;
  readonly keys: readonly string[];
}

/**
 * Lists the Secrets of a namespace, except Helm's and this program's own. Returns an empty list if the user
 * may not list Secrets.
 */
export async function listSecretNames(kube: KubeReader, namespace: string): Promise<SecretNames[]> {
  const fieldSelector = "type!=helm.sh/release.v1";
  const secrets = await kube.list<KubeObject>(secretsPath(namespace), { fieldSelector }).catch(forbidden);
  return secrets
    .filter(
      (one) =>
        labelsAt(one, "metadata", "labels")["app.kubernetes.io/managed-by"] !== "openbao-raft-migration",
    )
    .map((one) => ({ name: nameOf(one), keys: Object.keys(record(at(one, "data"))).sort() }));
}

export interface LikelyKeySecret {
  readonly name: string;
  /** The Secret's keys that seem to contain the unseal key or a key share. */
  readonly unsealKeys: readonly string[];
  readonly rootToken?: string;
}

/**
 * Returns the Secrets that have keys named like unseal keys or a root token. Secrets with both come first.
 */
export function likelyKeySecrets(secrets: readonly SecretNames[]): LikelyKeySecret[] {
  const found = secrets.flatMap(({ name, keys }): LikelyKeySecret[] => {
    const isNamed = /unseal|init|keys|root/i.test(name);
    // A single key may contain the whole output of `bao operator init`.
    const whole = keys.find((key) =>
      /^(?:\w+[-_.])?(?:init|keys)(?:[-_.]\w+)*\.(?:json|txt|ya?ml)$/i.test(key),
    );
    if (whole !== undefined && isNamed) return [{ name, unsealKeys: [whole], rootToken: whole }];
    const unsealKeys = keys.filter(
      (key) =>
        !/recovery|token/i.test(key) &&
        (/unseal/i.test(key) || (isNamed && /^(?:key|share)[-_]?\d*$/i.test(key))),
    );
    const rootToken = keys.find(
      (key) => /root.?token|(?:vault|bao).root$/i.test(key) || (isNamed && /^token$/i.test(key)),
    );
    return unsealKeys.length === 0 && rootToken === undefined
      ? []
      : [{ name, unsealKeys, ...(rootToken && { rootToken }) }];
  });
  const rank = ({ unsealKeys, rootToken }: LikelyKeySecret) =>
    (unsealKeys.length > 0 ? 2 : 0) + (rootToken ? 1 : 0);
  return found.sort((a, b) => rank(b) - rank(a));
}

function forbidden(error: unknown): never[] {
  if (error instanceof KubeError && (error.status === 403 || error.status === 404)) return [];
  throw error;
}
