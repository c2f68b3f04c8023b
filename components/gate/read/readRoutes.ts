import { itemsOf, type KubeClient } from "../../cluster/kubeClient";
import type { KubeObject } from "../../cluster/kubeObject";
import { at, labelsAt, listAt, nameOf, textAt } from "../../cluster/fields";
import { statefulSetsPath } from "../../cluster/paths";

/** An object that may connect to OpenBao, and the address that it uses. */
export interface ClientView {
  readonly name: string;
  readonly server: string;
}

const INSTANCE = "app.kubernetes.io/instance";

export const ROUTE_KINDS = [
  { kind: "Ingress", path: (space: string) => `/apis/networking.k8s.io/v1/namespaces/${space}/ingresses` },
  {
    kind: "HTTPRoute",
    path: (space: string) => `/apis/gateway.networking.k8s.io/v1/namespaces/${space}/httproutes`,
  },
] as const;

const KINDS = [
  ...ROUTE_KINDS,
  { kind: "CronJob", path: (space: string) => `/apis/batch/v1/namespaces/${space}/cronjobs` },
] as const;

/**
 * Returns the Ingresses, HTTPRoutes and CronJobs of the namespace with the addresses that they use. The
 * chart's own objects are left out, because they follow the Helm values.
 */
export async function readRoutes(
  kube: KubeClient,
  about: { readonly namespace: string; readonly release: string },
): Promise<ClientView[]> {
  const set = await kube.find<KubeObject>(`${statefulSetsPath(about.namespace)}/${about.release}`);
  const lists = await Promise.all(
    KINDS.map(async ({ kind, path }) => {
      const answer = await kube.find<KubeObject>(path(about.namespace));
      const items = itemsOf(path(about.namespace), answer).slice(0, 1000);
      return items
        .filter((one) => !ofSameRelease(one, set))
        .flatMap((one) => servicesOf(one).map((server) => ({ name: `${kind} ${nameOf(one)}`, server })));
    }),
  );
  return lists.flat();
}

/**
 * Returns true if the object belongs to the same Helm release as the StatefulSet. The chart labels its
 * objects with the Helm release name, which can differ from the StatefulSet's name.
 */
function ofSameRelease(object: unknown, set: unknown): boolean {
  const labels = labelsAt(object, "metadata", "labels");
  // Argo CD may overwrite the instance label of each object with its Application's name, but it leaves the
  // pod template's label alone.
  const instances = [at(set, "spec", "template"), set].flatMap(
    (one) => labelsAt(one, "metadata", "labels")[INSTANCE] ?? [],
  );
  return labels["app.kubernetes.io/managed-by"] === "Helm" && instances.includes(labels[INSTANCE] ?? "");
}

/**
 * Returns the addresses in a route's backends or in a CronJob's environment variables. Only the scheme and
 * host of a variable are kept, because a URL can contain a password.
 */
function servicesOf(object: unknown): string[] {
  const pod = at(object, "spec", "jobTemplate", "spec", "template", "spec");
  const values = [...listAt(pod, "initContainers"), ...listAt(pod, "containers")]
    .flatMap((one) => listAt(one, "env"))
    .map((one) => /^https?:\/\/[a-z0-9.-]{1,253}(?=$|[:/])/.exec(textAt(one, "value") ?? "")?.[0]);
  const servers = [...backendsOf(object).map((name) => `http://${name}`), ...values];
  return [...new Set(servers.filter((one): one is string => one !== undefined && one !== ""))];
}

/** Returns the names of the Services to which an Ingress or HTTPRoute sends requests. */
export function backendsOf(object: unknown): string[] {
  const rules = listAt(object, "spec", "rules");
  const paths = rules.flatMap((rule) => listAt(rule, "http", "paths"));
  const backends = [at(object, "spec", "defaultBackend"), ...paths.map((one) => at(one, "backend"))];
  const names = [
    ...backends.map((one) => textAt(one, "service", "name")),
    ...rules.flatMap((rule) => listAt(rule, "backendRefs")).map((one) => textAt(one, "name")),
  ];
  return names.filter((name) => name !== undefined);
}
