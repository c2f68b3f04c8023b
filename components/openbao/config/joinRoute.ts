// Chooses retry_join host names that bypass the pod's HTTP proxy. A follower sends its join request over
// HTTP, and Go routes that request through the proxy unless NO_PROXY covers the host name. A typical NO_PROXY
// covers ".svc" but not the pods' short names. Raft replication and calls to the Kubernetes API never use the
// proxy.
import { proxyFor } from "../../cluster/environmentProxy.ts";
import type { ProxyVariables } from "../../cluster/podProxy.ts";
import { unreachableClusterAddress } from "./clusterAddress.ts";
import type { ServerConfig } from "./configBlocks.ts";
import { ServerConfigError } from "./hclTokens.ts";
import { joinHosts, podHost, type JoinRoute } from "./retryJoin.ts";

interface Server {
  readonly release: string;
  readonly namespace: string;
  /** Set if the listener uses TLS. */
  readonly tls?: unknown;
}

/**
 * Returns the route with the shortest pod host names that bypass the proxy. If no name bypasses it, the route
 * uses the pods' short names.
 */
export function routeBypassingProxy(proxy: ProxyVariables, server: Server): JoinRoute {
  const clusterDomains = (proxy["NO_PROXY"] || proxy["no_proxy"] || "")
    .split(",")
    .flatMap((entry) => /(?:^|\.)svc(\.[a-z0-9.-]+)$/.exec(entry.trim())?.[1] ?? []);
  const domains = [
    "",
    ...["", ...clusterDomains, ".cluster.local"].map((cluster) => `.${server.namespace}.svc${cluster}`),
  ];
  const joinDomain = domains.find((domain) => !usesProxy(proxy, podHost(server.release, 0) + domain, server));
  return joinDomain ? { joinDomain } : {};
}

export function usesProxy(proxy: ProxyVariables, host: string, { tls }: Pick<Server, "tls">): boolean {
  return proxyFor(`${tls === undefined ? "http" : "https"}://${host}:8200`, proxy) !== undefined;
}

/**
 * Returns the route that a deployed Raft config uses, so that generating the config again produces the same
 * text.
 */
export function readJoinRoute(config: ServerConfig | undefined, release: string): JoinRoute {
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
