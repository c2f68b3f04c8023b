import { BlockList, isIP } from "node:net";
import type { KubeConfig } from "./kubernetesLibrary.ts";

const LOOPBACK = ["localhost", "127.0.0.0/8", "::1"];

/**
 * Sets the proxy of each kubeconfig cluster that has no `proxy-url` from HTTPS_PROXY and NO_PROXY. kubectl,
 * Helm and the Pulumi provider honour these variables, but the Kubernetes client library ignores them.
 */
export function useEnvironmentProxy(config: KubeConfig, env: NodeJS.ProcessEnv = process.env): void {
  config.clusters = config.clusters.map((cluster) => {
    const proxyUrl = cluster.proxyUrl || proxyFor(cluster.server, env);
    return proxyUrl ? { ...cluster, proxyUrl } : cluster;
  });
}

/** Returns true if a host name or IP address refers to the local machine. */
export function isLoopback(hostname: string): boolean {
  const host = hostname.replace(/^\[|\]$/g, "");
  return LOOPBACK.some((one) => matchesNoProxyEntry(one, host, ""));
}

/**
 * Returns the proxy that a Go program with the environment `env` would use for `server`, or undefined for a
 * direct connection.
 */
export function proxyFor(server: string, env: NodeJS.ProcessEnv): string | undefined {
  const readVariable = (name: string) => env[name] || env[name.toLowerCase()] || "";
  if (!URL.canParse(server)) return undefined;
  const { protocol, hostname, port } = new URL(server);
  const proxy = readVariable(protocol === "https:" ? "HTTPS_PROXY" : "HTTP_PROXY");
  if (proxy === "") return undefined;
  const host = hostname.replace(/^\[|\]$/g, "");
  const noProxyEntries = readVariable("NO_PROXY")
    .split(",")
    .map((one) => one.trim().toLowerCase());
  const usedPort = port || (protocol === "https:" ? "443" : "80");
  if (isLoopback(hostname) || noProxyEntries.some((one) => matchesNoProxyEntry(one, host, usedPort)))
    return undefined;
  return /^[a-z][a-z0-9+.-]*:\/\//i.test(proxy) ? proxy : `http://${proxy}`;
}

/**
 * Returns true if an entry of NO_PROXY matches the host. As in Go's httpproxy package, a domain also matches
 * its subdomains.
 */
function matchesNoProxyEntry(entry: string, host: string, port: string): boolean {
  if (entry === "" || entry === "*") return entry === "*";
  const parts = /^(?:\[(.+)\]|([^:]+)):(\d+)$/.exec(entry);
  if (parts !== null && parts[3] !== port) return false;
  const name = parts?.[1] ?? parts?.[2] ?? entry;
  if (isIP(host) !== 0) return rangeContains(name, host);
  const domain = name.replace(/^\*\./, ".");
  return host === domain || host.endsWith(domain.startsWith(".") ? domain : `.${domain}`);
}

/** Returns true if the IP address is in `range`, which is a single IP address or a CIDR block. */
export function rangeContains(range: string, address: string): boolean {
  const family = (ip: string) => (isIP(ip) === 6 ? "ipv6" : "ipv4");
  const [net = "", bits = isIP(net) === 6 ? "128" : "32"] = range.split("/");
  if (isIP(net) === 0 || !/^\d+$/.test(bits) || Number(bits) > (isIP(net) === 6 ? 128 : 32)) return false;
  const list = new BlockList();
  list.addSubnet(net, Number(bits), family(net));
  return list.check(address, family(address));
}
