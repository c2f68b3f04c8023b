// Asks every secrets engine and auth method of every namespace whether it works, at the pace of an inventory.
import { textAt } from "../../cluster/fields.ts";
import type { Credential } from "../keys/concealed.ts";
import type { MountState } from "../mountHelp.ts";
import type { OpenBao } from "../openBaoClient.ts";
import type { EntryNote } from "./entries.ts";
import { InventoryReader } from "./inventoryReader.ts";
import { PacedTasks, type Pacing } from "./pacedTasks.ts";
import type { ReadWindow } from "./readWindow.ts";

/** These are part of the server itself, which does not become active without them. */
export const SERVER_MOUNTS = /^(?:ns_)?(?:system|identity|cubbyhole|token)$/;

const TABLES = [
  { kind: "mount", table: "sys/mounts", prefix: "" },
  { kind: "auth", table: "sys/auth", prefix: "auth/" },
] as const;

/** A mount and its answer. `kind` and `name` are those of the mount's item in an inventory. */
export interface ProbedMount extends Pick<EntryNote, "kind" | "name"> {
  /** The namespace's path with a trailing slash, or "" for the root namespace. */
  readonly namespace: string;
  /** The API path in that namespace, such as `auth/people/`. */
  readonly path: string;
  readonly type: string;
  readonly state: MountState;
}

/** @throws Error like `takeInventory`, if the mounts cannot be listed */
export async function probeMounts(
  bao: OpenBao,
  token: Credential,
  { window, pacing }: { readonly window?: ReadWindow; readonly pacing?: Pacing } = {},
): Promise<ProbedMount[]> {
  const reader = new InventoryReader(bao, token, Infinity, window);
  const tasks = new PacedTasks(reader, { ...(pacing && { pacing }) });
  const found: ProbedMount[] = [];
  const probeNamespace = async (namespace: string): Promise<void> => {
    for (const { kind, table, prefix } of TABLES) {
      const { status, data } = await reader.read(namespace, table);
      // A client has just deleted the namespace.
      if (status === 404 && namespace !== "") return;
      if (status !== 200) throw new Error(`GET ${table} answered ${status}, expected 200`);
      for (const [key, about] of Object.entries(data)) {
        const [path, type] = [prefix + key, textAt(about, "type") ?? "unknown"];
        if (SERVER_MOUNTS.test(type)) continue;
        tasks.push(async () => {
          const state = await reader.mountState(namespace, path);
          found.push({ kind, name: `${namespace}${table}/${key}`, namespace, path, type, state });
        });
      }
    }
    const { status, keys } = await reader.list(namespace, "sys/namespaces");
    if (![200, 404, 405].includes(status))
      throw new Error(`LIST sys/namespaces answered ${status}, expected 200 or 404`);
    for (const key of keys) tasks.push(() => probeNamespace(namespace + key.replace(/\/?$/, "/")));
  };
  tasks.push(() => probeNamespace(""));
  await tasks.drain(reader.window);
  return found.sort((a, b) => (a.name < b.name ? -1 : 1));
}
