// A Raft leader or a server on PebbleDB that runs with the cache may have the only copy of a transit key in its memory. No
// request lists such a key, so only the user can tell that all keys are stored.
import type { MountSample } from "../../cluster/stepFacts.ts";
import { booleanAt } from "../../cluster/fields.ts";
import { bao as baoCommand, docsPath } from "../../config/commands.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import { DISABLE_CACHE } from "../config/cacheSetting.ts";
import { InventoryReader } from "../inventory/inventoryReader.ts";
import type { Credential } from "../keys/concealed.ts";
import { encodePath, type OpenBao } from "../openBaoClient.ts";
import { unexpected } from "../openBaoStatus.ts";
import { listAffectedMounts } from "./affectedMounts.ts";
import { describeMounts, DIFFERENCES_PAGE } from "./differences.ts";

/** Stores a key as the server has it in memory. For a key that is not soft-deleted, it changes nothing else. */
const STORE_KEY = "soft-delete-restore";

export const STORE_KEYS_FIRST: readonly RemedyPart[] = [
  "Store the transit keys first. Run this for each key that your applications use, even if the mount does not list it. It stores such a key unchanged:",
  baoCommand("write", "-f", `MOUNT/keys/NAME/${STORE_KEY}`),
  `The whole procedure is "Rescue transit keys" in ${docsPath(DIFFERENCES_PAGE)}.`,
];

export function describeCachedKeys(caching: MountSample): string {
  return `the active server caches the transit keys of ${describeMounts(caching)}, and may have the only copy of one in its memory`;
}

/** The server itself is asked, because its ConfigMap may already have the config for its next start. */
export async function runsWithCache(bao: OpenBao, token: Credential): Promise<boolean> {
  const { body } = await bao.request("GET", "/v1/sys/config/state/sanitized", { token });
  return booleanAt(body, "data", DISABLE_CACHE) !== true;
}

/** Returns the transit mounts whose keys the running server caches. */
export async function findCachingMounts(
  bao: OpenBao,
  token: Credential,
  seconds: number,
): Promise<readonly string[]> {
  if (!(await runsWithCache(bao, token))) return [];
  const found = await listAffectedMounts(bao, token, { only: ["transit-cache"], seconds });
  return found.get("transit-cache") ?? [];
}

/**
 * Stores each key that the mounts list, with the versions that a failed rotation has left only in memory.
 * @returns why keys could not be read or stored. A failure does not keep the other keys from being stored.
 */
export async function storeListedKeys(
  bao: OpenBao,
  token: Credential,
  mounts: readonly string[],
  seconds: number,
): Promise<string[]> {
  const reader = new InventoryReader(bao, token, seconds);
  const failures: string[] = [];
  const note = (error: unknown): undefined => void failures.push((error as Error).message);
  const store = async (key: string): Promise<void> => {
    // The request would bring a soft-deleted key back.
    if (booleanAt((await reader.read("", key)).data, "soft_deleted") !== false) return;
    const reply = await bao.request("POST", `/v1/${encodePath(key)}/${STORE_KEY}`, { token });
    if (reply.status !== 200 && reply.status !== 204) throw unexpected(bao, "storing a transit key", reply);
  };
  for (const mount of mounts)
    for (const name of (await reader.list("", `${mount}keys`).catch(note))?.keys ?? [])
      await store(`${mount}keys/${name}`).catch(note);
  return failures;
}
