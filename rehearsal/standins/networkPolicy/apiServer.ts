import { readFileSync } from "node:fs";
import { Agent, request } from "node:https";
import { dirname, resolve } from "node:path";
import { createInterface } from "node:readline";
import { parse } from "yaml";

const requestTimeoutMs = 30_000;

/** An error response from the Kubernetes API server. */
export class ApiError extends Error {
  /** The HTTP status. */
  readonly status: number;

  constructor(message: string, status: number) {
    super(message);
    this.status = status;
  }
}

export interface ApiRequest {
  readonly method?: "GET" | "POST" | "DELETE";
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: object;
  /** The longest time to wait for the next data of the response, in milliseconds. @default 30000 */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}

/**
 * A minimal HTTPS client for the API server of a kubeconfig's current context. The full client library would
 * cost each stand-in three seconds of CPU time at startup and a hundred megabytes of memory, on a machine
 * that also runs three nodes.
 */
export class ApiServer {
  private readonly server: string;
  private readonly agent: Agent;
  private readonly headers: Record<string, string>;

  /**
   * Reads the server address and credentials from a kubeconfig.
   * @throws Error if the current context, its cluster or its user is missing from the file
   */
  constructor(kubeconfigPath: string) {
    const { cluster, user } = currentContext(kubeconfigPath);
    const content = (from: Settings, key: string): string | undefined => {
      if (from[`${key}-data`]) return Buffer.from(String(from[`${key}-data`]), "base64").toString("utf8");
      return from[key]
        ? readFileSync(resolve(dirname(kubeconfigPath), String(from[key])), "utf8")
        : undefined;
    };
    this.server = String(cluster["server"]);
    this.headers = user["token"] ? { authorization: `Bearer ${String(user["token"])}` } : {};
    this.agent = new Agent({
      keepAlive: true,
      ca: content(cluster, "certificate-authority"),
      cert: content(user, "client-certificate"),
      key: content(user, "client-key"),
      rejectUnauthorized: cluster["insecure-skip-tls-verify"] !== true,
    });
  }

  /**
   * Sends a request and returns the parsed JSON response.
   * @throws ApiError if the response has an error status
   */
  async send<T>(sent: ApiRequest): Promise<T> {
    const lines: string[] = [];
    await this.lines(sent, (line) => lines.push(line));
    return JSON.parse(lines.join("\n")) as T;
  }

  /**
   * Sends a request and calls `onLine` for each line of the response as it arrives, as a watch requires.
   * Resolves when the response ends.
   */
  async lines(sent: ApiRequest, onLine: (line: string) => void): Promise<void> {
    const url = new URL(sent.path, this.server);
    for (const [key, value] of Object.entries(sent.query ?? {})) url.searchParams.set(key, value);
    const { method = "GET", signal } = sent;
    const payload = sent.body && Buffer.from(JSON.stringify(sent.body));
    const headers = {
      ...this.headers,
      accept: "application/json",
      "content-type": "application/json",
      // Node.js does not set Content-Length for a DELETE request. Without it, the API server would ignore the
      // preconditions in the body, read the body as the next request on the connection, and respond to that
      // with 400.
      ...(payload && { "content-length": payload.length }),
    };
    await new Promise<void>((done, fail) => {
      const call = request(url, { method, headers, signal, agent: this.agent }, (answer) => {
        const status = answer.statusCode ?? 0;
        const refused: string[] = [];
        // The readline interface re-emits the errors of the response stream, so one error handler covers
        // both.
        createInterface(answer)
          .on("error", fail)
          .on("line", (line) => (status < 300 ? onLine(line) : refused.push(line)))
          .on("close", () => {
            if (!answer.complete)
              fail(
                new Error(`${method} ${sent.path}: the connection closed before the response was complete`),
              );
            else if (status < 300) done();
            else
              fail(
                new ApiError(`${method} ${sent.path} was answered ${status}: ${refused.join(" ")}`, status),
              );
          });
      });
      call.setTimeout(sent.timeoutMs ?? requestTimeoutMs, () => {
        call.destroy(new Error(`${method} ${sent.path}: timed out waiting for data from ${url.host}`));
      });
      call.on("error", fail).end(payload);
    });
  }
}

type Settings = Record<string, unknown>;

function currentContext(path: string): { cluster: Settings; user: Settings } {
  const config = parse(readFileSync(path, "utf8")) as Record<string, unknown>;
  const findByName = (list: string, entry: string, name: unknown): Settings => {
    const found = (config[list] as Settings[] | undefined)?.find((item) => item["name"] === name)?.[entry];
    if (!found)
      throw new Error(`${path} has no "${entry}" named "${String(name)}"; its current context needs one`);
    return found as Settings;
  };
  const context = findByName("contexts", "context", config["current-context"]);
  return {
    cluster: findByName("clusters", "cluster", context["cluster"]),
    user: findByName("users", "user", context["user"]),
  };
}
