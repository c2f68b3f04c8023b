import { isIP } from "node:net";
import { isLoopback } from "../../cluster/environmentProxy.ts";
import { field, type ConfigBlock, type ServerConfig } from "./configBlocks.ts";
import { Templated } from "./hclLiteral.ts";
import { apiListener, listenerPort, serverConfigError, tcpListeners } from "./serverConfig.ts";

/** The server's default when a listener has no address. */
const DEFAULT_ADDRESS = "127.0.0.1:8200";

/**
 * Returns the tcp listeners that need a `cluster_address`, each with the address to set. BAO_CLUSTER_ADDR and
 * the headless Service use port 8201, so every listener on port 8200 gets that cluster port. If none is on
 * port 8200 and none has a cluster_address, the first listener gets it. The others keep OpenBao's default
 * (their port + 1), so that no two listeners share an address.
 * File storage ignores cluster_address, so the API listener may have one that other nodes cannot reach. That
 * address is replaced.
 * @param keepsUnreachable if true, an unreachable cluster_address is left unchanged
 */
export function clusterListeners(
  config: ServerConfig,
  keepsUnreachable = false,
): { block: ConfigBlock; address: string }[] {
  const all = tcpListeners(config);
  const onApiPort = all.filter(({ fields }) => (listenerPort(fields) ?? 8200) === 8200);
  const declared = all.some(({ fields }) => field(fields, "cluster_address") !== undefined);
  const chosen = onApiPort.length > 0 ? onApiPort : declared ? [] : all.slice(0, 1);
  const added = chosen.filter(({ fields }) => field(fields, "cluster_address") === undefined);
  const onClusterPort = all.filter(({ fields }) => textField(fields, "cluster_address")?.endsWith(":8201"));
  const api =
    keepsUnreachable || unreachableClusterAddress(config) === undefined ? undefined : apiListener(config);
  // Replace the API listener's cluster_address only if no other listener uses port 8201, because the server
  // cannot bind the port twice.
  const isFree = [...added, ...onClusterPort].every(({ where }) => where === api?.where);
  return [...added, ...(api !== undefined && isFree ? [api] : [])].map((block) => ({
    block,
    address: clusterAddress(block),
  }));
}

/**
 * Returns the API listener's cluster_address, unless some listener has a cluster_address that other nodes can
 * reach on port 8201.
 */
export function unreachableClusterAddress(config: ServerConfig): string | undefined {
  const isReachable = (address: string | undefined) =>
    address !== undefined &&
    (/[{$]/.test(address) || (address.endsWith(":8201") && isReachableByEveryPod(address)));
  if (tcpListeners(config).some(({ fields }) => isReachable(textField(fields, "cluster_address"))))
    return undefined;
  return textField(apiListener(config).fields, "cluster_address");
}

/**
 * Returns the reason why other pods cannot reach a server with this Raft config, or undefined if they can.
 */
export function unreachableListener(config: ServerConfig): string | undefined {
  const addresses = tcpListeners(config).map(listenerAddress);
  if (!addresses.some(isReachableByEveryPod)) return `the server listens on ${addresses.join(" and ")} only`;
  const cluster = unreachableClusterAddress(config);
  return cluster === undefined ? clusterPortProblem(config) : `the listener has cluster_address ${cluster}`;
}

/** The end of the reason for a cluster port that another listener has taken. */
export const PORT_TAKEN = "so Raft cannot listen on its cluster port 8201";

/**
 * Returns the reason why Raft will not listen on port 8201. The server binds the `address` of all listeners first, and
 * then their cluster addresses in order. If one of the latter is taken, it only logs an error, so a collision does no
 * harm unless it is on port 8201.
 */
function clusterPortProblem(config: ServerConfig): string | undefined {
  const listeners = tcpListeners(config).map((block) => {
    const api = splitAddress(listenerAddress(block));
    const declared = textField(block.fields, "cluster_address");
    return { api, cluster: declared ? splitAddress(declared) : { host: api.host, port: api.port + 1 } };
  });
  const clusters = listeners.map(({ cluster }) => cluster);
  const raft = clusters.find(({ host, port }) => port === 8201 && isReachableByEveryPod(`${host}:8201`));
  if (raft === undefined)
    return clusters.some(({ port }) => Number.isNaN(port))
      ? undefined
      : "no listener has a cluster_address on port 8201 that other pods can reach";
  const isWildcard = (host: string) => ["", "[::]", "0.0.0.0"].includes(host);
  // A name or a template may stand for any address of the pod, except a loopback address.
  const collides = ({ host, port }: typeof raft) =>
    port === 8201 && (isWildcard(raft.host) || !isLoopback(host.replace(/^\[|\]$/g, "")));
  const api = listeners.find((one) => collides(one.api))?.api;
  if (api !== undefined) return `a listener has the address ${api.host}:8201, ${PORT_TAKEN}`;
  const earlier = clusters.slice(0, clusters.indexOf(raft)).find(collides);
  return earlier && `an earlier listener has the cluster address ${earlier.host}:8201, ${PORT_TAKEN}`;
}

export function listenerAddress({ fields }: ConfigBlock): string {
  return textField(fields, "address") || DEFAULT_ADDRESS;
}

/** The port is NaN if a template provides it. */
export function splitAddress(address: string): { host: string; port: number } {
  const [, host = address, port] = /^(.*):(\d+)$/.exec(address) ?? [];
  return { host, port: Number(port) };
}

/**
 * Returns false for a loopback address, and for a specific IP address, which only one pod or node can have.
 */
function isReachableByEveryPod(address: string): boolean {
  const host = address.replace(/:\d+$/, "").replace(/^\[|\]$/g, "");
  return ["", "::", "0.0.0.0"].includes(host) || (!isLoopback(host) && isIP(host) === 0);
}

function textField(fields: ConfigBlock["fields"], name: string): string | undefined {
  const value = field(fields, name);
  const text = value instanceof Templated ? value.raw : value;
  return typeof text === "string" ? text : undefined;
}

function clusterAddress(block: ConfigBlock): string {
  const text =
    field(block.fields, "address") === undefined ? DEFAULT_ADDRESS : textField(block.fields, "address");
  const host = /^(.*):\d{1,5}$/.exec(text ?? "")?.[1];
  // The host may be a template, and is copied verbatim into a quoted string. It must not contain characters
  // that would end that string.
  if (host === undefined || /[\p{Cc}\\"]/u.test(host)) {
    throw serverConfigError(
      `the listener (${block.where}) has no readable host and port in its address, so it is not clear where the other nodes reach it`,
      "Add its cluster_address: the same host, and port 8201",
    );
  }
  return `${host}:8201`;
}
