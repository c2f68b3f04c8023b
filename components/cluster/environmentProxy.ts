import { BlockList, isIP } from "node:net";
import type { KubeConfig } from "./kubernetesLibrary";

const LOOPBACK = ["localhost", "127.0.0.0/8", "::1"];

/**
 * Gives each cluster without a `proxy-url` the proxy that HTTPS_PROXY and NO_PROXY name, as kubectl, Helm and the Pulumi
 * provider do; the library knows none of them.
 */
export function useEnvironmentProxy(config: KubeConfig, env: NodeJS.ProcessEnv = process.env): void {
  config.clusters = config.clusters.map((cluster) => {
    const proxyUrl = cluster.proxyUrl || proxyFor(cluster.server, env);
    return proxyUrl ? { ...cluster, proxyUrl } : cluster;
  });
}

/** Whether a host name or address means this machine. */
export function isLoopback(hostname: string): boolean {
  const host = hostname.replace(/^\[|\]$/g, "");
  return LOOPBACK.some((one) => covers(one, host, ""));
}

/** The proxy that a Go program with these variables sends a request for `server` to. */
export function proxyFor(server: string, env: NodeJS.ProcessEnv): string | undefined {
  const either = (name: string) => env[name] || env[name.toLowerCase()] || "";
  if (!URL.canParse(server)) return undefined;
  const { protocol, hostname, port } = new URL(server);
  const proxy = either(protocol === "https:" ? "HTTPS_PROXY" : "HTTP_PROXY");
  if (proxy === "") return undefined;
  const host = hostname.replace(/^\[|\]$/g, "");
  const direct = either("NO_PROXY")
    .split(",")
    .map((one) => one.trim().toLowerCase());
  const usedPort = port || (protocol === "https:" ? "443" : "80");
  if (isLoopback(hostname) || direct.some((one) => covers(one, host, usedPort))) return undefined;
  return /^[a-z][a-z0-9+.-]*:\/\//i.test(proxy) ? proxy : `http://${proxy}`;
}

/** Whether an entry of NO_PROXY means this host, by the rules of Go's httpproxy: a domain includes its subdomains. */
function covers(entry: string, host: string, port: string): boolean {
  if (entry === "" || entry === "*") return entry === "*";
  const parts = /^(?:\[(.+)\]|([^:]+)):(\d+)$/.exec(entry);
  if (parts !== null && parts[3] !== port) return false;
  const name = parts?.[1] ?? parts?.[2] ?? entry;
  if (isIP(host) !== 0) return holds(name, host);
  const domain = name.replace(/^\*\./, ".");
  return host === domain || host.endsWith(domain.startsWith(".") ? domain : `.${domain}`);
}

/** @param range an address, or a CIDR */
function holds(range: string, address: string): boolean {
  const family = (ip: string) => (isIP(ip) === 6 ? "ipv6" : "ipv4");
  const [net = "", bits = isIP(net) === 6 ? "128" : "32"] = range.split("/");
  if (isIP(net) === 0 || !/^\d+$/.test(bits) || Number(bits) > (isIP(net) === 6 ? 128 : 32)) return false;
  const list = new BlockList();
  list.addSubnet(net, Number(bits), family(net));
  return list.check(address, family(address));
}
