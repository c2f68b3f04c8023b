import type { OpenBao, OpenBaoReply } from "../../components/openbao/openBaoClient.ts";

/**
 * Sends requests to OpenBao with one token in one OpenBao namespace. An error status throws unless the caller
 * lists it as acceptable.
 */
export interface BaoSession {
  /**
   * Sends a request and returns the `data` object of the response.
   * @throws Error with the path and the server's error messages. It never includes the request body.
   */
  call(method: string, path: string, body?: object): Promise<Record<string, unknown>>;
  /**
   * Sends a request and returns the whole response, for callers that need the status, `auth` or `wrap_info`.
   * @throws Error like `call`, unless the status is listed in `alsoFine`
   */
  reply(method: string, path: string, body?: object, alsoFine?: readonly number[]): Promise<OpenBaoReply>;
  /** Returns a session with the same token in another OpenBao namespace. */
  inNamespace(namespace: string): BaoSession;
  /** Returns a session with another token in the same OpenBao namespace. */
  withToken(token: string): BaoSession;
}

/** Creates a session that sends requests to `bao` with `token`. The namespace "" is the root namespace. */
export function baoSession(bao: OpenBao, token: string, namespace = ""): BaoSession {
  const reply: BaoSession["reply"] = async (method, path, body, alsoFine = []) => {
    const answer = await bao.request(method, `/v1/${path}`, {
      token,
      ...(body && { body }),
      ...(namespace !== "" && { namespace }),
      timeoutMs: 30_000,
    });
    if (answer.status >= 400 && !alsoFine.includes(answer.status)) {
      const errors = (answer.body as { errors?: unknown } | undefined)?.errors;
      throw new Error(
        `${bao.where}: ${method} ${path} in namespace "${namespace}" answered ${answer.status}, expected a success: ` +
          JSON.stringify(errors ?? null).slice(0, 400),
      );
    }
    return answer;
  };
  return {
    reply,
    call: async (method, path, body) => {
      const answer = await reply(method, path, body);
      return ((answer.body as { data?: Record<string, unknown> } | undefined)?.data ?? {}) as Record<
        string,
        unknown
      >;
    },
    inNamespace: (other) => baoSession(bao, token, other),
    withToken: (other) => baoSession(bao, other, namespace),
  };
}

/** Encodes each segment of a secret's path for use in a URL, keeping the slashes. */
export function urlPath(path: string): string {
  return path.split("/").map(encodeURIComponent).join("/");
}
