import { nameOf } from "../../cluster/fields.ts";
import { KubeError, type KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { collectionPath } from "../../cluster/paths.ts";
import { servingObjects } from "../../chart/objects.ts";

/** The kinds that the documented Roles may list, but not get. */
const LISTED: readonly string[] = ["Ingress", "HTTPRoute", "TLSRoute", "Route", "CronJob"];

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
    servingObjects(release).map((object) => liveObject(kube, namespace, object)),
  );
  return found.filter((one) => typeof one !== "string");
}
