import type { RequestPath } from "../quota/quotaRules.ts";
import type { EntryNote } from "./entries.ts";
import { isSettingsItem } from "./readCollections.ts";

/** The requests in each namespace that yield no item of their own, such as the listing of its policies. */
const FIXED_REQUESTS = { "sys/": 7, "identity/": 13, "auth/token/": 1 };
/** The requests for the settings below sys/ that only the root namespace has. */
const ROOT_REQUESTS = 8;

/**
 * Predicts the requests of an inventory from the items of an earlier one, to estimate how long it takes under
 * a rate limit quota. Without items, it yields the requests that every server needs.
 */
export function* expectedRequests(items: readonly EntryNote[], namesOnly = false): Generator<RequestPath> {
  const namespaces = items.flatMap(({ kind, name }) =>
    kind === "namespace" ? name.replace("sys/namespaces/", "") : [],
  );
  const innermostFirst = [...namespaces, ""].sort((a, b) => b.length - a.length);
  for (const namespace of innermostFirst)
    for (const [path, count] of Object.entries(FIXED_REQUESTS))
      yield* Array<RequestPath>(count).fill({ namespace, path });
  yield* Array<RequestPath>(ROOT_REQUESTS).fill({ namespace: "", path: "sys/" });
  const folders = new Set<string>();
  for (const item of items) {
    const namespace = innermostFirst.find((one) => item.mount.startsWith(one))!;
    for (const path of pathsOf(item, namesOnly, folders))
      yield { namespace, path: path.slice(namespace.length) };
  }
}

/** @param folders the KV folders whose listings have been counted */
function* pathsOf(item: EntryNote, namesOnly: boolean, folders: Set<string>): Generator<string> {
  const { kind, mount, name, digests, probe } = item;
  // Such an item was read from the path of the item that has its name, and that item is counted.
  if (kind === "engine-item" && isSettingsItem(name.slice(mount.length))) return;
  if (kind !== "kv1" && kind !== "kv2") {
    yield name;
    if (probe !== undefined) yield `${mount}decrypt/`;
    return;
  }
  const path = name.slice(mount.length);
  const listing = kind === "kv1" ? mount : `${mount}${namesOnly ? "" : "detailed-"}metadata/`;
  for (const { index } of `/${path}`.matchAll(/\//g)) {
    const folder = listing + path.slice(0, index);
    if (!folders.has(folder)) yield folder;
    folders.add(folder);
  }
  if (namesOnly) return;
  if (kind === "kv1") return yield name;
  const versions = digests.length === 0 ? 1 : digests.filter((digest) => digest.includes(":l:")).length;
  yield* Array<string>(versions).fill(`${mount}data/${path}`);
}
