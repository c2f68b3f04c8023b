// OpenBao servers and their key Secrets, found without a config: for `init`, and for the remedy of a wrong name.
import { at, labelsAt, listAt, nameOf, textAt } from "../../cluster/fields";
import { KubeError, type KubeClient } from "../../cluster/kubeClient";
import type { KubeObject } from "../../cluster/kubeObject";
import { secretsPath, statefulSetsPath } from "../../cluster/paths";
import { record } from "../../openbao/openBaoStatus";

export interface FoundServer {
  readonly namespace: string;
  /** The StatefulSet's name, which the config key `release` takes. */
  readonly release: string;
}

/** The chart's StatefulSets in one namespace, or in all. @throws KubeError */
export async function findServers(kube: KubeClient, namespace?: string): Promise<FoundServer[]> {
  const path = namespace === undefined ? "/apis/apps/v1/statefulsets" : statefulSetsPath(namespace);
  return (await kube.list<KubeObject>(path))
    .filter((set) => {
      const pod = at(set, "spec", "template");
      const hasServer = listAt(pod, "spec", "containers").some((one) => textAt(one, "name") === "openbao");
      return hasServer && labelsAt(pod, "metadata", "labels")["component"] === "server";
    })
    .map((set) => ({
      namespace: namespace ?? textAt(set, "metadata", "namespace") ?? "",
      release: nameOf(set),
    }));
}

/** The servers of this namespace, or else of any. Few users may list all namespaces: they get none. */
export async function serversNear(kube: KubeClient, namespace: string): Promise<FoundServer[]> {
  const here = await findServers(kube, namespace).catch(forbidden);
  return here.length > 0 ? here : findServers(kube).catch(forbidden);
}

/** A Secret by its name and the names of its keys. No value leaves this file. */
export interface SecretNames {
  readonly name: string;
  readonly keys: readonly string[];
}

/** Empty for a user who may not list them. */
export async function listSecretNames(kube: KubeClient, namespace: string): Promise<SecretNames[]> {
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
  /** Its keys that seem to hold the unseal key, or one key share each. */
  readonly unsealKeys: readonly string[];
  readonly rootToken?: string;
}

/** Pure: the Secrets whose keys are named like unseal keys or a root token; those with both come first. */
export function likelyKeySecrets(secrets: readonly SecretNames[]): LikelyKeySecret[] {
  const found = secrets.flatMap(({ name, keys }): LikelyKeySecret[] => {
    const isNamed = /unseal|init|keys|root/i.test(name);
    // All that `bao operator init` printed, in one key.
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
