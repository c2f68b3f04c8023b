import { isIP } from "node:net";
import { isLoopback } from "../../cluster/environmentProxy";
import { field, type ConfigBlock, type ServerConfig } from "./configBlocks";
import { Templated } from "./hclLiteral";
import { apiListener, listenerPort, refusal, tcpListeners } from "./serverConfig";

/** The server's default when a listener has no address. */
const DEFAULT_ADDRESS = "127.0.0.1:8200";

/**
 * The tcp listeners that get a `cluster_address`, with its text. Each on port 8200 does; where none is, the
 * first does: BAO_CLUSTER_ADDR and the headless Service say 8201. The others keep the server's own default,
 * port + 1, so that no two listeners share an address. File storage makes no use of a cluster_address, so the API's listener
 * may have one that no other node reaches: that one is replaced.
 * @param keeps it stays all the same
 */
export function clusterListeners(
  config: ServerConfig,
  keeps = false,
): { block: ConfigBlock; address: string }[] {
  const all = tcpListeners(config);
  const onApiPort = all.filter(({ fields }) => (listenerPort(fields) ?? 8200) === 8200);
  const declared = all.some(({ fields }) => field(fields, "cluster_address") !== undefined);
  const chosen = onApiPort.length > 0 ? onApiPort : declared ? [] : all.slice(0, 1);
  const added = chosen.filter(({ fields }) => field(fields, "cluster_address") === undefined);
  const onClusterPort = all.filter(({ fields }) => textOf(fields, "cluster_address")?.endsWith(":8201"));
  const api = keeps || unreachableClusterAddress(config) === undefined ? undefined : apiListener(config);
  // Where another listener has the port, the server could not bind it twice.
  const isFree = [...added, ...onClusterPort].every(({ where }) => where === api?.where);
  return [...added, ...(api !== undefined && isFree ? [api] : [])].map((block) => ({
    block,
    address: clusterAddress(block),
  }));
}

/** The cluster_address of the API's listener, if no listener has one that other nodes reach on port 8201. */
export function unreachableClusterAddress(config: ServerConfig): string | undefined {
  const isReached = (address: string | undefined) =>
    address !== undefined && (/[{$]/.test(address) || (address.endsWith(":8201") && isOpen(address)));
  if (tcpListeners(config).some(({ fields }) => isReached(textOf(fields, "cluster_address"))))
    return undefined;
  return textOf(apiListener(config).fields, "cluster_address");
}

/** Why other pods cannot reach a server with this Raft config, in words. */
export function unreachableListener(config: ServerConfig): string | undefined {
  const addresses = tcpListeners(config).map(({ fields }) => textOf(fields, "address") ?? DEFAULT_ADDRESS);
  if (!addresses.some(isOpen)) return `the server listens on ${addresses.join(" and ")} only`;
  const cluster = unreachableClusterAddress(config);
  return cluster === undefined ? undefined : `the listener has cluster_address ${cluster}`;
}

/** False for loopback, and for an IP address that only one pod or node has. */
function isOpen(address: string): boolean {
  const host = address.replace(/:\d+$/, "").replace(/^\[|\]$/g, "");
  return ["", "::", "0.0.0.0"].includes(host) || (!isLoopback(host) && isIP(host) === 0);
}

function textOf(fields: ConfigBlock["fields"], name: string): string | undefined {
  const value = field(fields, name);
  const text = value instanceof Templated ? value.raw : value;
  return typeof text === "string" ? text : undefined;
}

function clusterAddress(block: ConfigBlock): string {
  const text =
    field(block.fields, "address") === undefined ? DEFAULT_ADDRESS : textOf(block.fields, "address");
  const host = /^(.*):\d{1,5}$/.exec(text ?? "")?.[1];
  // Templated text is copied into the same kind of string, so it must not end that string.
  if (host === undefined || /[\p{Cc}\\"]/u.test(host)) {
    throw refusal(
      `the listener (${block.where}) has no readable host and port in its address, so it is not clear where the other nodes reach it`,
      "Add its cluster_address: the same host, and port 8201",
    );
  }
  return `${host}:8201`;
}
