// Lists objects for a search that is optional, and so must do with the permissions that the user has.
import { at, textAt } from "../../cluster/fields.ts";
import { itemsOf, type KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import type { Query } from "../../cluster/kubeTransport.ts";

const PAGE_SIZE = "500";

/**
 * Yields the objects of all namespaces page by page, or those of `namespace` if the user may list only these. It yields
 * nothing if the cluster does not serve the resource, or the user may not list it at all.
 */
export async function* visiblePages(
  kube: KubeReader,
  api: string,
  resource: string,
  namespace: string,
  selector: Query = {},
): AsyncGenerator<KubeObject[]> {
  const query = { ...selector, limit: PAGE_SIZE };
  let path = `${api}/${resource}`;
  let page = await kube.find(path, query).catch(() => {
    path = `${api}/namespaces/${namespace}/${resource}`;
    return kube.find(path, query).catch(() => undefined);
  });
  while (page !== undefined) {
    yield itemsOf(path, page);
    const next = at(page, "metadata", "continue");
    page = next ? await kube.get(path, { ...query, continue: String(next) }) : undefined;
  }
}

export async function listVisible(...search: Parameters<typeof visiblePages>): Promise<KubeObject[]> {
  const objects: KubeObject[] = [];
  for await (const page of visiblePages(...search)) objects.push(...page);
  return objects;
}

export function namespaceOf(object: unknown): string {
  return textAt(object, "metadata", "namespace") ?? "";
}
