// A follower asks to join over HTTP, and Go sends that request to the pod's proxy unless NO_PROXY covers the name. The usual
// NO_PROXY covers ".svc", and not the pods' short names. Replication and the Kubernetes API never go by the proxy.
import { proxyFor } from "../../cluster/environmentProxy";
import type { ProxyVariables } from "../../cluster/podProxy";
import { unreachableClusterAddress } from "./clusterAddress";
import type { ServerConfig } from "./configBlocks";
import { ServerConfigError } from "./hclTokens";
import { joinHosts, podHost, type JoinRoute } from "./retryJoin";

interface Server {
  readonly release: string;
  readonly namespace: string;
  /** Present where the listener has TLS. */
  readonly tls?: unknown;
}

/** The shortest names that go past the proxy; the short ones if none does. */
export function routePast(proxy: ProxyVariables, server: Server): JoinRoute {
  const named = (proxy["NO_PROXY"] || proxy["no_proxy"] || "")
    .split(",")
    .flatMap((entry) => /(?:^|\.)svc(\.[a-z0-9.-]+)$/.exec(entry.trim())?.[1] ?? []);
  const domains = [
    "",
    ...["", ...named, ".cluster.local"].map((cluster) => `.${server.namespace}.svc${cluster}`),
  ];
  const joinDomain = domains.find(
    (domain) => !goesByProxy(proxy, podHost(server.release, 0) + domain, server),
  );
  return joinDomain ? { joinDomain } : {};
}

export function goesByProxy(proxy: ProxyVariables, host: string, { tls }: Pick<Server, "tls">): boolean {
  return proxyFor(`${tls === undefined ? "http" : "https"}://${host}:8200`, proxy) !== undefined;
}

/** The route of a Raft config that runs already: whoever makes that config again must get the same text. */
export function routeOf(config: ServerConfig | undefined, release: string): JoinRoute {
  const first = podHost(release, 0);
  try {
    const hosts = config === undefined ? undefined : joinHosts(config);
    if (config === undefined || hosts === undefined) return {};
    const joinDomain = hosts.find((host) => host.startsWith(`${first}.`))?.slice(first.length);
    return {
      ...(joinDomain !== undefined && { joinDomain }),
      ...(unreachableClusterAddress(config) !== undefined && { keepsClusterAddress: true }),
    };
  } catch (error) {
    if (error instanceof ServerConfigError) return {};
    throw error;
  }
}
