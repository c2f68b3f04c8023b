import { lookup } from "node:dns/promises";
import { Agent, request, type IncomingMessage } from "node:http";
import { Agent as TlsAgent } from "node:https";
import { text } from "node:stream/consumers";
import type { SecureContext } from "node:tls";

const ADDRESS_LIFETIME_MS = 5_000;
/**
 * Timeout for opening a connection. A Service without endpoints may not answer at all, and pending
 * connections would all arrive at once after an outage.
 */
const CONNECT_MS = 500;
/** The Go client keeps one more idle connection to a host than its machine has cores. */
const IDLE_CONNECTIONS = 3;
const ERROR_KINDS: Readonly<Record<string, string>> = {
  ECONNREFUSED: "refused",
  ERR_TLS_CERT_ALTNAME_INVALID: "certificate",
};

/** The result of one HTTP call. */
export interface Answer {
  /** HTTP status; 0 when no answer came. */
  readonly code: number;
  readonly body: string;
  /**
   * The kind of failure: dns, refused, timeout, certificate (it does not cover the address), cut (the connection
   * broke) or status (not HTTP 200).
   */
  readonly why?: string;
  /** HOST:PORT of the server to which a standby redirects the client. */
  readonly redirect?: string;
  /** Set if an earlier call has used the same connection. */
  readonly isReused?: true;
}

export interface CallerOptions {
  readonly token: string;
  readonly timeoutMs: number;
  /** TLS context that trusts the CA of the server's certificate. Absent for a listener without TLS. */
  readonly trust?: SecureContext | undefined;
  /** Whether each call opens a new connection. @default false */
  readonly newConnections?: boolean;
}

/** An HTTP client with its own pool of connections. As in OpenBao's Go client, these stay open between calls. */
export class Caller {
  private readonly agent: Agent;
  readonly address: string;
  private readonly options: CallerOptions;

  /** @param address HOST:PORT */
  constructor(address: string, options: CallerOptions) {
    this.address = address;
    this.options = options;
    const pool = { keepAlive: options.newConnections !== true, maxFreeSockets: IDLE_CONNECTIONS };
    const { trust } = options;
    this.agent = trust === undefined ? new Agent(pool) : new TlsAgent({ ...pool, secureContext: trust });
  }

  /** @param address the HOST:PORT to call after a redirect */
  async call(
    method: string,
    path: string,
    body: string = "",
    address: string = this.address,
  ): Promise<Answer> {
    const { token, timeoutMs, trust } = this.options;
    const { protocol, hostname, port } = new URL(`${trust === undefined ? "http" : "https"}://${address}`);
    const host = await resolve(hostname);
    if (host === undefined) return { code: 0, body: "", why: "dns" };
    // Node checks the certificate against the name in the Host header.
    const headers = { host: address, "x-vault-token": token, "x-vault-request": "true" };
    const call = request({ agent: this.agent, protocol, host, port, method, path, headers });
    let hasTimedOut = false;
    const timeOut = (): void => {
      hasTimedOut = true;
      call.destroy();
    };
    const timers = [
      setTimeout(timeOut, timeoutMs),
      // Check only after pending I/O events are handled: on a busy machine, the timer may fire before Node
      // notices the established connection.
      setTimeout(() => setImmediate(() => call.socket?.connecting === true && timeOut()), CONNECT_MS),
    ];
    try {
      const response = await new Promise<IncomingMessage>((answered, failed) =>
        call.on("response", answered).on("error", failed).end(body),
      );
      return { ...(await answerOf(response)), ...(call.reusedSocket && { isReused: true }) };
    } catch (error) {
      const kind = ERROR_KINDS[(error as NodeJS.ErrnoException).code ?? ""] ?? "cut";
      return { code: 0, body: "", why: hasTimedOut ? "timeout" : kind };
    } finally {
      timers.forEach(clearTimeout);
    }
  }

  /** Closes all connections. The next call opens a new one. */
  disconnect(): void {
    this.agent.destroy();
  }
}

/** Parses the JSON body of a successful answer. For any other answer, it returns an empty object. */
export function bodyOf<T>({ code, body }: Answer): Partial<T> {
  return code === 200 ? (JSON.parse(body) as Partial<T>) : {};
}

async function answerOf(response: IncomingMessage): Promise<Answer> {
  const { statusCode: code = 0, headers } = response;
  const redirect = code === 307 ? /^https?:\/\/([^/]+)/.exec(headers.location ?? "")?.[1] : undefined;
  return {
    code,
    body: await text(response),
    ...(code !== 200 && { why: "status" }),
    ...(redirect !== undefined && { redirect }),
  };
}

const resolved = new Map<string, { address?: string; lookup?: Promise<void> | undefined; atMs: number }>();

/**
 * Returns the cached IP address, and refreshes it in the background. A Service keeps its address, so a call
 * waits only for the first lookup.
 */
async function resolve(host: string): Promise<string | undefined> {
  const known = resolved.get(host) ?? { atMs: 0 };
  resolved.set(host, known);
  if (known.address === undefined || Date.now() - known.atMs > ADDRESS_LIFETIME_MS) {
    known.lookup ??= lookup(host, { family: 4 })
      .then(({ address }) => void (known.address = address))
      .catch(() => undefined)
      .finally(() => {
        known.atMs = Date.now();
        known.lookup = undefined;
      });
  }
  if (known.address === undefined) await known.lookup;
  return known.address;
}
