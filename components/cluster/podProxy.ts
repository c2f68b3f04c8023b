import type { V1Container, V1Pod, V1StatefulSet } from "@kubernetes/client-node";
import { at, listAt, textAt } from "./fields.ts";
import type { KubeReader } from "./kubeClient.ts";
import { revisionOf } from "./copyContainer.ts";
import type { KubeObject } from "./kubeObject.ts";
import { podsPath } from "./paths.ts";
import { serverContainer } from "./serverContainer.ts";

/**
 * The variables HTTP_PROXY, HTTPS_PROXY and NO_PROXY, in upper or lower case. A proxy's address is replaced
 * by a placeholder, because it may contain a password.
 */
export type ProxyVariables = Readonly<Record<string, string>>;

const NAMES = /^(?:(?:HTTPS?|NO)_PROXY|(?:https?|no)_proxy)$/;

/**
 * Reads the proxy variables that a new server pod will have. An admission webhook may add such variables, so
 * they are also read from the first pod, provided that it was created from the current pod template.
 */
export async function readPodProxy(
  kube: KubeReader,
  namespace: string,
  set: V1StatefulSet,
): Promise<ProxyVariables> {
  const pod = await kube.find<V1Pod & KubeObject>(`${podsPath(namespace)}/${set.metadata?.name}-0`);
  const isCurrent = revisionOf(pod) === set.status?.updateRevision;
  const containers = [set.spec?.template.spec, isCurrent ? pod?.spec : undefined].flatMap(
    (spec) => serverContainer(spec?.containers) ?? [],
  );
  const all = (await Promise.all(containers.map((one) => readProxyVariables(kube, namespace, one)))).flat();
  return Object.fromEntries(
    all.map(([name, value]) => [name, /^no/i.test(name) || value === "" ? value : "http://proxy"]),
  );
}

/**
 * Reads a container's proxy variables from `envFrom` and `env`. As in Kubernetes, a later definition
 * overrides an earlier one.
 */
async function readProxyVariables(
  kube: KubeReader,
  namespace: string,
  container: V1Container,
): Promise<[string, string][]> {
  const fromEnvFrom = listAt(container, "envFrom").map(async (source) => {
    const data = await readReferencedData(
      kube,
      namespace,
      at(source, "configMapRef"),
      at(source, "secretRef"),
    );
    return Object.entries(data).map(([key, value]): [string, string] => [
      (textAt(source, "prefix") ?? "") + key,
      value,
    ]);
  });
  const fromEnv = (container.env ?? [])
    .filter(({ name }) => NAMES.test(name))
    .map(async ({ name, value, valueFrom }): Promise<[string, string][]> => {
      const { configMapKeyRef, secretKeyRef } = valueFrom ?? {};
      const data = await readReferencedData(kube, namespace, configMapKeyRef, secretKeyRef);
      return [[name, value ?? data[(configMapKeyRef ?? secretKeyRef)?.key ?? ""] ?? ""]];
    });
  const found = (await Promise.all([...fromEnvFrom, ...fromEnv])).flat().filter(([name]) => NAMES.test(name));
  // Expand references of the form $(NAME) as Kubernetes does, for example in `no_proxy: $(NO_PROXY)`.
  const known = new Map<string, string>();
  for (const [name, value] of found)
    known.set(
      name,
      value.replace(/\$\((\w+)\)/g, (text, other: string) => known.get(other) ?? text),
    );
  return [...known];
}

async function readReferencedData(
  kube: KubeReader,
  namespace: string,
  configMap: unknown,
  secret: unknown,
): Promise<Record<string, string>> {
  const name = textAt(secret ?? configMap, "name");
  if (name === undefined) return {};
  const kind = secret === undefined ? "configmaps" : "secrets";
  const object = await kube.find<KubeObject & { data?: Record<string, string> }>(
    `/api/v1/namespaces/${namespace}/${kind}/${name}`,
  );
  const decoded = (value: string) =>
    secret === undefined ? value : Buffer.from(value, "base64").toString("utf8");
  return Object.fromEntries(Object.entries(object?.data ?? {}).map(([key, value]) => [key, decoded(value)]));
}
