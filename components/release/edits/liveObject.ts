import { nameOf } from "../../cluster/fields";
import { KubeError, type KubeReader } from "../../cluster/kubeClient";
import type { KubeObject } from "../../cluster/kubeObject";
import { collectionPath } from "../../cluster/paths";

/** The kinds that the documented Roles may list, but not get. */
const LISTED: readonly string[] = ["Ingress", "HTTPRoute", "TLSRoute", "Route", "CronJob"];

/** The apiVersion, kind and name suffix of the chart's objects that run and expose the server. */
const SERVER_OBJECTS: readonly (readonly [string, string, string])[] = [
  ["apps/v1", "StatefulSet", ""],
  ["v1", "ConfigMap", "-config"],
  ...["", "-ui", "-internal", "-active", "-standby"].map((suffix) => ["v1", "Service", suffix] as const),
  ["policy/v1", "PodDisruptionBudget", ""],
  ["networking.k8s.io/v1", "NetworkPolicy", ""],
  ["networking.k8s.io/v1", "Ingress", ""],
  ["gateway.networking.k8s.io/v1", "HTTPRoute", ""],
  ["route.openshift.io/v1", "Route", ""],
];

/** Reads the live object with this kind and name. It is "unreadable" if the user lacks the permission. */
export async function liveObject(
  kube: KubeReader,
  namespace: string,
  object: KubeObject,
): Promise<KubeObject | "missing" | "unreadable"> {
  const { apiVersion, kind = "" } = object;
  const [collection, name] = [collectionPath(object, namespace), nameOf(object)];
  try {
    const found = LISTED.includes(kind)
      ? (await kube.list<KubeObject>(collection, { fieldSelector: `metadata.name=${name}` }))[0]
      : await kube.find<KubeObject>(`${collection}/${name}`);
    return found === undefined ? "missing" : { ...found, apiVersion, kind };
  } catch (error) {
    if (error instanceof KubeError && [403, 404].includes(error.status)) return "unreadable";
    throw error;
  }
}

/** Reads the server's objects by their usual names, for a delivery that has no manifest. */
export async function liveServerObjects(
  kube: KubeReader,
  namespace: string,
  release: string,
): Promise<KubeObject[]> {
  const found = await Promise.all(
    SERVER_OBJECTS.map(([apiVersion, kind, suffix]) =>
      liveObject(kube, namespace, { apiVersion, kind, metadata: { name: `${release}${suffix}` } }),
    ),
  );
  return found.filter((one) => typeof one !== "string");
}
