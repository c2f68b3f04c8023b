import { once } from "node:events";
import * as http from "node:http";
import type { Socket } from "node:net";
import { Writable, type Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { TLSSocket } from "node:tls";
import { mutating } from "../cluster/failpoint.ts";
import { textsAt, timeOf } from "../cluster/fields.ts";
import { reveal, type Credential } from "./keys/concealed.ts";
import { RateLimited, waitOutQuota, type QuotaWait } from "./quota/rateLimited.ts";
import { repeatAfterLoss } from "../cluster/link/linkWatch.ts";

const MAX_REPLY_BYTES = 64 * 1024 * 1024;
const DEFAULT_QUOTA_WAIT: QuotaWait = { limitMs: 120_000 };

/**
 * Thrown when a request gets no HTTP response, because the connection was refused, was interrupted or timed
 * out.
 */
export class OpenBaoUnreachable extends Error {
  override readonly name = "OpenBaoUnreachable";
}

/**
 * Wraps a request that changes OpenBao in `mutating`, so that tests can inject a failure there. An injected
 * failure is thrown as OpenBaoUnreachable.
 */
export function mutatingOpenBao<T>(label: string, send: () => Promise<T>): Promise<T> {
  return mutating(label, send, (message) => new OpenBaoUnreachable(message));
}

/** The cause of an OpenBaoUnreachable after a timeout. The server may be running but busy. */
export class NoAnswer extends Error {
  override readonly name = "NoAnswer";
}

/** Returns true if the request timed out, and false if the connection was refused or interrupted. */
export function isBusy(error: OpenBaoUnreachable): boolean {
  return error.cause instanceof NoAnswer;
}

export interface OpenBaoReply {
  readonly status: number;
  /** Parsed JSON, or undefined for an empty or non-JSON body. */
  readonly body: unknown;
  /** The subject alternative names of the server's certificate, in Node's format. Absent without TLS. */
  readonly certificateNames?: string;
  /** The time in the response's Date header, in milliseconds since 1970. It is rounded down to a second. */
  readonly serverTime?: number;
}

export interface OpenBaoCall {
  readonly token?: Credential;
  readonly body?: object;
  /**
   * The unencoded path of an OpenBao namespace, such as `team@x/child`, with or without a trailing slash.
   * @default the root namespace
   */
  readonly namespace?: string;
  /** Has OpenBao wrap the response, and keep it for this long. @default the response is not wrapped */
  readonly wrapSeconds?: number;
  /** Has a standby redirect the request, if it would otherwise forward it to the leader. @default false */
  readonly noForwarding?: boolean;
  /**
   * The request timeout. One is always needed, because a node that was given a wrong key never responds.
   * @default 15000
   */
  readonly timeoutMs?: number;
  /** Applies in addition to the client's own wait for a rate limit quota, which `timeoutMs` does not include. */
  readonly quotaWait?: QuotaWait;
}

/**
 * An HTTP client for one OpenBao node. It never connects through a Service, because a key must reach the node
 * that it is meant for (hazard I3).
 */
export interface OpenBao {
  /** The node's name, for use in messages. */
  readonly where: string;
  /**
   * Sends a request and returns the response, whatever its HTTP status. A rejection by a rate limit quota is
   * never returned, so that no caller can mistake it for the server's state: the request is repeated instead.
   * @throws OpenBaoUnreachable if no response arrives
   * @throws RateLimited if the quota keeps rejecting the request
   */
  request: (method: string, path: string, call?: OpenBaoCall) => Promise<OpenBaoReply>;
  close(): void;
}

/** A client that can send neither a token nor a body. */
export interface StatusClient extends Omit<OpenBao, "request"> {
  request: (
    method: "GET",
    path: string,
    call?: OpenBaoCall & { readonly token?: never; readonly body?: never },
  ) => Promise<OpenBaoReply>;
}

/**
 * Options for a streamed request, which uploads or downloads a snapshot without loading all of it into
 * memory.
 */
export interface OpenBaoStream {
  readonly token: Credential;
  /** The timeout for the whole transfer, in milliseconds. */
  readonly timeoutMs: number;
  /** The request body, and its length in `bytes` if that is known. @default no body */
  readonly body?: { readonly source: Readable; readonly bytes?: number };
  /** Receives the response body if the status is 200. @default the body is discarded */
  readonly sink?: Writable;
}

export interface StreamingOpenBao extends OpenBao {
  /**
   * Sends a streamed request and returns the HTTP status.
   * @throws OpenBaoUnreachable if the connection is interrupted or the timeout expires
   * @throws RateLimited if a quota rejects an upload, or keeps rejecting a download
   */
  stream(method: string, path: string, call: OpenBaoStream): Promise<number>;
}

/**
 * Returns the same client, typed as one that supports streaming.
 * @throws Error if the client cannot stream, which is a bug
 */
export function streaming(bao: OpenBao): StreamingOpenBao {
  if ("stream" in bao) return bao as StreamingOpenBao;
  throw new Error(`${bao.where}: this client cannot stream; this is a bug`);
}

/** Creates a client for an OpenBao server at a URL. Used for test servers on loopback. */
export function openBaoAt(url: string): StreamingOpenBao {
  const base = new URL(url);
  const agent = new http.Agent({ keepAlive: true, maxSockets: 16 });
  return new HttpOpenBao(base.host, agent, base.hostname, Number(base.port));
}

/**
 * Creates a client that uses an HTTP agent whose connections already lead to one node, such as `podAgent`.
 */
export function openBaoOver(agent: http.Agent, where: string, quotaWait?: QuotaWait): StreamingOpenBao {
  return new HttpOpenBao(where, agent, "127.0.0.1", 8200, quotaWait);
}

class HttpOpenBao implements StreamingOpenBao {
  private closed = false;
  readonly where: string;
  private readonly agent: http.Agent;
  private readonly host: string;
  private readonly port: number;
  private readonly quotaWait: QuotaWait;

  constructor(where: string, agent: http.Agent, host: string, port: number, quotaWait = DEFAULT_QUOTA_WAIT) {
    this.where = where;
    this.agent = agent;
    this.host = host;
    this.port = port;
    this.quotaWait = quotaWait;
  }

  request(method: string, path: string, call: OpenBaoCall = {}): Promise<OpenBaoReply> {
    return waitOutQuota([this.quotaWait, ...(call.quotaWait ? [call.quotaWait] : [])], async () => {
      const reply = await repeatAfterLoss(
        () => this.requestOnce(method, path, call),
        // Only the caller of a write can find out whether it has had its effect, and it does that with a read.
        (error) => error instanceof OpenBaoUnreachable && ["GET", "LIST"].includes(method),
      );
      if (isQuotaRejection(reply)) throw new RateLimited(this.where);
      return reply;
    });
  }

  stream(method: string, path: string, call: OpenBaoStream): Promise<number> {
    const send = async (): Promise<number> => {
      const status = await this.streamOnce(method, path, call);
      if (status === 429) throw new RateLimited(this.where);
      return status;
    };
    // An upload cannot be repeated, because its source has been consumed.
    return call.body === undefined ? waitOutQuota([this.quotaWait], send) : send();
  }

  private requestOnce(method: string, path: string, call: OpenBaoCall): Promise<OpenBaoReply> {
    // Do not throw OpenBaoUnreachable here, because callers that wait for a node would keep retrying on a
    // closed client.
    if (this.closed) return Promise.reject(new Error(`${this.where}: the client is closed`));
    const payload = call.body === undefined ? undefined : Buffer.from(JSON.stringify(call.body));
    const headers: http.OutgoingHttpHeaders = { "x-vault-request": "true" };
    if (call.token !== undefined) headers["x-vault-token"] = reveal(call.token);
    if (call.wrapSeconds !== undefined) headers["x-vault-wrap-ttl"] = `${call.wrapSeconds}s`;
    if (call.noForwarding === true) headers["x-vault-no-request-forwarding"] = "true";
    if (payload !== undefined) {
      headers["content-type"] = "application/json";
      headers["content-length"] = payload.length;
    }
    return new Promise((resolve, reject) => {
      const timeoutMs = call.timeoutMs ?? 15_000;
      const fail = (cause: Error) =>
        // The path may contain the name of a secret, so only its first segments are shown.
        reject(
          new OpenBaoUnreachable(`${this.where}: ${method} ${redactPath(path)}: ${cause.message}`, { cause }),
        );
      const request = http.request(
        {
          agent: this.agent,
          host: this.host,
          port: this.port,
          method,
          headers,
          path: addNamespace(call.namespace, path),
        },
        (response) => {
          const chunks: Buffer[] = [];
          const certificateNames = readCertificateNames(response.socket);
          let bytes = 0;
          response.on("data", (chunk: Buffer) => {
            bytes += chunk.length;
            if (bytes > MAX_REPLY_BYTES) request.destroy(new Error("reply over 64 MiB"));
            else chunks.push(chunk);
          });
          response.on("end", () => {
            clearTimeout(timer);
            const body = parse(Buffer.concat(chunks));
            const serverTime = timeOf(response.headers.date);
            resolve({
              status: response.statusCode ?? 0,
              body,
              ...certificateNames,
              ...(serverTime !== undefined && { serverTime }),
            });
          });
          response.on("aborted", () => fail(new Error("connection cut in mid-reply")));
          response.on("error", fail);
        },
      );
      // Use a separate timer, because request.setTimeout counts only idle time and needs a real socket.
      const timer = setTimeout(() => {
        const late = new NoAnswer(`no answer within ${timeoutMs} ms`);
        request.destroy(late);
        // Reject explicitly: while the port-forward is still opening, there is no socket that would emit an
        // error for the destroyed request.
        fail(late);
      }, timeoutMs);
      request.on("error", (error) => {
        clearTimeout(timer);
        fail(error);
      });
      request.end(payload);
    });
  }

  private async streamOnce(method: string, path: string, call: OpenBaoStream): Promise<number> {
    if (this.closed) throw new Error(`${this.where}: the client is closed`);
    const headers: http.OutgoingHttpHeaders = {
      "x-vault-request": "true",
      "x-vault-token": reveal(call.token),
    };
    if (call.body?.bytes !== undefined) headers["content-length"] = call.body.bytes;
    const request = http.request({
      agent: this.agent,
      host: this.host,
      port: this.port,
      method,
      path,
      headers,
    });
    let timer: NodeJS.Timeout | undefined;
    const failed = new Promise<never>((_resolve, reject) => {
      // Without this listener, an error in the middle of the response would be unhandled and would end the
      // process.
      request.on("error", reject);
      timer = setTimeout(() => {
        const late = new NoAnswer(`not done within ${call.timeoutMs} ms`);
        // Reject explicitly: while the port-forward is still opening, there is no socket that would emit an
        // error for the destroyed request.
        reject(late);
        request.destroy(late);
      }, call.timeoutMs);
    });
    try {
      const answered = once(request, "response") as Promise<[http.IncomingMessage]>;
      // The response may arrive before the upload is complete. Wait for both, and fail if either fails.
      const sent = call.body === undefined ? void request.end() : pipeline(call.body.source, request);
      const [[response]] = await Promise.race([Promise.all([answered, sent]), failed]);
      const status = response.statusCode ?? 0;
      const sink = status === 200 ? call.sink : undefined;
      const taken = pipeline(response, sink ?? new Writable({ write: (_chunk, _encoding, done) => done() }));
      await Promise.race([taken, failed]);
      return status;
    } catch (error) {
      request.destroy();
      const cause = error as Error;
      throw new OpenBaoUnreachable(`${this.where}: ${method} ${redactPath(path)}: ${cause.message}`, {
        cause,
      });
    } finally {
      clearTimeout(timer);
    }
  }

  close(): void {
    this.closed = true;
    this.agent.destroy();
  }
}

/** The status alone does not show a quota, because a standby answers sys/health with 429, too. */
function isQuotaRejection({ status, body }: OpenBaoReply): boolean {
  return status === 429 && textsAt(body, "errors").some((text) => text.includes("rate limit quota exceeded"));
}

function readCertificateNames(socket: Socket): Pick<OpenBaoReply, "certificateNames"> {
  if (!(socket instanceof TLSSocket)) return {};
  return { certificateNames: socket.getPeerCertificate().subjectaltname ?? "" };
}

/**
 * Inserts the namespace into the API path. The header X-Vault-Namespace is not used, because OpenBao does not
 * decode it and Node cannot send characters outside latin1 in a header.
 */
function addNamespace(namespace: string | undefined, path: string): string {
  const name = namespace?.replace(/\/$/, "");
  return name ? path.replace(/^\/v1\//, () => `/v1/${encodePath(name)}/`) : path;
}

/** URL-encodes each segment of a path. */
export function encodePath(path: string): string {
  return path.split("/").map(encodeSegment).join("/");
}

/**
 * URL-encodes one path segment. Unlike encodeURIComponent, it replaces an unpaired surrogate instead of
 * throwing.
 */
export function encodeSegment(segment: string): string {
  return encodeURIComponent(segment.replace(/\p{Surrogate}/gu, "\ufffd"));
}

/**
 * Matches the start of a sys/ path that consists of fixed words and is safe to show in errors. Later segments
 * may be the name of a policy, a user or a lease.
 */
const SAFE_PATH_PREFIX = /^\/v1\/sys\/(?:storage\/raft\/[\w-]+|[\w-]+)/;

function redactPath(path: string): string {
  const whole = path.split("?")[0]!;
  const prefix = SAFE_PATH_PREFIX.exec(whole)?.[0] ?? whole.split("/").slice(0, 3).join("/");
  return prefix === whole ? prefix : `${prefix}/...`;
}

function parse(buffer: Buffer): unknown {
  if (buffer.length === 0) return undefined;
  try {
    return JSON.parse(buffer.toString("utf8"));
  } catch {
    return undefined;
  }
}
