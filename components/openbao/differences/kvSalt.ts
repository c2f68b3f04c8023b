// A KV v2 mount makes its salt during its first write, and keeps it in memory even if that write's transaction fails.
// Without the salt, the next leader cannot find any secret that was written since (docs/raft-differences.md).
import { numberAt } from "../../cluster/fields.ts";
import type { JsonObject } from "../inventory/inventoryReader.ts";
import type { Credential } from "../keys/concealed.ts";
import { encodePath, mutatingOpenBao, type OpenBao } from "../openBaoClient.ts";
import { unexpected } from "../openBaoStatus.ts";
import { listMounts } from "../passiveEngines.ts";
import { storedEntries } from "../snapshot/snapshotEntries.ts";

/** The name of the secret that the program writes to an unused mount, and deletes again. */
export const FIRST_SECRET = "openbao-raft-migration-first-write";

/** After this many names without a version, a mount counts as unused. Another first write does it no harm. */
const MAX_NAMES = 20;

interface KvReader {
  read(path: string): Promise<JsonObject>;
  list(path: string, query?: string): Promise<readonly string[]>;
}

/** Returns true if a secret of the mount has had a version. Metadata alone does not make the salt. */
export async function hasVersion(mount: KvReader): Promise<boolean> {
  const paths = ["metadata/"];
  for (let left = MAX_NAMES; left > 0; left--) {
    const path = paths.shift();
    if (path === undefined) break;
    if (path.endsWith("/")) {
      const names = (await mount.list(path, `?limit=${MAX_NAMES}`)).filter((name) => name !== FIRST_SECRET);
      paths.unshift(...names.map((name) => path + name));
    } else if ((numberAt(await mount.read(path), "current_version") ?? 0) > 0) return true;
  }
  return false;
}

/** Has the mount store its salt, and leaves no secret behind. */
export async function writeFirstSecret(bao: OpenBao, token: Credential, mount: string): Promise<void> {
  const send = async (method: string, folder: string, body?: object): Promise<void> => {
    const path = `/v1/${encodePath(`${mount}${folder}/${FIRST_SECRET}`)}`;
    const reply = await mutatingOpenBao(`${method} ${folder}/${FIRST_SECRET}`, () =>
      bao.request(method, path, { token, ...(body && { body }) }),
    );
    if (reply.status !== 200 && reply.status !== 204) throw unexpected(bao, `${method} ${folder}/`, reply);
  };
  // An interrupted run may have left the secret. This also proves that the token can delete it.
  await send("DELETE", "metadata");
  // The mount may demand check-and-set.
  await send("POST", "data", { data: {}, options: { cas: 0 } });
  await send("DELETE", "metadata");
}

/** Returns the KV v2 mounts of a Raft store that have secrets but no salt, according to the names in a snapshot. */
export async function findUnsaltedMounts(
  bao: OpenBao,
  token: Credential,
  seconds: number,
): Promise<string[]> {
  const mounts = (await listMounts(bao, token)).filter(({ builtIn }) => builtIn === "kv-v2");
  if (mounts.length === 0) return [];
  const [salted, used] = [new Set<string>(), new Set<string>()];
  for (const key of (await storedEntries(bao, token, seconds * 1000)).keys) {
    const [, storage, name] = /^(.*?logical\/[^/]+)\/[^/]+\/(salt$|versions\/)/.exec(key) ?? [];
    if (storage !== undefined) (name === "salt" ? salted : used).add(storage);
  }
  return mounts.filter(({ storage }) => used.has(storage) && !salted.has(storage)).map(({ path }) => path);
}
