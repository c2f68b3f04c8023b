import { PortForward, type KubeConfig } from "./kubernetesLibrary.ts";
import { setMaxListeners } from "node:events";
import * as http from "node:http";
import { Duplex, PassThrough, Writable } from "node:stream";
import * as tls from "node:tls";
import { identityError } from "./certificateNames.ts";
import { docsPath } from "../config/commands.ts";
import { ApiAgent, isReset, MAX_ATTEMPTS } from "./link/apiAgent.ts";

/** The most requests that are sent to one pod at a time. Each needs a port-forward of its own. */
export const MAX_PORT_FORWARDS = 64;

/** The part of a WebSocket that is used here. */
interface WebSocketLike {
  send(data: Buffer, callback: (error?: Error) => void): void;
  close(): void;
  pause(): void;
  resume(): void;
  on(event: "close" | "error", listener: (error?: Error) => void): void;
}

/**
 * A TCP connection to a port of a pod, tunnelled through the API server's port-forward and exposed as an
 * in-process stream. No local port is opened. The traffic does not appear in the API server's audit log,
 * unlike the arguments of `kubectl exec`.
 */
export class PodSocket extends Duplex {
  private socket: WebSocketLike | undefined;

  constructor() {
    // A connection that the pod has ended must close, or http.Agent would keep it and send a later request into it.
    super({ allowHalfOpen: false });
    // An error such as "connection refused" may arrive before the caller has added an error listener, and an
    // unhandled error would end the process. Listeners that are added later still receive errors.
    this.on("error", () => undefined);
  }

  attach(socket: WebSocketLike): void {
    this.socket = socket;
    // The pod may already have refused the connection. Close the port-forward then, because it would keep the
    // process alive.
    if (this.destroyed) socket.close();
    socket.on("close", () => this.push(null));
    socket.on("error", (error) => this.destroy(error));
  }

  /** The stream to which the port-forward writes the data from the pod. */
  readonly fromPod = new Writable({
    write: (chunk: Buffer, _encoding, callback) => {
      // Apply backpressure. Otherwise a snapshot that arrives faster than the disk can write it would fill
      // the memory.
      if (chunk.length > 0 && !this.push(chunk)) this.socket?.pause();
      callback();
    },
  });

  /**
   * The stream to which the port-forward writes its own errors, such as "connection refused" inside the pod.
   */
  readonly failures = new Writable({
    write: (chunk: Buffer, _encoding, callback) => {
      if (chunk.length > 0) this.destroy(new Error(`port-forward: ${chunk.toString("utf8").slice(0, 300)}`));
      callback();
    },
  });

  override _read(): void {
    this.socket?.resume();
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, callback: (error?: Error | null) => void): void {
    if (this.socket === undefined) return callback(new Error("port-forward is not open yet"));
    this.socket.send(Buffer.concat([Buffer.from([0]), chunk]), callback);
  }

  override _final(callback: () => void): void {
    // Leave the WebSocket open, because closing it now would truncate the response. The server ends the
    // connection.
    callback();
  }

  override _destroy(error: Error | null, callback: (error?: Error | null) => void): void {
    // Resume first, because a paused WebSocket would never receive the reply to its close frame.
    this.socket?.resume();
    this.socket?.close();
    callback(error);
  }

  // http.Agent calls the following methods on its sockets, so they must exist.
  setKeepAlive(): this {
    return this;
  }
  setNoDelay(): this {
    return this;
  }
  setTimeout(): this {
    return this;
  }
  ref(): this {
    return this;
  }
  unref(): this {
    return this;
  }
}

/**
 * The TLS settings for connecting to OpenBao's listener. Its certificate is always verified against `ca` and
 * `servername`.
 */
export interface PodTls {
  /**
   * The CA certificate in PEM format. No other CA is trusted, not even the system's. It may be an
   * intermediate CA, which the `bao` CLI and retry_join also accept.
   */
  readonly ca: string;
  /** Name that must be in the certificate. */
  readonly servername: string;
}

/** Returns a config whose port-forwards use spare connections. Only the library's agent can connect through a proxy. */
function withApiAgent(config: KubeConfig): KubeConfig {
  const cluster = config.getCurrentCluster();
  if (cluster?.proxyUrl || !cluster?.server.startsWith("https://")) return config;
  const direct = Object.create(config) as KubeConfig;
  direct.applyToHTTPSOptions = async (options) => {
    await config.applyToHTTPSOptions(options);
    options.agent = new ApiAgent();
  };
  return direct;
}

/** Opens one connection to `port` of the pod. @throws Error when the API server refuses the port-forward. */
export async function openPodSocket(config: KubeConfig, namespace: string, pod: string, port: number) {
  const stream = new PodSocket();
  // The input stream stays empty. `_write` sends the WebSocket frames itself, so that it knows when each
  // frame has been sent.
  const open = (attempt: number): Promise<unknown> =>
    new PortForward(withApiAgent(config))
      .portForward(namespace, pod, [port], stream.fromPod, stream.failures, new PassThrough())
      // The library rejects with the WebSocket's error event, which contains the error.
      .catch((event: { error?: unknown }) => {
        if (attempt < MAX_ATTEMPTS && isReset(event.error)) return open(attempt + 1);
        throw event;
      });
  stream.attach((await open(1)) as WebSocketLike);
  return stream;
}

/**
 * Returns an http.Agent that connects to a port of a pod through port-forwards.
 * @param identify returns the TLS settings, if the pod has TLS. Nothing is sent before it returns, or if it throws
 * @param permit no port-forward is opened before it returns, or if it throws
 */
export function podAgent(
  config: KubeConfig,
  namespace: string,
  pod: string,
  port: number,
  identify?: () => Promise<PodTls | undefined>,
  permit?: () => Promise<void>,
): http.Agent {
  return streamAgent(`${pod}:${port} in ${namespace}`, async (closed) => {
    await permit?.();
    const opening = openPodSocket(config, namespace, pod, port);
    const [trust, raw] = await Promise.all([identify?.(), opening]).catch((error: unknown) => {
      opening.then((socket) => socket.destroy()).catch(() => undefined);
      throw error;
    });
    if (raw.errored !== null) throw raw.errored;
    return trust === undefined ? raw : startTls(raw, trust, closed);
  });
}

/**
 * Starts TLS on an open stream.
 * @param closed aborts a handshake in progress. A frozen server never completes the handshake, and the open
 * stream would keep the process alive
 * @throws Error if the certificate is not valid. The stream is then closed
 */
export function startTls(raw: Duplex, { ca, servername }: PodTls, closed?: AbortSignal): Promise<Duplex> {
  const abort = (): void => void raw.destroy();
  closed?.addEventListener("abort", abort);
  if (closed?.aborted === true) abort();
  return new Promise<Duplex>((resolve, reject) => {
    // `rejectUnauthorized` is set explicitly, so that the variable NODE_TLS_REJECT_UNAUTHORIZED cannot turn
    // off certificate verification.
    const check = {
      servername,
      ca,
      rejectUnauthorized: true,
      allowPartialTrustChain: true,
      checkServerIdentity: identityError,
    };
    const wrapped = tls.connect({ socket: raw, ...check });
    wrapped.once("secureConnect", () => resolve(wrapped));
    wrapped.once("error", (cause) => {
      raw.destroy();
      reject(new Error(`TLS with the server "${servername}" failed: ${cause.message} [F61]`, { cause }));
    });
    // A server without TLS may just close the connection.
    wrapped.once("close", () =>
      reject(
        new Error(
          `TLS with the server "${servername}" failed: it closed the connection; is its listener without TLS? [F61]`,
        ),
      ),
    );
  }).finally(() => closed?.removeEventListener("abort", abort));
}

/**
 * Returns an http.Agent that uses the streams that `connect` opens as its sockets. A stream that opens after
 * the agent was destroyed is closed immediately, because it would keep the process alive.
 * @param where the pod and port, for error messages
 * @param connect receives a signal that is aborted when the agent is destroyed
 */
export function streamAgent(where: string, connect: (closed: AbortSignal) => Promise<Duplex>): http.Agent {
  const agent = new http.Agent({ keepAlive: true, maxSockets: MAX_PORT_FORWARDS });
  const destroy = agent.destroy.bind(agent);
  const closing = new AbortController();
  // Every pending connection listens to this signal, and many can pile up while a server is frozen. So turn
  // off Node's listener limit.
  setMaxListeners(0, closing.signal);
  agent.destroy = () => {
    closing.abort();
    destroy();
  };
  agent.createConnection = ((_options: unknown, callback: (error: Error | null, stream?: Duplex) => void) => {
    connect(closing.signal).then(
      (stream) => {
        if (!closing.signal.aborted) return callback(null, stream);
        stream.destroy();
        callback(new Error(`no connection to ${where} (the client is closed)`));
      },
      (cause: unknown) =>
        callback(new Error(`no connection to ${where} (${describeFailure(cause)})`, { cause })),
    );
    return undefined;
  }) as unknown as typeof agent.createConnection;
  return agent;
}

function describeFailure(cause: unknown): string {
  const message = (cause as { message?: unknown })?.message;
  // This message text is the only indication that the user lacks the permission to port-forward (F59).
  if (typeof message === "string" && message.endsWith("server response: 403"))
    return `HTTP 403: a port-forward needs the permissions get and create on pods/portforward; see ${docsPath("role.yaml")}`;
  return typeof message === "string" && message !== "" ? message : "the API server closed the connection";
}
