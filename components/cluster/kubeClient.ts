import { KubeConfig } from "./kubernetesLibrary.ts";
import { OUR_MANAGERS } from "./fieldOwners.ts";
import { setTimeout as delay } from "node:timers/promises";
import { mutating } from "./failpoint.ts";
import { shareCredentialPlugin } from "./credentialPlugin.ts";
import { useEnvironmentProxy, isLoopback } from "./environmentProxy.ts";
import { readKubeConfigFiles } from "./kubeConfigFiles.ts";
import { guardEnvironment } from "../local/nodeEnvironment.ts";
import {
  changesNothing,
  isTransient,
  KubeError,
  KubeTransport,
  type ApiCall,
  type Query,
} from "./kubeTransport.ts";
import type { KubeObject } from "./kubeObject.ts";
import type { V1PodStatus } from "@kubernetes/client-node";
import { connectedTime, linkWatch, repeatAfterLoss } from "./link/linkWatch.ts";
import { isRepeatable, repeatableWrite } from "./link/repeatableWrite.ts";
import { asksToWait, followRetryAfter } from "./link/retryAfter.ts";

/** The maximum number of characters of an object's status that a timeout message quotes. */
const MAX_STATUS_LENGTH = 400;

export { isTransient, KubeError };

/** The name under which every write of this program is recorded in `metadata.managedFields`. */
export const FIELD_MANAGER = OUR_MANAGERS.calls;

const ATTEMPTS = 4;

/** Selects one object, either by name or by a label selector. */
export type ObjectSelector = string | { readonly labelSelector: string };

export interface WaitOptions {
  /** A description of the awaited condition, for the timeout message. */
  readonly what: string;
  readonly timeoutSeconds: number;
  /** Aborts the wait. The wait then throws the signal's reason. */
  readonly signal?: AbortSignal;
}

/** The timeout of a wait, and an optional signal that aborts it. */
export type WaitLimits = Omit<WaitOptions, "what">;

type DryRunQuery = Query & { readonly dryRun: "All" };
/** The API server answers a question about permissions, and stores nothing. */
type AccessReviewPath = `/apis/authorization.k8s.io/v1/${string}subjectaccessreviews`;

/** A Kubernetes client that can only read and dry-run. It works on plain API paths, and retries after transient errors. */
export interface KubeReader {
  readonly config: KubeConfig;
  /** The round trip time to the API server in milliseconds, judged by its quickest response. Undefined before the first. */
  readonly roundTripMs?: number | undefined;
  /** @throws KubeError if the HTTP status is 400 or above, or if the API server does not respond. */
  get<T extends KubeObject>(path: string, query?: Query): Promise<T>;
  /** Like `get`, but returns undefined if the object does not exist (HTTP 404). */
  find<T extends KubeObject>(path: string, query?: Query): Promise<T | undefined>;
  /** @throws KubeError in the same cases as `get`, and also if the response is not a list. */
  list<T extends KubeObject>(path: string, query?: Query): Promise<T[]>;
  /** Reads a response that is not JSON, such as a pod's log. */
  text(path: string, query?: Query): Promise<string>;
  /**
   * Calls `onLine` for each line of a streamed response, such as a followed log, until `onLine` returns false
   * or the response ends.
   */
  lines(path: string, query: Query, onLine: (line: string) => boolean, limits: WaitLimits): Promise<void>;
  create<T extends KubeObject>(path: string, body: T, query: DryRunQuery): Promise<T>;
  create<T extends KubeObject>(path: AccessReviewPath, body: T): Promise<T>;
  mergePatch<T extends KubeObject>(path: string, body: object, query: DryRunQuery): Promise<T>;
  /**
   * Lists and watches the object that `which` selects, until `done` returns true for it. `done` receives
   * undefined while no such object exists.
   * @throws KubeError with reason Timeout, whose message names the awaited condition and the last state that
   * was seen
   */
  waitFor<T extends KubeObject>(
    collection: string,
    which: ObjectSelector,
    done: (object: T | undefined) => boolean,
    options: WaitOptions,
  ): Promise<T | undefined>;
}

/**
 * A Kubernetes client that can also write. Writes are sent only once, except after HTTP 429, and during an outage,
 * when all requests outlast a lost connection (link/).
 */
export interface KubeClient extends KubeReader {
  create<T extends KubeObject>(path: string, body: T, query?: Query): Promise<T>;
  /**
   * Replaces an object with PUT. If the body has a `resourceVersion`, the API server uses it as a
   * precondition.
   */
  replace<T extends KubeObject>(path: string, body: T): Promise<T>;
  mergePatch<T extends KubeObject>(path: string, body: object, query?: Query): Promise<T>;
  remove(path: string, body?: object): Promise<void>;
}

/**
 * Loads the kubeconfig the way kubectl does, and selects `context`. By default, the kubeconfig's current
 * context is used.
 */
export function loadKubeConfig(context?: string): KubeConfig {
  guardEnvironment();
  const config = new KubeConfig();
  readKubeConfigFiles(config);
  shareCredentialPlugin(config);
  useEnvironmentProxy(config);
  if (context !== undefined) {
    const names = config.getContexts().map((c) => c.name);
    if (!names.includes(context)) {
      throw new Error(
        `the kubeconfig has no context "${context}", only: ${names.join(", ") || "none"}. Set openbao-migration:context to one of them`,
      );
    }
    config.setCurrentContext(context);
  }
  allowLocalHttp(config);
  return config;
}

/** Creates a Kubernetes client. After `close()`, the client sends no more requests. */
export function kubeClient(config: KubeConfig): KubeClient & { close(): void } {
  return new RestClient(config, new KubeTransport(config));
}

/** Creates a client that can only read. Everything else in the program starts with one of these (see access/). */
export function kubeReader(config: KubeConfig): KubeReader & { close(): void } {
  return kubeClient(config);
}

class RestClient implements KubeClient {
  private readonly closing = new AbortController();
  readonly config: KubeConfig;
  private readonly transport: KubeTransport;

  constructor(config: KubeConfig, transport: KubeTransport) {
    this.config = config;
    this.transport = transport;
  }

  get roundTripMs(): number | undefined {
    return this.transport.quickestMs;
  }

  close(): void {
    this.closing.abort();
    this.transport.close();
  }

  async get<T extends KubeObject>(path: string, query?: Query): Promise<T> {
    return JSON.parse(await this.read({ method: "GET", path, ...(query && { query }) })) as T;
  }

  async find<T extends KubeObject>(path: string, query?: Query): Promise<T | undefined> {
    try {
      return await this.get<T>(path, query);
    } catch (error) {
      if (error instanceof KubeError && error.status === 404) return undefined;
      throw error;
    }
  }

  async list<T extends KubeObject>(path: string, query?: Query): Promise<T[]> {
    return itemsOf<T>(path, await this.get(path, query));
  }

  text(path: string, query?: Query): Promise<string> {
    return this.read({ method: "GET", path, ...(query && { query }) });
  }

  lines(path: string, query: Query, onLine: (line: string) => boolean, limits: WaitLimits): Promise<void> {
    const timeoutMs = limits.timeoutSeconds * 1000;
    return this.stream({ ...limits, method: "GET", path, query, timeoutMs }, onLine);
  }

  create<T extends KubeObject>(path: string, body: T, query: Query = {}): Promise<T> {
    return this.write({ method: "POST", path, body, query: { fieldManager: FIELD_MANAGER, ...query } });
  }

  replace<T extends KubeObject>(path: string, body: T): Promise<T> {
    return this.write({ method: "PUT", path, body, query: { fieldManager: FIELD_MANAGER } });
  }

  mergePatch<T extends KubeObject>(path: string, body: object, query: Query = {}): Promise<T> {
    const contentType = "application/merge-patch+json";
    return this.write({
      method: "PATCH",
      path,
      body,
      contentType,
      query: { fieldManager: FIELD_MANAGER, ...query },
    });
  }

  async remove(path: string, body?: object): Promise<void> {
    await this.write({ method: "DELETE", path, ...(body && { body }) });
  }

  async waitFor<T extends KubeObject>(
    collection: string,
    which: ObjectSelector,
    done: (object: T | undefined) => boolean,
    options: WaitOptions,
  ): Promise<T | undefined> {
    const end = connectedTime() + options.timeoutSeconds * 1000;
    const query = typeof which === "string" ? { fieldSelector: `metadata.name=${which}` } : which;
    let last = "nothing yet";
    while (connectedTime() < end) {
      options.signal?.throwIfAborted();
      const answer = await this.listOne<T>(collection, query);
      if (answer instanceof KubeError) {
        last = answer.message;
        await delay(200);
        continue;
      }
      const seen = answer.items[0];
      if (done(seen)) return seen;
      last = describeLastState(seen);
      const since = answer.metadata?.resourceVersion ?? "";
      const found = await this.watchOnce<T>(
        collection,
        { ...query, resourceVersion: since },
        done,
        end,
        options.signal,
      );
      if (found.done) return found.object;
      // Some watches end immediately, for example with HTTP 410 or behind a proxy. Without a delay, this
      // would be a busy loop.
      await delay(200);
    }
    throw new KubeError(
      `waited ${options.timeoutSeconds} s for ${options.what}; last seen: ${last}`,
      0,
      "Timeout",
    );
  }

  /**
   * Lists the collection. A transient error is returned instead of thrown, because a short outage of the API
   * server must not end the wait.
   */
  private async listOne<T extends KubeObject>(
    collection: string,
    query: Query,
  ): Promise<(KubeObject & { items: T[] }) | KubeError> {
    try {
      return await this.get<KubeObject & { items: T[] }>(collection, query);
    } catch (error) {
      if (isTransient(error)) return error as KubeError;
      throw error;
    }
  }

  private async watchOnce<T extends KubeObject>(
    collection: string,
    which: Query,
    done: (object: T | undefined) => boolean,
    end: number,
    signal?: AbortSignal,
  ): Promise<{ done: boolean; object?: T }> {
    const seconds = Math.max(1, Math.min(30, Math.ceil((end - connectedTime()) / 1000)));
    const query = { watch: "1", ...which, timeoutSeconds: String(seconds) };
    let result: { done: boolean; object?: T } = { done: false };
    try {
      await this.stream(
        {
          method: "GET",
          path: collection,
          query,
          timeoutMs: seconds * 1000 + 5000,
          ...(signal && { signal }),
        },
        (line) => {
          const event = JSON.parse(line) as { type: string; object: T };
          if (event.type === "ERROR") return false;
          if (event.type === "BOOKMARK") return true;
          const object = event.type === "DELETED" ? undefined : event.object;
          if (!done(object)) return true;
          result = object === undefined ? { done: true } : { done: true, object };
          return false;
        },
      );
    } catch (error) {
      // A broken watch does not mean that the wait has failed. The caller lists the object again until the
      // timeout.
      if (!(error instanceof KubeError)) throw error;
    }
    return result;
  }

  private send(call: ApiCall): Promise<string> {
    return followRetryAfter(call, this.closing.signal, () => this.transport.send(call));
  }

  private stream(call: ApiCall, onLine: (line: string) => boolean): Promise<void> {
    return followRetryAfter(call, this.closing.signal, () => this.transport.lines(call, onLine));
  }

  private read(call: ApiCall): Promise<string> {
    return this.persist(() => this.send(call));
  }

  private persist(send: () => Promise<string>): Promise<string> {
    const attempt = () => {
      linkWatch()?.nextReturn.addEventListener("abort", this.reconnect);
      return send();
    };
    return retryTransient(() => repeatAfterLoss(attempt, isTransient));
  }

  /** Connections from before a loss may never answer again, and the outage must not wait for their timeouts. */
  private readonly reconnect = (): void => {
    if (linkWatch()?.isPatient === true) this.transport.dropConnections();
  };

  private change(call: ApiCall): Promise<string> {
    const link = linkWatch();
    if (link?.isOutage !== true) return this.send(call);
    let attempts = 0;
    const send = async (one: ApiCall) => {
      // The Lease is confirmed by a write, which has a precondition of its own.
      if (!one.path.startsWith("/apis/coordination.k8s.io/")) await link.beforeWrite(attempts++ > 0);
      return this.send(one);
    };
    return isRepeatable(call) ? this.persist(repeatableWrite(call, send)) : send(call);
  }

  private async write<T>(call: ApiCall): Promise<T> {
    const once = () => (changesNothing(call) ? this.read(call) : this.change(call));
    const answer = await mutating(`${call.method} ${call.path}`, once, (message, what) =>
      what === "lost"
        ? new KubeError(message, 0, "NoAnswer")
        : new KubeError(message, Number(what), "Failpoint"),
    );
    return JSON.parse(answer) as T;
  }
}

/**
 * Calls `send` up to four times while it fails with a transient error, with about two seconds of delay in
 * total. Use it only for requests that are safe to repeat: reads, and idempotent writes.
 */
export async function retryTransient<T>(send: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await send();
    } catch (error) {
      // A response that asks to wait has already had its ten retries.
      if (!isTransient(error) || asksToWait(error) || attempt === ATTEMPTS) throw error;
      await delay(150 * 2 ** attempt);
    }
  }
}

/**
 * Returns the items of a Kubernetes list response. Any other response, such as a proxy's error page, must not
 * be mistaken for an empty list, because the checks would then find no problems and pass.
 * @param answer the response, or undefined if `find` reported that the collection does not exist. The result
 * is then empty
 * @throws KubeError if the response is not a list
 */
export function itemsOf<T extends KubeObject>(path: string, answer: unknown): T[] {
  if (answer === undefined) return [];
  const { kind, items } = (answer ?? {}) as { kind?: unknown; items?: unknown };
  if (Array.isArray(items)) return items as T[];
  // Some API servers write an empty list as null.
  if (items === null && typeof kind === "string" && kind.endsWith("List")) return [];
  throw new KubeError(
    `GET ${path}: the response is not a list, so it probably did not come from the API server. Check whether a proxy between this machine and the cluster answered instead`,
    200,
    "NoList",
  );
}

/** Deletes an object, and ignores the error if the object does not exist. */
export async function removeIfExists(kube: KubeClient, path: string, body?: object): Promise<void> {
  try {
    await kube.remove(path, body);
  } catch (error) {
    if (!(error instanceof KubeError) || error.status !== 404) throw error;
  }
}

/**
 * Describes the last state of an object for a timeout message: the reason why a pod does not start, or
 * otherwise the object's status.
 */
export function describeLastState(object: KubeObject | undefined): string {
  if (object === undefined) return "absent";
  const status = (object as { status?: V1PodStatus }).status ?? {};
  // The conditions of Flux objects quote messages of Helm and Kubernetes, which may contain a secret value.
  // So show only their reasons.
  if (object.apiVersion?.includes("toolkit.fluxcd.io/"))
    return (
      status.conditions?.map((one) => `${one.type}=${one.status} ${one.reason ?? ""}`).join("; ") ?? "{}"
    );
  const unscheduled = status.conditions?.filter(
    (one) => one.type === "PodScheduled" && one.status === "False",
  );
  const waiting = status.containerStatuses?.flatMap(({ state }) => state?.waiting ?? []);
  // The message of a failed postStart hook quotes its command and output, which may contain the unseal key.
  const why = [...(unscheduled ?? []), ...(waiting ?? [])].map(({ reason, message }) =>
    reason === "PostStartHookError" ? reason : [reason, message].filter(Boolean).join(": "),
  );
  if (why.length === 0) return JSON.stringify(status, omitContainerMessage).slice(0, MAX_STATUS_LENGTH);
  // Some causes, such as a volume that does not attach, are only in the pod's events.
  return `${why.join("; ").slice(0, MAX_STATUS_LENGTH)}${podEventsHint(object.metadata?.name)}`;
}

/** A JSON replacer that leaves out the message of a container's state, which may quote the container's output. */
function omitContainerMessage(key: string, value: unknown): unknown {
  return key === "waiting" || key === "terminated" ? { ...(value as object), message: undefined } : value;
}

/** Returns the suffix with which a timeout message refers the user to the events of a pod. */
export function podEventsHint(pod: string | undefined): string {
  return ` (the events of pod ${pod} say more)`;
}

/**
 * Allows the current context to use plain HTTP to the local machine, as with `kubectl proxy`, which the
 * Kubernetes client library would reject. Like kubectl, the client then sends no credentials, because the
 * proxy adds its own.
 * @throws Error if the context uses plain HTTP to another machine without insecure-skip-tls-verify
 */
function allowLocalHttp(config: KubeConfig): void {
  const cluster = config.getCurrentCluster();
  if (!cluster || cluster.skipTLSVerify || !URL.canParse(cluster.server)) return;
  const { protocol, hostname } = new URL(cluster.server);
  if (protocol !== "http:") return;
  // Behind a proxy, "localhost" is the proxy's machine.
  const { proxyUrl = "" } = cluster;
  if (!isLoopback(hostname) || (URL.canParse(proxyUrl) && !isLoopback(new URL(proxyUrl).hostname))) {
    throw new Error(
      `the kubeconfig's cluster "${cluster.name}" has an http:// address without insecure-skip-tls-verify: anybody on the ` +
        "network could read the credentials. Change the address to https://, or accept the risk by setting insecure-skip-tls-verify: true for this cluster",
    );
  }
  const user = config.getCurrentUser()?.name;
  config.clusters = config.clusters.map((one) => (one === cluster ? { ...one, skipTLSVerify: true } : one));
  config.users = config.users.map((one) => (one.name === user ? { name: one.name } : one));
}
