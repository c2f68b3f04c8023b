import { encodeSegment } from "../openBaoClient.ts";
import { objectIn, type JsonObject, type Listing } from "./inventoryReader.ts";
import { readsMostValues, type InventoryWalk, type Place } from "./inventoryWalk.ts";
import { without } from "./settledFields.ts";

const PAGE = 1000;
/** How many times to try reading a secret that changes while it is being read. */
const TRIES = 3;
/**
 * The longest path that is followed. Raft storage keys are limited to 32 KiB, so a longer path indicates a
 * listing that loops.
 */
const MAX_PATH = 16_384;
/** The tolerated difference between this machine's clock and the server's clock (hazard F60). */
const CLOCK_TOLERANCE_MS = 600_000;
/**
 * Metadata fields that are left out of the digest, because they are derived from the versions, which have
 * their own digests.
 */
const DERIVED_FIELDS = ["versions", "current_version", "oldest_version", "updated_time", "created_time"];

/** Reads every entry of a KV version 1 mount. */
export function readKv1(walk: InventoryWalk, mount: string): void {
  readFolder(walk, { kind: "kv1", mount, listings: [mount] }, "");
}

/** Reads every version of every entry of a KV version 2 mount, and the mount's settings. */
export function readKv2(walk: InventoryWalk, mount: string): void {
  walk.later(() => walk.noteRead({ kind: "engine-item", mount, path: "config" }));
  // Try detailed-metadata/ first. A single damaged entry makes that whole listing fail, so the fallback is
  // metadata/, which returns only names. It is also much faster if few of the secrets are read.
  const detailed = readsMostValues(walk.values) ? [`${mount}detailed-metadata/`] : [];
  readFolder(walk, { kind: "kv2", mount, listings: [...detailed, `${mount}metadata/`] }, "");
}

interface Tree {
  readonly kind: "kv1" | "kv2";
  readonly mount: string;
  /**
   * The API paths that can list the mount's keys, in order of preference. If one fails, the next is tried.
   */
  readonly listings: readonly string[];
}

function readFolder(walk: InventoryWalk, tree: Tree, folder: string): void {
  walk.later(async () => {
    let page = await nextPage(walk, tree, folder, undefined);
    while (page.keys.length > 0) {
      for (const key of page.keys) readKey(walk, tree, folder, key, page.info);
      if (page.keys.length !== PAGE) break;
      const following = await nextPage(walk, tree, folder, page.keys[PAGE - 1]);
      // A server that does not support pagination returns the same page again.
      if (following.keys[0] === page.keys[0]) break;
      page = following;
    }
  });
}

async function nextPage(
  walk: InventoryWalk,
  tree: Tree,
  folder: string,
  after: string | undefined,
): Promise<Listing> {
  const query = `?limit=${PAGE}${after === undefined ? "" : `&after=${encodeSegment(after)}`}`;
  let status = 404;
  for (const path of tree.listings) {
    const listing = await walk.list(path + folder, query);
    if (listing.status === 200) return listing;
    status = listing.status;
    if (status === 404) break;
  }
  // Report the failed listing as not compared instead of recording an entry. Such an entry would count as
  // "lost" once the folder can be listed again.
  if (status !== 404) walk.listingFailed(tree.mount, status, tree.mount + folder);
  return { status, keys: [], info: {} };
}

function readKey(walk: InventoryWalk, tree: Tree, folder: string, key: string, info: JsonObject): void {
  const place: Place = { kind: tree.kind, mount: tree.mount, path: folder + key };
  // The server normalises away empty, "." and ".." segments, so following them would list the parent folder
  // forever.
  if (/^(\.{0,2})\/?$/.test(key) || place.path.length > MAX_PATH) walk.noteUnreadable(place);
  else if (key.endsWith("/")) readFolder(walk, tree, place.path);
  else if (!walk.readsValueOf(place)) walk.note(place, []);
  else if (tree.kind === "kv1") walk.later(() => walk.noteRead(place));
  else walk.later(() => readVersions(walk, place, objectIn(info, key)));
}

/**
 * Reads and records all versions of a KV v2 secret. Meanwhile, a write can evict the oldest version (by
 * default, ten are kept), or a client can delete the secret and create it again. The secret is then read again.
 * @param lastUpdate the secret's `updated_time` at the previous attempt
 */
async function readVersions(
  walk: InventoryWalk,
  place: Place,
  listed: JsonObject,
  tries = TRIES,
  lastUpdate?: unknown,
): Promise<void> {
  let metadata = listed;
  if (typeof metadata["current_version"] !== "number") {
    const reading = await walk.read(`${place.mount}metadata/${place.path}`);
    if (reading.status === 404) return;
    if (reading.status !== 200) return walk.noteUnreadable(place);
    metadata = reading.data;
  }
  const { created_time: created, updated_time: updated } = metadata;
  const versions = objectIn(metadata, "versions");
  const numbers = Object.keys(versions)
    .filter((n) => /^\d+$/.test(n))
    .sort((a, b) => Number(a) - Number(b));
  const digests = [`c:${walk.digestAt(place, "c", without(metadata, DERIVED_FIELDS))}`];
  const known = new Map(walk.knownDigests(place, created).map((one) => [one.split(":l:")[0], one]));
  for (const n of numbers) {
    const flags = objectIn(versions, n);
    const isUnchanged = known.has(n) && flags["destroyed"] !== true && !flags["deletion_time"];
    const digest = isUnchanged ? known.get(n) : await versionDigest(walk, place, n, flags);
    if (digest === undefined && tries > 1) return readVersions(walk, place, {}, tries - 1, updated);
    // A secret that changes faster than it can be read is not damaged, so only its name is recorded.
    if (digest === undefined && (updated !== lastUpdate || walk.isRecent(updated)))
      return walk.note(place, []);
    digests.push(digest ?? `${n}:u`);
  }
  const hasTimer = numbers
    .map((n) => objectIn(versions, n))
    .some((flags) => Boolean(flags["deletion_time"]) && stateOf(flags) === "live");
  walk.add(place, {
    digests,
    version: Number(metadata["current_version"]),
    ...(typeof created === "string" && !walk.isRecent(created) && { created }),
    ...(hasTimer && { hasTimer }),
  });
}

/**
 * Returns the labelled digest of one version of a KV v2 secret. Returns undefined if the server does not know
 * the version, because it was removed or replaced after the listing, or is damaged.
 */
async function versionDigest(
  walk: InventoryWalk,
  place: Place,
  n: string,
  flags: JsonObject,
): Promise<string | undefined> {
  const known = stateOf(flags);
  if (known !== "live") return `${n}:${known}`;
  const { status, data } = await walk.read(`${place.mount}data/${place.path}`, `?version=${n}`);
  const written = objectIn(data, "metadata")["created_time"];
  if (written !== undefined && written !== flags["created_time"]) return undefined;
  if (status === 200) return `${n}:l:${walk.digestAt(place, n, data["data"])}`;
  if (status === 404 && Object.keys(objectIn(data, "metadata")).length === 0) return undefined;
  // The version was deleted after the listing, or is damaged. The metadata in the response shows which. Only
  // the server can decide whether a scheduled deletion has taken effect.
  const { destroyed, deletion_time: deletion } = status === 404 ? objectIn(data, "metadata") : {};
  const deleted = typeof deletion === "string" && deletion !== "";
  return `${n}:${destroyed === true ? "x" : deleted ? "d" : "u"}`;
}

function stateOf(flags: JsonObject): "live" | "d" | "x" {
  if (flags["destroyed"] === true) return "x";
  const deletion = flags["deletion_time"];
  // With delete_version_after, deletion_time can be in the future. Treat the version as deleted only if that
  // time is clearly past. Otherwise read it and let the server decide.
  const isOver = typeof deletion === "string" && Date.parse(deletion) + CLOCK_TOLERANCE_MS <= Date.now();
  return isOver ? "d" : "live";
}
