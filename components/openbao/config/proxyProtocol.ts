// Tells which peers a listener with proxy_protocol_behavior = "deny_unauthorized" denies. The first connection from such
// a peer closes the listener until the server is restarted, because OpenBao's policy returns an error that ends
// http.Server.Serve (proxyutil.go, in 2.4.0 and 2.6.2). The other behaviours serve every peer, also without a PROXY header.
import { isIP } from "node:net";
import { rangeContains } from "../../cluster/environmentProxy.ts";
import { field, type ConfigBlock } from "./configBlocks.ts";

export const DENY_SETTING = 'proxy_protocol_behavior = "deny_unauthorized"';

/** The addresses that the chart writes in place of POD_IP and HOST_IP. */
export interface PodAddresses {
  readonly podIP?: string | undefined;
  readonly hostIP?: string | undefined;
}

/** Returns the addresses and ranges that the listener admits, or undefined if it admits every peer. */
export function admittedPeers({ fields }: ConfigBlock): string[] | undefined {
  if (field(fields, "proxy_protocol_behavior") !== "deny_unauthorized") return undefined;
  // The server takes a list, or a string with commas or a JSON array. It ignores the port of an entry.
  return [field(fields, "proxy_protocol_authorized_addrs")]
    .flat()
    .flatMap((value) => (typeof value === "string" ? (value.match(/[^\s,"]+/g) ?? []) : []))
    .map((entry) => entry.replace(/^(\[.*\]|[^:]*):\d+$/, "$1").replace(/[[\]]/g, ""))
    .filter((entry) => entry !== "");
}

/**
 * Returns true if a connection from `peer` would close the listener. An entry that cannot be read admits nobody.
 * @param admitted the result of `admittedPeers`
 * @param server the pod of the listener
 */
export function deniesPeer(
  admitted: readonly string[] | undefined,
  peer: string,
  { podIP = "", hostIP = "" }: PodAddresses = {},
): boolean {
  const admits = (entry: string): boolean => {
    const range = entry.replace("POD_IP", podIP).replace("HOST_IP", hostIP);
    // For Node, ::/0 also contains the IPv4 addresses. For OpenBao, it does not.
    return isIP(range.split("/")[0]!) === isIP(peer) && rangeContains(range, peer);
  };
  return admitted !== undefined && !admitted.some(admits);
}

/** Returns the clause that says why `peer`, which may have a description, must not connect. */
export function describeDenial(peer: string): string {
  return `the listener has ${DENY_SETTING}, and its proxy_protocol_authorized_addrs do not include ${peer}. OpenBao closes that listener for all clients as soon as it denies one connection`;
}

/** Returns the advice to make the listener admit `peers`. */
export function admitPeers(peers: string): string {
  return `In the server config, add ${peers} to proxy_protocol_authorized_addrs. Or set proxy_protocol_behavior = "allow_authorized", which serves every peer, but trusts the PROXY header only from that list.`;
}

export const POD_RANGE = "the address range of the cluster's pods";
