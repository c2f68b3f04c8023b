// Finds the listener that this program reaches. A port-forward ends on the pod's loopback, while the followers connect
// to the pod's address, so the two may reach different listeners.
import { isLoopback } from "../../cluster/environmentProxy.ts";
import { clean } from "../../text/text.ts";
import { listenerAddress, splitAddress } from "./clusterAddress.ts";
import type { ConfigBlock, ServerConfig } from "./configBlocks.ts";
import { apiListener, listenerTls, tcpListeners, type ListenerTls } from "./serverConfig.ts";

/** The hosts of a listener that accepts a connection from each loopback address. A container runtime tries IPv4 first. */
const HOSTS_BY_PEER: Readonly<Record<string, readonly string[]>> = {
  "127.0.0.1": ["127.0.0.1", "localhost", "", "0.0.0.0", "[::]"],
  "::1": ["[::1]"],
};

export interface ForwardedListener {
  readonly block: ConfigBlock;
  /** The address from which the listener sees a port-forward connect. */
  readonly peer: string;
}

/** Two listeners of which only one uses TLS. */
export interface MixedTls {
  /** The address of the listener that this program reaches. */
  readonly loopback: string;
  /** The address of the listener that other pods reach. */
  readonly other: string;
  readonly loopbackHasTls: boolean;
}

/** Returns the listener that accepts a port-forward to port 8200, or undefined if none is known to. */
export function forwardedListener(config: ServerConfig): ForwardedListener | undefined {
  return Object.entries(HOSTS_BY_PEER).flatMap(([peer, hosts]) =>
    tcpListeners(config)
      .filter((block) => hosts.some((host) => listenerAddress(block) === `${host}:8200`))
      .map((block) => ({ block, peer })),
  )[0];
}

/** Returns the TLS settings that the config key `tls` has to match. */
export function forwardedTls(config: ServerConfig): ListenerTls {
  const [api, forwarded] = [listenerTls(config), listenerTls(config, forwardedListener(config)?.block)];
  return api.enabled === forwarded.enabled ? api : forwarded;
}

/** Returns the listeners for this program and for the followers, if only one of them uses TLS. */
export function mixedTls(config: ServerConfig): MixedTls | undefined {
  const forwarded = forwardedListener(config)?.block;
  const other = listenerAddress(apiListener(config));
  if (forwarded === undefined || isLoopback(splitAddress(other).host)) return undefined;
  const loopbackHasTls = listenerTls(config, forwarded).enabled;
  return loopbackHasTls === listenerTls(config).enabled
    ? undefined
    : { loopback: listenerAddress(forwarded), other: clean(other), loopbackHasTls };
}
