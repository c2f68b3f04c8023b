import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { plainRelease } from "../record/helmName.ts";
import { deployedOf, helmRecord, helmRevisions } from "../record/helmRecord.ts";
import { objectsOf } from "../record/manifestObjects.ts";
import { CLUSTER, type KubePermission } from "../../cluster/permission.ts";
import type { ReleaseName } from "../release.ts";

/** One resource type, as the API server's discovery endpoint lists it. */
interface Kind {
  readonly name: string;
  readonly kind: string;
  readonly namespaced: boolean;
}

/**
 * Returns the permissions that Helm needs on each object of the release, by name. An upgrade reads every
 * object, including unchanged ones, and fails at the first that it may not read. That would leave the server
 * stopped with a changed config.
 */
export async function releasePermissions(kube: KubeReader, config: ReleaseName): Promise<KubePermission[]> {
  // If Helm's release record cannot be read, the permission check reports the missing permission.
  const revisions = await helmRevisions(kube, plainRelease(config)).catch(() => []);
  const revision = deployedOf(revisions);
  if (revision === undefined) return [];
  const objects = objectsOf(helmRecord(revision).manifest);
  const versions = [...new Set(objects.map(({ apiVersion = "" }) => apiVersion))];
  const kinds = new Map(
    await Promise.all(versions.map(async (one) => [one, await kindsOf(kube, one)] as const)),
  );
  return objects.flatMap(({ apiVersion = "", kind, metadata }): KubePermission[] => {
    const found = kinds.get(apiVersion)?.find((one) => one.kind === kind && !one.name.includes("/"));
    if (found === undefined) return [];
    const group = apiVersion.includes("/") ? apiVersion.split("/")[0]! : "";
    const where = found.namespaced ? (metadata?.namespace ?? config.namespace) : CLUSTER;
    const object = { group, resource: found.name, namespace: where, name: metadata?.name ?? "" };
    return ["get", "patch"].map((verb) => ({ stage: "cutover", verb, ...object }));
  });
}

async function kindsOf(kube: KubeReader, apiVersion: string): Promise<readonly Kind[]> {
  const path = apiVersion.includes("/") ? `/apis/${apiVersion}` : `/api/${apiVersion}`;
  return (await kube.find<KubeObject & { resources?: readonly Kind[] }>(path))?.resources ?? [];
}
