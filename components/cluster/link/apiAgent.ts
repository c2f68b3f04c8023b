// Each write and each port-forward gets a connection that has never been used, and each watch uses one up. From a
// distant machine, the handshakes of TCP and TLS would triple the time of those requests. So connections to a distant
// API server are opened shortly before they are needed.
import * as https from "node:https";
import * as tls from "node:tls";

/** A server that has completed a handshake within this time is near, and gets no spare connections. */
const NEAR_HANDSHAKE_MS = 50;
/** About the number of requests that a step sends at once. */
const SPARES = 8;
/** A spare is closed after this time, before a server or load balancer gives up waiting for its first request. */
const SPARE_LIFE_MS = 4_000;

/** The unused connections to one server, with one set of certificates. */
class SpareConnections {
  private readonly spares = new Set<tls.TLSSocket>();
  private readonly options: tls.ConnectionOptions;
  private isNear = false;
  private refill: NodeJS.Timeout | undefined;

  constructor(options: tls.ConnectionOptions) {
    // The certificates and the key are parsed only once. Each request sets its own timeout.
    this.options = { ...options, timeout: 0, secureContext: tls.createSecureContext(options) };
  }

  take(): tls.TLSSocket {
    // Data on an unused connection is a server's notice that it is closing it, such as HTTP 408.
    const socket = [...this.spares].find((one) => one.readable && one.readableLength === 0) ?? this.open();
    this.spares.delete(socket);
    // The delay gives the first handshake the time to show that the server is near.
    this.refill ??= setTimeout(() => this.openSpares(), NEAR_HANDSHAKE_MS).unref();
    return socket.ref();
  }

  discard(): void {
    clearTimeout(this.refill);
    this.refill = undefined;
    for (const spare of this.spares) spare.destroy();
    this.spares.clear();
  }

  private openSpares(): void {
    this.refill = undefined;
    while (!this.isNear && this.spares.size < SPARES) {
      const spare = this.open().unref();
      this.spares.add(spare);
      setTimeout(() => this.spares.delete(spare) && spare.destroy(), SPARE_LIFE_MS).unref();
    }
  }

  private open(): tls.TLSSocket {
    const socket = tls.connect(this.options).setNoDelay();
    const started = performance.now();
    socket.once("secureConnect", () => (this.isNear ||= performance.now() - started < NEAR_HANDSHAKE_MS));
    // Whatever has broken this connection has probably broken the spares, too.
    return socket.on("error", () => this.discard());
  }
}

/**
 * Returns true for the error with which Node fails a request, before it sends anything, if the connection has unread
 * bytes. A spare has some if its handshake or a session ticket has just arrived. That error discards all spares, so a
 * second attempt gets a new connection. A connection that breaks later gives the same error.
 */
export function isReset(error: unknown): boolean {
  return (error as NodeJS.ErrnoException | undefined)?.code === "ECONNRESET";
}

/**
 * The most attempts for a request that Node fails before sending it (see `isReset`), and for opening a port-forward. Through
 * a proxy, the TLS handshake of each new connection can cause that failure, so a second attempt is not always enough.
 */
export const MAX_ATTEMPTS = 10;

export interface ApiRequestOptions extends https.RequestOptions {
  /**
   * The IP address that the server's certificate must contain. A request cannot bring its own `checkServerIdentity`,
   * because Node would then never reuse its connection.
   */
  expectedAddress?: string;
}

/** Node refuses to send an IP address as the TLS server name. Like kubectl, these options send none, and check the address. */
export function addressCheck(address: string): tls.ConnectionOptions {
  return {
    servername: "",
    checkServerIdentity: (_host, certificate) => tls.checkServerIdentity(address, certificate),
  };
}

/** The key is the agent's name for a pool of connections, which includes the address and all TLS settings. */
const pools = new Map<string, SpareConnections>();

/** An agent for direct connections to the API server. All such agents of a process share their spare connections. */
export class ApiAgent extends https.Agent {
  override getName(options?: ApiRequestOptions): string {
    return `${super.getName(options)}:${options?.expectedAddress ?? ""}`;
  }

  override createConnection(options: ApiRequestOptions): tls.TLSSocket {
    const name = this.getName(options);
    const check = options.expectedAddress === undefined ? {} : addressCheck(options.expectedAddress);
    const pool = pools.get(name) ?? new SpareConnections({ ...(options as tls.ConnectionOptions), ...check });
    pools.set(name, pool);
    return pool.take();
  }

  /** Also closes the spares, because one that is still connecting would keep the process alive. */
  override destroy(): void {
    for (const pool of pools.values()) pool.discard();
    super.destroy();
  }
}
