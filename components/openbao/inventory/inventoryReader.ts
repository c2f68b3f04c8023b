import { setTimeout as delay } from "node:timers/promises";
import { encodePath, OpenBaoUnreachable, type OpenBao, type OpenBaoReply } from "../openBaoClient.ts";
import { at, isMap } from "../../cluster/fields.ts";
import { docsPath, bao as baoCommand } from "../../config/commands.ts";
import { withRemedy } from "../../config/remedy.ts";
import type { Credential } from "../keys/concealed.ts";
import { askMount, type MountState } from "../mountHelp.ts";
import type { QuotaPacer } from "../quota/quotaPacer.ts";
import { readQuotaRules, type QuotaRules, type RequestPath } from "../quota/quotaRules.ts";
import { ReadWindow } from "./readWindow.ts";

const ATTEMPTS = 4;
/**
 * The number of server errors after which the content inventory is aborted. A single damaged entry returns
 * status 500, but so does every request when the audit volume is full. More errors than this indicate such a
 * general failure.
 */
const MAX_SERVER_ERRORS = 100;
const READ_TIMEOUT_MS = 30_000;
const EXTERNAL_TIMEOUT_MS = 10_000;

export type JsonObject = Record<string, unknown>;

export interface Reading {
  readonly status: number;
  readonly data: JsonObject;
}

export interface Listing {
  readonly status: number;
  readonly keys: readonly string[];
  readonly info: JsonObject;
}

/** Thrown when the token lacks a permission that the content inventory needs. Retrying does not help. */
export class TokenRefused extends Error {
  override readonly name = "TokenRefused";
}

/**
 * Thrown when the node is sealed or is no longer the leader. The caller has to find the active node again.
 */
export class NotActive extends Error {
  override readonly name = "NotActive";
}

/**
 * Sends the content inventory's requests to one OpenBao node, with retries, timeouts and URL encoding. None
 * of the requests writes to the store.
 */
export class InventoryReader {
  /** Once it is set, it decides when each request is sent. */
  pacer: QuotaPacer | undefined;
  /** When the server sent its first response, by its own clock. */
  startedAt: number | undefined;
  private serverErrors = 0;
  private readonly end: number;
  private readonly bao: OpenBao;
  private readonly token: Credential;
  private readonly seconds: number;
  readonly window: ReadWindow;

  /** @param seconds the timeout for all requests together */
  constructor(bao: OpenBao, token: Credential, seconds = Infinity, window = new ReadWindow()) {
    this.bao = bao;
    this.token = token;
    this.seconds = seconds;
    this.window = window;
    this.end = performance.now() + seconds * 1000;
  }

  readQuotas(): Promise<QuotaRules> {
    return readQuotaRules(async (method, path) => {
      try {
        return at((await this.send("", method, path, "")).body, "data");
      } catch (error) {
        // A quota that the token may not read is still waited out when it rejects a request.
        if (error instanceof TokenRefused) return undefined;
        throw error;
      }
    });
  }

  /**
   * Reads one API path. `path` is not URL-encoded and has no leading "/v1/".
   * @throws Error if the failure concerns the whole node instead of this one path
   */
  async read(namespace: string, path: string, query = ""): Promise<Reading> {
    const reply = await this.send(namespace, "GET", path, query);
    return { status: reply.status, data: objectIn(reply.body, "data") };
  }

  /**
   * Reads a path for which the server first contacts an external system, such as an OIDC issuer. Makes one
   * attempt with a short timeout, and returns undefined if it gets no response or a server error.
   */
  async readIfAnswered(namespace: string, path: string): Promise<Reading | undefined> {
    try {
      const reply = await this.sendInTurn("GET", { namespace, path }, EXTERNAL_TIMEOUT_MS);
      if (reply.status === 500 && !knowsNoLeader(reply)) return undefined;
      return {
        status: this.checkReply(reply, "GET", path, namespace).status,
        data: objectIn(reply.body, "data"),
      };
    } catch (error) {
      // Assume that the external system is not responding. If the node itself is down, the other reads will
      // report that.
      if (error instanceof OpenBaoUnreachable) return undefined;
      throw error;
    }
  }

  /** Asks a mount whether it works. A plugin may hang, so the timeout is short. */
  mountState(namespace: string, path: string): Promise<MountState> {
    return askMount(async (query) => {
      const reply = await this.sendInTurn("GET", { namespace, path }, EXTERNAL_TIMEOUT_MS, query);
      const concernsMount = reply.status === 500 && !knowsNoLeader(reply);
      // Messages leave out the mount's path.
      return concernsMount ? reply : this.checkReply(reply, "HELP", "MOUNT", namespace);
    });
  }

  /** Lists the keys under an API path. OpenBao returns status 404 for an empty list. */
  async list(namespace: string, path: string, query = ""): Promise<Listing> {
    const reply = await this.send(namespace, "LIST", path, query);
    const data = objectIn(reply.body, "data");
    const keys = Array.isArray(data["keys"])
      ? data["keys"].filter((k): k is string => typeof k === "string")
      : [];
    return { status: reply.status, keys, info: objectIn(data, "key_info") };
  }

  /**
   * Sends a POST request that computes a result and stores nothing, such as a transit decryption.
   * @throws Error if the failure concerns the whole node instead of this one path
   */
  async compute(namespace: string, path: string, body: object): Promise<Reading> {
    const reply = await this.send(namespace, "POST", path, "", body);
    return { status: reply.status, data: objectIn(reply.body, "data") };
  }

  private async send(
    namespace: string,
    method: string,
    path: string,
    query: string,
    body?: object,
  ): Promise<OpenBaoReply> {
    for (let attempt = 1; ; attempt++) {
      const last = attempt === ATTEMPTS;
      try {
        const reply = await this.sendInTurn(method, { namespace, path }, READ_TIMEOUT_MS, query, body);
        if (lacksVersionData(reply)) return reply;
        if (last || !(reply.status === 429 || reply.status >= 500))
          return this.checkReply(reply, method, path, namespace);
      } catch (error) {
        if (last || !(error instanceof OpenBaoUnreachable)) throw error;
      }
      await delay(100 * 2 ** attempt);
    }
  }

  private sendInTurn(
    method: string,
    request: RequestPath,
    timeoutMs: number,
    query = "",
    body?: object,
  ): Promise<OpenBaoReply> {
    const send = async (): Promise<OpenBaoReply> => {
      const started = performance.now();
      const leftMs = Math.ceil(this.end - started);
      if (leftMs <= 0)
        throw new Error(
          `${this.bao.where}: the inventory could not be read completely within ${this.seconds} s`,
        );
      const reply = await this.bao.request(method, `/v1/${encodePath(request.path)}${query}`, {
        token: this.token,
        namespace: request.namespace,
        ...(body && { body }),
        timeoutMs: Math.min(timeoutMs, leftMs),
        quotaWait: { limitMs: leftMs, beforeRetry: () => this.pacer?.extraTurn(request) },
      });
      this.startedAt ??= reply.serverTime;
      this.window.record(performance.now() - started);
      return reply;
    };
    return this.pacer?.inTurn(request, method === "LIST", send) ?? send();
  }

  private checkReply(reply: OpenBaoReply, method: string, path: string, namespace: string): OpenBaoReply {
    const { status } = reply;
    assertNamespaceAccessible(reply, namespace.replace(/\/$/, ""));
    const what = `${this.bao.where}: ${method} ${redactPath(path)}`;
    if (status === 401 || status === 403) {
      throw new TokenRefused(
        `${what} answered ${status}, so the token lacks a permission; the inventory needs a token that may read and list everything, such as a root token. A narrower rule in any policy of the token takes precedence over "*". Create a suitable token with the commands in ${docsPath("openbao-policy.hcl")}`,
      );
    }
    if ([307, 429, 472, 473, 503].includes(status) || knowsNoLeader(reply)) {
      throw new NotActive(
        `${what} answered ${status}, expected the unsealed active node; if the node is sealed, unseal it`,
      );
    }
    if (status >= 500 && ++this.serverErrors > MAX_SERVER_ERRORS) {
      throw new Error(
        `${what}: more than ${MAX_SERVER_ERRORS} reads failed, the last with ${status}; check the server's log (a full audit volume fails every request)`,
      );
    }
    return reply;
  }
}

/**
 * Throws a specific error if the response shows that the namespace is locked or sealed. In that case, status
 * 503 does not mean that the node is sealed.
 */
export function assertNamespaceAccessible({ status, body }: OpenBaoReply, namespace: string): void {
  if (status !== 503 || namespace === "") return;
  const bodyText = JSON.stringify(body ?? null);
  if (bodyText.includes("locked by an administrator"))
    throw withRemedy(
      new Error(
        `namespace "${namespace}" is locked, so its content cannot be read or compared until you unlock it`,
      ),
      [baoCommand("namespace", "unlock", namespace)],
    );
  if (bodyText.includes("namespace is sealed"))
    throw withRemedy(
      new Error(
        `namespace "${namespace}" is sealed, so its content cannot be read or compared. It has a seal of its own, and each restart of OpenBao seals it`,
      ),
      [
        "If the trial migration reports this error, such a namespace cannot be migrated. Otherwise unseal the namespace:",
        baoCommand("namespace", "unseal", namespace),
      ],
    );
}

/**
 * True for the answer that a standby gives during an election (http/handler.go of OpenBao 2.4.0): no entry is damaged.
 */
function knowsNoLeader({ status, body }: OpenBaoReply): boolean {
  return status === 500 && JSON.stringify(body ?? null).includes("active cluster node not found");
}

/**
 * True if a KV v2 secret's metadata lists a version whose data is missing. That concerns only this version. A trial copy has
 * such versions if a client deleted the secret while the copy was being made.
 */
function lacksVersionData({ status, body }: OpenBaoReply): boolean {
  return status === 500 && JSON.stringify(body ?? null).includes("could not find version data");
}

/** Returns a field of `value` if that field is an object, and an empty object otherwise. */
export function objectIn(value: unknown, field: string): JsonObject {
  const found = at(value, field);
  return isMap(found) ? found : {};
}

/**
 * Shortens a path for error messages to its first segment, or its first two under `sys/`. The rest may be the
 * name of a secret.
 */
function redactPath(path: string): string {
  const segments = path.split("/");
  return segments.slice(0, segments[0] === "sys" ? 2 : 1).join("/") + (segments.length > 2 ? "/..." : "");
}
