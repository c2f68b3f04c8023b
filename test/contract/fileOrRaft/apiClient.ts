import assert from "node:assert/strict";
import { once } from "node:events";
import { request, type IncomingHttpHeaders, type IncomingMessage, type RequestOptions } from "node:http";
import { text } from "node:stream/consumers";
import { until } from "../../../components/run/until.ts";

/** The status of a request that was abandoned, or whose connection has failed. */
export const NO_ANSWER = 0;

export interface Reply {
  readonly status: number;
  readonly body: unknown;
  readonly headers?: IncomingHttpHeaders;
}

type Options = Pick<RequestOptions, "signal" | "localAddress"> & { headers?: Record<string, string> };

/**
 * An application's client. Unlike the program's own, it repeats no request, opens any number of connections,
 * and can abandon a request.
 */
export class ApiClient {
  private readonly address: string;
  private readonly token: string;
  private readonly options: Options;

  constructor(address: string, token: string, options: Options = {}) {
    this.address = address;
    this.token = token;
    this.options = options;
  }

  with(options: Options): ApiClient {
    return new ApiClient(this.address, this.token, { ...this.options, ...options });
  }

  /** Returns a client that abandons its requests this many seconds from now. */
  within(seconds: number): ApiClient {
    return this.with({ signal: AbortSignal.timeout(seconds * 1000) });
  }

  async send(method: string, path: string, body?: object): Promise<Reply> {
    const headers = { "x-vault-token": this.token, ...this.options.headers };
    const options = { signal: AbortSignal.timeout(120_000), ...this.options, method, headers };
    const sent = request(`${this.address}/v1/${path}`, options).on("error", () => undefined);
    try {
      const [response] = (await once(sent.end(JSON.stringify(body)), "response")) as [IncomingMessage];
      const content = await text(response);
      const parsed: unknown = content.startsWith("{") ? JSON.parse(content) : content;
      return { status: response.statusCode!, body: parsed, headers: response.headers };
    } catch (error) {
      return { status: NO_ANSWER, body: String(error) };
    }
  }

  async status(method: string, path: string, body?: object): Promise<number> {
    return (await this.send(method, path, body)).status;
  }

  /** Returns the body of the response, which must be a success. */
  async read(path: string): Promise<unknown> {
    return successOf(path, await this.send("GET", path));
  }

  /** Returns the body of the response, which must be a success. */
  async write(path: string, body: object = {}): Promise<unknown> {
    return successOf(path, await this.send("POST", path, body));
  }

  /** Enables a secrets engine, and waits until it takes requests. */
  async mount(path: string, type: string, config: object = {}): Promise<void> {
    await this.write(`sys/mounts/${path}`, { type, config });
    if (type === "kv-v2") await this.waitUntilReadable(`${path}/config`);
  }

  waitUntilReadable(path: string): Promise<void> {
    return waitFor(`an answer for ${path}`, async () => (await this.status("GET", path)) === 200);
  }
}

function successOf(path: string, { status, body }: Reply): unknown {
  assert.ok(status === 200 || status === 204, `${path} answered ${status}: ${JSON.stringify(body)}`);
  return body;
}

export function waitFor(
  what: string,
  isTrue: () => boolean | Promise<boolean>,
  seconds = 120,
): Promise<void> {
  return until(what, seconds, async () => ((await isTrue()) ? { value: undefined } : { seen: "not yet" }));
}

export function atOnce<T>(count: number, work: (index: number) => Promise<T>): Promise<T[]> {
  return Promise.all(Array.from({ length: count }, (_, index) => work(index)));
}

export async function inTurn<T>(count: number, work: (index: number) => Promise<T>): Promise<T[]> {
  const results: T[] = [];
  while (results.length < count) results.push(await work(results.length));
  return results;
}

/** Returns the body of a write to KV v2. */
export function secretOf(bytes = 16): object {
  return { data: { value: "s".repeat(bytes) } };
}
