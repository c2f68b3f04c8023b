import type { KubeConfig } from "./kubernetesLibrary.ts";
import * as http from "node:http";
import * as https from "node:https";
import { forgetCredential, PluginError } from "./credentialPlugin.ts";
import { StringDecoder } from "node:string_decoder";
import { ApiAgent, isReset, MAX_ATTEMPTS } from "./link/apiAgent.ts";

const MAX_REPLY_BYTES = 64 * 1024 * 1024;
/**
 * The maximum length of one line of a streamed response. It is generous, because etcd stores no object larger
 * than 1.5 MiB.
 */
const MAX_LINE_LENGTH = 8 * 1024 * 1024;
const REQUEST_TIMEOUT_MS = 20_000;

export type Query = Record<string, string>;

/** A request to the Kubernetes API server failed. A `status` of 0 means that there was no response. */
export class KubeError extends Error {
  override readonly name = "KubeError";
  /** Set if the API server has asked for a repetition after this time, and the request is safe to repeat. */
  declare retryAfterSeconds?: number;
  readonly status: number;
  readonly reason: string;
  constructor(message: string, status: number, reason: string, options?: ErrorOptions) {
    super(message, options);
    this.status = status;
    this.reason = reason;
  }
}

/**
 * Returns true for an error that may go away on a retry, such as one from a restarting control plane. A wait
 * that has timed out is not transient.
 */
export function isTransient(error: unknown): boolean {
  if (!(error instanceof KubeError) || error.reason === "Timeout") return false;
  return error.status === 0 || error.status === 429 || error.status >= 500;
}

/** One request to the API server. */
export interface ApiCall {
  readonly method: string;
  readonly path: string;
  readonly query?: Query;
  readonly body?: object;
  readonly contentType?: string;
  readonly timeoutMs?: number;
  /** Ends the request early. */
  readonly signal?: AbortSignal;
}

/**
 * Returns true for requests that are safe to repeat: reads, dry runs and permission checks
 * (SelfSubjectAccessReview).
 */
export function changesNothing({ method, path, query }: ApiCall): boolean {
  return method === "GET" || query?.["dryRun"] === "All" || path.endsWith("/selfsubjectaccessreviews");
}

const agents = (keepAlive: boolean) => ({
  https: new ApiAgent({ keepAlive, maxSockets: 32 }),
  http: new http.Agent({ keepAlive, maxSockets: 32 }),
});

/**
 * Sends HTTP requests to the API server with the kubeconfig's credentials, and limits the time and the size
 * of each response.
 */
export class KubeTransport {
  /** The duration of the quickest successful request so far, in milliseconds. */
  quickestMs: number | undefined;
  private readonly readAgents = agents(true);
  /**
   * The agents for writes, which open a new connection for each request. A reused connection may just have
   * been closed by the server, and a write that fails that way cannot be retried safely.
   */
  private readonly writeAgents = agents(false);
  private readonly server: string;
  /**
   * A function that aborts each open request through the kubeconfig's proxy. These requests do not use the
   * agents above, so destroying the agents does not end them.
   */
  private readonly proxyRequests = new Set<(cause: Error) => void>();
  private readonly proxied: boolean;
  private readonly hasPlugin: boolean;
  private closed = false;
  private readonly config: KubeConfig;

  constructor(config: KubeConfig) {
    this.config = config;
    const server = config.getCurrentCluster()?.server;
    if (server === undefined) throw new Error(noClusterMessage(config));
    this.server = server;
    this.proxied = usesProxy(config);
    this.hasPlugin = config.getCurrentUser()?.exec !== undefined;
  }

  /**
   * Aborts all open requests and rejects later ones, so that an unresponsive API server cannot keep this
   * process alive.
   */
  close(): void {
    this.closed = true;
    this.dropConnections();
  }

  /** Aborts all open requests. Later requests open new connections. */
  dropConnections(): void {
    for (const agent of [this.readAgents, this.writeAgents].flatMap(Object.values<http.Agent>))
      agent.destroy();
    for (const end of this.proxyRequests) end(new Error("the client is closed"));
  }

  /** Sends a request and returns the whole response as text. @throws KubeError */
  async send(call: ApiCall): Promise<string> {
    const chunks: Buffer[] = [];
    let bytes = 0;
    const started = performance.now();
    await this.open(call, (chunk) => {
      bytes += chunk.length;
      if (bytes > MAX_REPLY_BYTES)
        throw new KubeError(`${call.method} ${call.path}: reply over 64 MiB`, 0, "TooLarge");
      chunks.push(chunk);
      return true;
    });
    this.quickestMs = Math.min(this.quickestMs ?? Infinity, performance.now() - started);
    return Buffer.concat(chunks).toString("utf8");
  }

  /** Calls `onLine` for each line of a streamed reply until it returns false or the stream ends. @throws KubeError */
  async lines(call: ApiCall, onLine: (line: string) => boolean): Promise<void> {
    // A character of several bytes may arrive in two chunks.
    const decoder = new StringDecoder("utf8");
    let rest = "";
    await this.open(call, (chunk) => {
      rest += decoder.write(chunk);
      const lines = rest.split("\n");
      rest = lines.pop() ?? "";
      if (rest.length > MAX_LINE_LENGTH)
        throw new KubeError(`${call.method} ${call.path}: a line over 8 MiB`, 0, "TooLarge");
      return lines.filter((line) => line !== "").every(onLine);
    });
  }

  /**
   * Adds the kubeconfig's credentials to a request. A failure is reported as a transient error, like an API
   * server that does not respond, because a credential plugin may succeed on the next try.
   */
  private async applyCredentials(options: https.RequestOptions): Promise<void> {
    try {
      await this.config.applyToHTTPSOptions(options);
    } catch (error) {
      // Only the message of a PluginError is safe to show. Any other message may contain a credential.
      const user = this.config.getCurrentUser()?.name ?? "";
      const why =
        error instanceof PluginError
          ? error.message
          : `the credentials of the kubeconfig's user "${user}" cannot be used. Any kubectl command with the same context shows why`;
      throw new KubeError(why, 0, "NoCredentials");
    }
  }

  private async open(call: ApiCall, onChunk: (chunk: Buffer) => boolean, attempt = 1): Promise<void> {
    if (this.closed) throw new KubeError(`${call.method} ${call.path}: the client is closed`, 0, "Timeout");
    // The API server's address may include a path prefix, for example behind Rancher.
    const url = new URL(this.server.replace(/\/$/, "") + call.path);
    for (const [key, value] of Object.entries(call.query ?? {})) url.searchParams.set(key, value);
    const timeout = call.timeoutMs ?? REQUEST_TIMEOUT_MS;
    const ownAgents = changesNothing(call) ? this.readAgents : this.writeAgents;
    const options: https.RequestOptions = {
      method: call.method,
      agent: ownAgents.https,
      headers: {},
      // The Kubernetes client library passes this on to the agent with which it connects to a proxy.
      timeout,
    };
    await this.applyCredentials(options);
    // The library has replaced the agent with its own. Restore this class's agent, which can reuse
    // connections. With a proxy, keep the library's agent, because only that one can connect through the
    // proxy. It also contains the credentials, which may change, so each request gets a new one.
    if (!this.proxied) options.agent = url.protocol === "https:" ? ownAgents.https : ownAgents.http;
    const payload = call.body === undefined ? undefined : Buffer.from(JSON.stringify(call.body));
    const headers = { ...options.headers, accept: "application/json" } as http.OutgoingHttpHeaders;
    if (payload !== undefined) {
      headers["content-type"] = call.contentType ?? "application/json";
      headers["content-length"] = payload.length;
    }
    const label = `${call.method} ${call.path}`;
    let mayRepeat = attempt < MAX_ATTEMPTS;
    await new Promise<void>((resolve, reject) => {
      const fail = (cause: Error) =>
        reject(
          cause instanceof KubeError
            ? cause
            : new KubeError(`${label}: no answer from the API server (${cause.message})`, 0, "NoAnswer", {
                cause,
              }),
        );
      const request = (url.protocol === "https:" ? https : http).request(
        url,
        { ...options, headers, ...(call.signal && { signal: call.signal }) },
        (response) => {
          const status = response.statusCode ?? 0;
          const errors: Buffer[] = [];
          response.on("data", (chunk: Buffer) => {
            if (status >= 400) {
              if (errors.length < 64) errors.push(chunk);
              return;
            }
            try {
              if (!onChunk(chunk)) {
                resolve();
                request.destroy();
              }
            } catch (error) {
              request.destroy();
              fail(error as Error);
            }
          });
          response.on("end", () => {
            if (status < 400) return resolve();
            if (status !== 401 || !this.hasPlugin)
              return reject(withRetryAfter(statusError(label, status, errors), call, response));
            forgetCredential(this.config);
            reject(tokenRejectedError(label));
          });
          response.on("error", fail);
          response.on("aborted", () => fail(new Error("connection closed in mid-reply")));
        },
      );
      if (this.proxied) {
        // Destroying a request that is still waiting for its connection emits no error, so reject explicitly.
        const end = (cause: Error) => {
          mayRepeat = false;
          fail(cause);
          request.destroy();
        };
        this.proxyRequests.add(end);
        request.once("close", () => this.proxyRequests.delete(end));
      }
      request.setTimeout(timeout, () => request.destroy(new Error("timed out")));
      // Until a request has its connection, nothing of it has been sent, so even a write can be repeated.
      request.once("socket", () => (mayRepeat = false));
      request.on("error", (error) => {
        if (mayRepeat && isReset(error)) resolve(this.open(call, onChunk, attempt + 1));
        else fail(error);
        mayRepeat = false;
      });
      request.end(payload);
    });
  }
}

function noClusterMessage(config: KubeConfig): string {
  const context = config.getCurrentContext();
  const what = context ? `no cluster for its context "${context}"` : "no current context";
  const names = config
    .getContexts()
    .map(({ name }) => name)
    .join(", ");
  return `the kubeconfig has ${what}. Set openbao-migration:context to one of its contexts: ${names || "it has none"}`;
}

/**
 * Returns true if the kubeconfig's current cluster is reached through a proxy.
 * @throws Error if its `proxy-url` is not usable
 */
function usesProxy(config: KubeConfig): boolean {
  const cluster = config.getCurrentCluster();
  if (cluster?.proxyUrl === undefined || cluster.proxyUrl === "") return false;
  const scheme = /^([a-z][a-z0-9+.-]*):\/\/./i.exec(cluster.proxyUrl)?.[1]?.toLowerCase();
  if (["http", "https", "socks5", "socks5h"].includes(scheme ?? "")) return true;
  // Show only the scheme, because the URL may contain a password.
  throw new Error(
    `the kubeconfig's cluster "${cluster.name}" has a "proxy-url" of scheme "${scheme ?? "none"}", expected http://, ` +
      "https:// or socks5:// with a host. Correct it, or remove it if the API server is reached without a proxy. Without " +
      "a proxy-url, HTTPS_PROXY and NO_PROXY apply",
  );
}

/**
 * Creates the error for a rejected token of a credential plugin. The error is transient, because the token
 * may have expired during the request, and the next request gets a new token.
 */
function tokenRejectedError(label: string): KubeError {
  const why = "HTTP 401 Unauthorized: the API server refuses the token of the kubeconfig's credential plugin";
  return new KubeError(`${label}: ${why}`, 0, "NoCredentials");
}

/** After HTTP 429, a write has had no effect. After a server error it may have, so only client-go repeats it then. */
function withRetryAfter(error: KubeError, call: ApiCall, { headers }: http.IncomingMessage): KubeError {
  const seconds = headers["retry-after"] ?? "";
  const isSafe = error.status === 429 || (error.status >= 500 && changesNothing(call));
  if (isSafe && /^\d+$/.test(seconds)) error.retryAfterSeconds = Number(seconds);
  return error;
}

function statusError(label: string, status: number, body: Buffer[]): KubeError {
  let message = "";
  let reason = "";
  try {
    const parsed = JSON.parse(Buffer.concat(body).toString("utf8")) as { message?: string; reason?: string };
    message = parsed.message ?? "";
    reason = parsed.reason ?? "";
  } catch {
    // A proxy may respond without a Kubernetes Status object. The message then has only the HTTP status code.
  }
  return new KubeError(`${label}: HTTP ${status} ${reason} ${message}`.trim(), status, reason);
}
