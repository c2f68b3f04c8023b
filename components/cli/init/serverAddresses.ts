// Decides whether a client's URL leads to this server. An address that may lead to another server does not count.
import { at, labelsAt, listAt, matches, nameOf, numberAt, textAt, textsAt } from "../../cluster/fields.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import { configMapsPath, podsPath } from "../../cluster/paths.ts";
import type { FoundServer } from "../../gate/read/server/findServers.ts";
import { listVisible, namespaceOf } from "./listVisible.ts";

const GATEWAY = "/apis/gateway.networking.k8s.io";
/** The kinds of routes that the Helm chart can create. */
const ROUTES = [
  ["/apis/networking.k8s.io/v1", "ingresses"],
  ["/apis/route.openshift.io/v1", "routes"],
  [`${GATEWAY}/v1`, "httproutes"],
  ...["v1", "v1alpha3", "v1alpha2"].map((version) => [`${GATEWAY}/${version}`, "tlsroutes"] as const),
] as const;

/**
 * Reads the server's Services and routes, and returns the test for a URL.
 * @param clientNamespaces where the client's pods run, which decides what a name without a namespace means. It is
 * empty if that is not known.
 */
export async function readAddressTest(
  kube: KubeReader,
  { namespace, release }: FoundServer,
  clientNamespaces: readonly string[],
): Promise<(url: string) => boolean> {
  const [pods, services, nodes, domains, ...routes] = await Promise.all([
    kube.list(podsPath(namespace)),
    listVisible(kube, "/api/v1", "services", namespace),
    kube.list("/api/v1/nodes").catch(() => []),
    readClusterDomains(kube),
    ...ROUTES.map(([api, resource]) => listVisible(kube, api, resource, namespace)),
  ]);
  // A client in an unknown namespace can only mean this Service if no other namespace has one of the same name.
  const seesAll = services.some((one) => namespaceOf(one) !== namespace);
  const dnsNames = (service: unknown): string[] => {
    const name = nameOf(service);
    const inReach = services
      .filter((one) => nameOf(one) === name)
      .filter((one) =>
        clientNamespaces.length === 0 ? seesAll : clientNamespaces.includes(namespaceOf(one)),
      );
    const suffixes = ["", ".svc", ...domains.map((domain) => `.svc.${domain}`)];
    return [
      ...(inReach.length === 1 && inReach[0] === service ? [name] : []),
      ...suffixes.map((suffix) => `${name}.${namespaceOf(service)}${suffix}`),
    ];
  };
  const own = services.filter((one) => namespaceOf(one) === namespace && selectsOnly(one, release, pods));
  const ownNames = own.flatMap(dnsNames);
  const aliases = services.filter((one) =>
    ownNames.includes(withoutRoot(textAt(one, "spec", "externalName") ?? "")),
  );
  const backends = [...own, ...aliases].map((one) => `${namespaceOf(one)}/${nameOf(one)}`);
  const podNames = pods.filter((pod) => statefulSetOf(pod) === release).map(nameOf);
  const addresses = new Set([
    ...ownNames,
    ...podNames.flatMap((pod) => ownNames.map((name) => `${pod}.${name}`)),
    ...aliases.flatMap(dnsNames),
    ...own.flatMap((service) => addressesWithPort(service, nodes)),
    ...routes.flat().flatMap((route) => routedAddresses(route, backends)),
  ]);
  return (url) => {
    if (!URL.canParse(url)) return false;
    const { protocol, hostname, port, pathname } = new URL(url);
    const host = withoutRoot(hostname).replace(/[[\]]/g, "");
    const withPort = `${host}:${port || (protocol === "https:" ? 443 : 80)}`;
    return [host, withPort].some((one) => addresses.has(one + basePath(pathname)));
  };
}

/** Under any other domain, the same Service name belongs to another cluster. */
async function readClusterDomains(kube: KubeReader): Promise<string[]> {
  const coreDns = await kube.find(configMapsPath("kube-system", "coredns")).catch(() => undefined);
  const zones = /^[ \t]*kubernetes ([\w. -]+)/m.exec(String(at(coreDns, "data", "Corefile")))?.[1];
  return ["cluster.local", ...(zones?.match(/\S+/g) ?? []).map(withoutRoot)];
}

/** Returns true if the Service selects pods of this StatefulSet, and of no other. */
function selectsOnly(service: unknown, statefulSet: string, pods: readonly unknown[]): boolean {
  const selector = labelsAt(service, "spec", "selector");
  const owners = pods
    .filter((pod) => matches(selector, labelsAt(pod, "metadata", "labels")))
    .flatMap((pod) => statefulSetOf(pod) ?? []);
  return Object.keys(selector).length > 0 && owners.length > 0 && owners.every((one) => one === statefulSet);
}

function statefulSetOf(pod: unknown): string | undefined {
  const owners = listAt(pod, "metadata", "ownerReferences");
  return textAt(
    owners.find((one) => textAt(one, "kind") === "StatefulSet"),
    "name",
  );
}

/** Several Services can share a node or a load balancer, so these addresses count only with their port. */
function addressesWithPort(service: unknown, nodes: readonly unknown[]): string[] {
  const published = textAt(service, "metadata", "annotations", "external-dns.alpha.kubernetes.io/hostname");
  const hosts = [
    ...textsAt(service, "spec", "clusterIPs"),
    ...textsAt(service, "spec", "externalIPs"),
    ...listAt(service, "status", "loadBalancer", "ingress").flatMap((one) => textsOf(one, "ip", "hostname")),
    ...(published?.match(/[^\s,]+/g) ?? []).map(withoutRoot),
  ];
  const nodeHosts = nodes
    .flatMap((node) => listAt(node, "status", "addresses"))
    .flatMap((one) => textsOf(one, "address"));
  const join = (names: string[], port?: number): string[] =>
    port === undefined ? [] : names.map((name) => `${name}:${port}`);
  return listAt(service, "spec", "ports").flatMap((one) => [
    ...join(hosts, numberAt(one, "port")),
    ...join(nodeHosts, numberAt(one, "nodePort")),
  ]);
}

/**
 * Returns the host and path of each rule that leads only to the given Services.
 * @param services each as namespace/name
 */
function routedAddresses(route: unknown, services: readonly string[]): string[] {
  const isOwn = (backend: unknown): boolean =>
    (textAt(backend, "kind") ?? "Service") === "Service" &&
    services.includes(`${textAt(backend, "namespace") ?? namespaceOf(route)}/${textAt(backend, "name")}`);
  const addresses = (
    hosts: readonly string[],
    path: string | undefined,
    backends: readonly unknown[],
  ): string[] =>
    backends.length > 0 && backends.every(isOwn) ? hosts.map((host) => host + basePath(path ?? "")) : [];
  const spec = at(route, "spec");
  const rules = listAt(spec, "rules");
  const ofIngress = rules.flatMap((rule) =>
    (at(rule, "http") ? listAt(rule, "http", "paths") : [{ backend: at(spec, "defaultBackend") }]).flatMap(
      (one) => addresses(textsOf(rule, "host"), textAt(one, "path"), [at(one, "backend", "service")]),
    ),
  );
  const ofGateway = rules.flatMap((rule) =>
    (at(rule, "matches") ? listAt(rule, "matches") : [{}]).flatMap((one) =>
      addresses(textsAt(spec, "hostnames"), textAt(one, "path", "value"), listAt(rule, "backendRefs")),
    ),
  );
  const ofOpenShift = addresses(textsOf(spec, "host"), textAt(spec, "path"), [
    at(spec, "to"),
    ...listAt(spec, "alternateBackends"),
  ]);
  return [...ofIngress, ...ofGateway, ...ofOpenShift];
}

/** Returns the part of a path that precedes OpenBao's /v1, and any pattern such as "/*" or "(/|$)(.*)". */
function basePath(path: string): string {
  return path.replace(/(?:[(?]|\.?\*).*/, "").replace(/(?:\/v1)?\/?$/, "");
}

function withoutRoot(host: string): string {
  return host.replace(/\.$/, "");
}

function textsOf(object: unknown, ...fields: string[]): string[] {
  return fields.flatMap((field) => textAt(object, field) ?? []);
}
