// Makes a write safe to send again when nobody knows whether it has had its effect.
import { randomUUID } from "node:crypto";
import { at, textAt } from "../fields.ts";
import type { KubeObject } from "../kubeObject.ts";
import { KubeError, type ApiCall } from "../kubeTransport.ts";

/** Tells an object that an earlier attempt has created from somebody else's object of the same name. */
const REQUEST_ANNOTATION = "openbao-raft-migration/request";

/** Returns false for the creation of an object whose name the API server chooses. Each attempt would add one. */
export function isRepeatable({ method, body }: ApiCall): boolean {
  return method !== "POST" || textAt(body, "metadata", "name") !== undefined;
}

/**
 * Returns a function that sends the write. If the API server rejects a repetition because an earlier attempt has
 * had its effect, the function answers as that attempt would have.
 */
export function repeatableWrite(
  call: ApiCall,
  send: (call: ApiCall) => Promise<string>,
): () => Promise<string> {
  const { metadata } = (call.body ?? {}) as KubeObject;
  const creates = call.method === "POST";
  const mark = { [REQUEST_ANNOTATION]: randomUUID() };
  const marked = {
    ...call.body,
    metadata: { ...metadata, annotations: { ...metadata?.annotations, ...mark } },
  };
  const effect = creates
    ? { metadata: { annotations: mark } }
    : { ...call.body, metadata: { labels: metadata?.labels, annotations: metadata?.annotations } };
  let attempts = 0;
  return async () => {
    attempts++;
    try {
      return await send(creates ? { ...call, body: marked } : call);
    } catch (error) {
      if (attempts === 1 || !(error instanceof KubeError)) throw error;
      const isReplaced = error.status === 409 && at(call.body, "preconditions", "uid") !== undefined;
      if (call.method === "DELETE" && (error.status === 404 || isReplaced)) return "{}";
      if (call.method === "DELETE" || error.status !== 409) throw error;
      const live = await send({
        method: "GET",
        path: creates ? `${call.path}/${metadata?.name}` : call.path,
      });
      if (!contains(JSON.parse(live), effect)) throw error;
      return live;
    }
  };
}

/** Returns true if `live` has every field of `wanted`. As in a merge patch, null stands for an absent field. */
function contains(live: unknown, wanted: unknown): boolean {
  if (wanted === undefined) return true;
  if (wanted === null || typeof wanted !== "object") return (live ?? null) === wanted;
  if (!Array.isArray(wanted))
    return Object.entries(wanted).every(([key, one]) => contains(at(live, key), one));
  const items: unknown = live ?? [];
  return (
    Array.isArray(items) &&
    items.length === wanted.length &&
    wanted.every((one, n) => contains(items[n], one))
  );
}
