import type { OpenBao } from "../openBaoClient";
import { Digester, digestOfEntries } from "./digester";
import { InventoryReader } from "./inventoryReader";
import { InventoryWalk } from "./inventoryWalk";
import { EntryCollector } from "./entryCollector";
import { readNamespace } from "./readNamespace";
import { TaskStack } from "./taskStack";
import type { Inventory, TransitProbe, InventoryEntry } from "./entries";

const DEFAULT_PARALLEL = 8;

export interface InventoryOptions {
  /** At least 32 random bytes; the same for the inventories that will be compared. */
  readonly hmacKey: Buffer;
  /** Requests at a time. @default 8 */
  readonly parallel?: number;
  /** Bound of the whole. @default none: each request has its own */
  readonly seconds?: number;
  /** What this one will be compared with: the ciphertexts in it are decrypted, and no new ones made. @default none */
  readonly before?: Inventory | undefined;
  /**
   * Reads only the names of secrets in KV mounts, because each secret that is read stays in the server's cache.
   * @default false
   */
  readonly namesOnly?: boolean;
  /** Called at each hundredth entry and at the end with the number of entries. */
  readonly progress?: (done: number) => void;
}

/**
 * Reads what the API of one unsealed active node shows of its content into keyed digests. Dynamic engines are never read, so no lease is made.
 * @throws Error when the node stops answering, is sealed or standby, the token may not read something, or time is up.
 */
export async function takeInventory(
  bao: OpenBao,
  token: string,
  options: InventoryOptions,
): Promise<Inventory> {
  const digester = new Digester(options.hmacKey);
  const collector = new EntryCollector(digester, options.progress);
  const tasks = new TaskStack();
  const reader = new InventoryReader(bao, token, options.seconds);
  const probes = options.before && probesOf(options.before);
  const walk = new InventoryWalk(reader, digester, collector, tasks, probes, options.namesOnly === true);
  tasks.push(() => readNamespace(walk));
  await tasks.drain(Math.max(1, options.parallel ?? DEFAULT_PARALLEL));
  return collector.inventory();
}

/** By entry name. An inventory of an older run has none. */
function probesOf({ entries }: Inventory): ReadonlyMap<string, TransitProbe> {
  return new Map(entries.flatMap(({ name, probe }) => (probe === undefined ? [] : [[name, probe]])));
}

/**
 * The inventory of a copy, less what its server may have made by itself: at each start it makes the default OIDC key in
 * some child namespace that lacks one, and the next server may choose another.
 */
export function withoutSelfMade(copy: Inventory): Inventory {
  const entries = copy.entries.filter(
    ({ kind, name }) => kind !== "identity" || !name.endsWith("/identity/oidc/key/default"),
  );
  return { ...copy, entries, digest: digestOfEntries(entries) };
}

/** A secret of a KV mount. */
export function isSecret({ kind }: Pick<InventoryEntry, "kind">): boolean {
  return kind === "kv1" || kind === "kv2";
}

/** The inventory of a server of which only the names of secrets were read, with the secrets that its copy has. */
export function withValues(server: Inventory, copy: Inventory): Inventory {
  const entries = [
    ...server.entries.filter((entry) => !isSecret(entry)),
    ...copy.entries.filter((entry) => isSecret(entry)),
  ].sort((a, b) => (a.id < b.id ? -1 : 1));
  return { ...server, takenAt: copy.takenAt, entries, digest: digestOfEntries(entries) };
}
