import { writeFileSync } from "node:fs";
import * as http from "node:http";
import * as https from "node:https";
import type { AddressInfo } from "node:net";
import type { Duplex } from "node:stream";
import { parse, stringify } from "yaml";

/**
 * The faults of the API server.
 * 409 to 504: the request gets that status, and has no effect.
 * refuse: the connection is closed.
 * lost: the request takes effect, but its reply is lost.
 * cut: a stream (port-forward, watch, exec) ends after its first bytes.
 * away: from this request on, all requests are refused, including the Lease's, and open connections are
 * closed.
 * stall: from this request on, all requests wait.
 */
export const PROXY_FAULTS = [
  "409",
  "429",
  "500",
  "503",
  "504",
  "refuse",
  "lost",
  "cut",
  "away",
  "stall",
] as const;
export type ProxyFault = (typeof PROXY_FAULTS)[number];

/** Returns true for a fault that affects all requests for some time. */
export function isOutage(what: string): boolean {
  return what === "away" || what === "stall";
}

/**
 * Withholds the answer to one of Pulumi's own changes until the run is killed, before or after the change's
 * effect.
 */
export type HeldResource = "held-before" | "held-after";

export interface ArmedFault {
  readonly what: ProxyFault | HeldResource;
  /** The number of the request, from 1, among those to which the fault can apply. */
  readonly at: number;
  /** How many consecutive requests are hit, or the seconds of an outage. @default 1 */
  readonly times?: number;
}

export interface ProxyOptions {
  /** The URL of the real API server. */
  readonly upstream: string;
  /** The CA and the client credentials for the requests to the API server. */
  readonly client?: https.AgentOptions;
  /** The proxy's own certificate. @default plain HTTP, for tests */
  readonly server?: { readonly cert: Buffer; readonly key: Buffer };
}

/** A proxy between the steps and the API server that breaks chosen requests. */
export interface FaultProxy {
  readonly url: string;
  /** Sets the fault for future requests, and replaces an earlier one. */
  arm(fault: ArmedFault | undefined): void;
  /** "METHOD PATH" of the requests that were hit since the last `arm`. */
  hit(): readonly string[];
  /** Sets a listener for each change that Pulumi itself, and not a step, makes to a resource. */
  tell(listener: ((label: string) => void) | undefined): void;
  stop(): Promise<void>;
}

const STATUS = /^\d{3}$/;
/** The user agent of Pulumi's Kubernetes provider. */
const PROVIDER = /^pulumi-kubernetes\//;

export async function startFaultProxy({ upstream, client = {}, server }: ProxyOptions): Promise<FaultProxy> {
  const target = new URL(upstream);
  const plain = target.protocol === "http:";
  const agent = plain ? new http.Agent() : new https.Agent(client);
  const send = plain ? http.request : https.request;
  let armed: ArmedFault | undefined;
  let counted = 0;
  let hits: string[] = [];
  let told: ((label: string) => void) | undefined;
  let outageEnds = 0;
  const upgraded = new Set<Duplex>();

  /**
   * Returns the fault for this request, if any. Plain reads are left out, because the client simply retries
   * them.
   */
  const faultOf = (request: http.IncomingMessage): ArmedFault["what"] | undefined => {
    const resource = changesResource(request);
    if (resource) told?.(labelOf(request));
    if (armed === undefined) return undefined;
    if (Date.now() < outageEnds) return armed.what;
    const stream = request.headers.upgrade !== undefined || /[?&](watch|follow)=/.test(request.url ?? "");
    const mutates =
      !["GET", "HEAD"].includes(request.method ?? "") && !(request.url ?? "").includes("/leases");
    const held = armed.what === "held-before" || armed.what === "held-after";
    const others = armed.what === "cut" ? stream : mutates || request.headers.upgrade !== undefined;
    if (!(held ? resource : others)) return undefined;
    counted++;
    const { at, times = 1 } = armed;
    if (counted < at || counted >= at + (isOutage(armed.what) ? 1 : times)) return undefined;
    if (isOutage(armed.what)) outageEnds = Date.now() + times * 1000;
    if (armed.what === "away") closeAll();
    // The fault held-after counts as hit only once the API server has answered, because the run is then
    // killed.
    if (armed.what !== "held-after") hits.push(labelOf(request));
    return armed.what;
  };
  const closeAll = () => {
    listener.closeAllConnections();
    for (const socket of upgraded) socket.destroy();
  };
  /** Continues a request after the outage, unless its client has given up. */
  const afterOutage = (socket: Duplex, goOn: () => void): void => {
    const timer = setTimeout(goOn, outageEnds - Date.now());
    socket.once("close", () => clearTimeout(timer));
  };
  const options = (request: http.IncomingMessage) => ({
    agent,
    host: target.hostname,
    port: target.port,
    method: request.method,
    path: request.url,
    headers: { ...request.headers, host: target.host },
  });

  const handle = (request: http.IncomingMessage, response: http.ServerResponse): void => {
    const fault = faultOf(request);
    if (fault === "held-before") return;
    if (fault === "refuse" || fault === "away") return void request.socket.destroy();
    if (fault === "stall") return afterOutage(request.socket, () => handle(request, response));
    if (fault !== undefined && STATUS.test(fault)) return answer(request, response, Number(fault));
    const call = send(options(request), (reply) => {
      if (fault === "held-after") return void (hits.push(labelOf(request)), reply.resume());
      if (fault === "lost") return void (reply.resume(), request.socket.destroy());
      response.writeHead(reply.statusCode ?? 502, reply.headers);
      if (fault === "cut") reply.once("data", () => setImmediate(() => request.socket.destroy()));
      reply.pipe(response);
    });
    call.on("error", () => request.socket.destroy());
    response.on("close", () => call.destroy());
    request.pipe(call);
  };
  const upgrade = (request: http.IncomingMessage, socket: Duplex, head: Buffer): void => {
    const fault = faultOf(request);
    if (fault === "stall") return afterOutage(socket, () => upgrade(request, socket, head));
    if (fault !== undefined && fault !== "cut" && fault !== "lost") return void socket.destroy();
    const call = send(options(request));
    call.on("upgrade", (reply, behind, first) => {
      const lines = Object.entries(reply.headers).map(([key, value]) => `${key}: ${String(value)}`);
      socket.write(`HTTP/1.1 101 Switching Protocols\r\n${lines.join("\r\n")}\r\n\r\n`);
      if (first.length > 0) socket.write(first);
      if (head.length > 0) behind.write(head);
      if (fault !== undefined) behind.once("data", () => setImmediate(() => socket.destroy()));
      behind.pipe(socket).pipe(behind);
      upgraded.add(socket.once("close", () => upgraded.delete(socket)));
      for (const [one, other] of [
        [behind, socket],
        [socket, behind],
      ] as const)
        one.on("error", () => other.destroy()).on("close", () => other.destroy());
    });
    call.on("response", (reply) => {
      socket.end(`HTTP/1.1 ${reply.statusCode} ${reply.statusMessage}\r\ncontent-length: 0\r\n\r\n`);
      reply.resume();
    });
    call.on("error", () => socket.destroy());
    socket.on("error", () => call.destroy());
    call.end();
  };

  const listener = server === undefined ? http.createServer(handle) : https.createServer(server, handle);
  listener.on("upgrade", upgrade);
  await new Promise<void>((resolve) => listener.listen(0, "127.0.0.1", resolve));
  const { port } = listener.address() as AddressInfo;
  return {
    url: `${server === undefined ? "http" : "https"}://127.0.0.1:${port}`,
    arm: (fault) => {
      armed = fault;
      outageEnds = 0;
      counted = 0;
      hits = [];
    },
    hit: () => [...hits],
    tell: (listener) => (told = listener),
    stop: async () => {
      const closed = new Promise<void>((resolve) => listener.close(() => resolve()));
      closeAll();
      agent.destroy();
      await closed;
    },
  };
}

function labelOf({ method, url }: http.IncomingMessage): string {
  return `${method} ${url?.split("?")[0]}`;
}

function changesResource({ method = "", url = "", headers }: http.IncomingMessage): boolean {
  const changes = !["GET", "HEAD"].includes(method) && !url.includes("dryRun=");
  return changes && PROVIDER.test(headers["user-agent"] ?? "");
}

/** Answers with a Status object as the API server does, and with Retry-After for 429. */
function answer(request: http.IncomingMessage, response: http.ServerResponse, code: number): void {
  request.resume();
  const reason = code === 409 ? "Conflict" : code === 429 ? "TooManyRequests" : "InternalError";
  const message = `fault proxy: ${code} for ${request.method} ${request.url?.split("?")[0]}`;
  const body = JSON.stringify({ kind: "Status", apiVersion: "v1", status: "Failure", code, reason, message });
  response.writeHead(code, {
    "content-type": "application/json",
    ...(code === 429 && { "retry-after": "1" }),
  });
  response.end(body);
}

/** Writes a copy of a kubeconfig (0600) in which every cluster's server is the proxy. */
export function kubeconfigThrough(proxy: FaultProxy, text: string, file: string): void {
  const config = parse(text) as { clusters: { cluster: { server: string } }[] };
  for (const { cluster } of config.clusters) cluster.server = proxy.url;
  writeFileSync(file, stringify(config), { mode: 0o600 });
}
