import type { OpenBao } from "../openBaoClient.ts";
import { Digester, digestOfEntries } from "./digester.ts";
import { InventoryReader } from "./inventoryReader.ts";
import { InventoryWalk, readsMostValues, type ValuesToRead } from "./inventoryWalk.ts";
import { EntryCollector } from "./entryCollector.ts";
import { readNamespace } from "./readNamespace.ts";
import { PacedTasks, type Pacing } from "./pacedTasks.ts";
import type { Inventory, TransitProbe, InventoryEntry } from "./entries.ts";
import type { Credential } from "../keys/concealed.ts";
import type { ReadWindow } from "./readWindow.ts";

export interface InventoryOptions {
  /** At least 32 random bytes; the same for the content inventories that will be compared. */
  readonly hmacKey: Buffer;
  /** Limits the concurrent requests. @default the window for a server nearby */
  readonly window?: ReadWindow;
  /** The timeout for the whole inventory. @default none, so that only the timeout of each request applies */
  readonly seconds?: number;
  /**
   * The earlier content inventory that the new one will be compared with. If it is given, its transit test
   * ciphertexts are decrypted, and no new ones are created. @default none
   */
  readonly before?: Inventory | undefined;
  /**
   * Reads only the names of secrets in KV mounts, because each secret that is read stays in the server's cache.
   * @default false
   */
  readonly namesOnly?: boolean;
  /**
   * Reads only the names of the KV secrets whose values `before` lacks, because there is nothing to compare them with. Such an
   * inventory must not be saved. @default false
   */
  readonly addedByName?: boolean;
  /** The names of the KV secrets whose values are read. It needs `before`. @default all */
  readonly sample?: ReadonlySet<string> | undefined;
  /**
   * An earlier inventory of the same store. A version of a KV v2 secret never changes, so its digest is taken from there.
   * The result can only be the baseline of a later comparison, because it does not show that those versions are readable.
   * @default every version is read
   */
  readonly versionsFrom?: Inventory | undefined;
  /** Called with the number of entries read so far, after every 100 entries and at the end. */
  readonly progress?: (done: number) => void;
  readonly pacing?: Pacing;
}

/**
 * Reads the content of an unsealed, active node through its API, and records it as HMAC digests. Dynamic
 * credentials are never read, so no lease is created.
 * @throws Error if the node stops responding, is sealed or is a standby, if the token lacks a permission, or
 * if the timeout expires
 */
export async function takeInventory(
  bao: OpenBao,
  token: Credential,
  options: InventoryOptions,
): Promise<Inventory> {
  const digester = new Digester(options.hmacKey);
  const collector = new EntryCollector(digester, options.progress);
  const reader = new InventoryReader(bao, token, options.seconds, options.window);
  const values = valuesToRead(options);
  const tasks = new PacedTasks(reader, { ...options, namesOnly: !readsMostValues(values) });
  const probes = options.before && probesOf(options.before);
  // Digests can only be compared within one format, and an earlier release may have stored the earlier inventory.
  const format = options.before === undefined ? 2 : options.before.format;
  const { versionsFrom } = options;
  const known = new Map(
    versionsFrom?.keyId === digester.keyId() ? versionsFrom.entries.map((one) => [one.name, one]) : [],
  );
  const walk = new InventoryWalk(reader, digester, collector, tasks, probes, values, format, known);
  tasks.push(() => readNamespace(walk));
  await tasks.drain(reader.window);
  const inventory: Inventory = { ...(format && { format }), ...collector.inventory() };
  tasks.forecast(inventory);
  return inventory;
}

function valuesToRead({ namesOnly, addedByName, sample, before }: InventoryOptions): ValuesToRead {
  if (namesOnly === true) return "none";
  if ((addedByName !== true && sample === undefined) || before === undefined) return "all";
  const secrets = before.entries.filter(isSecret);
  const wasRead = secrets.filter(({ digests, version }) => digests.length > 0 || version !== undefined);
  const names = sample ?? new Set(wasRead.map(({ name }) => name));
  return { names, areFew: 2 * names.size < secrets.length };
}

/**
 * Returns a content inventory's transit test ciphertexts by entry name. An inventory that an older version of
 * this program saved has none.
 */
function probesOf({ entries }: Inventory): ReadonlyMap<string, TransitProbe> {
  return new Map(entries.flatMap(({ name, probe }) => (probe === undefined ? [] : [[name, probe]])));
}

/**
 * Returns the inventory (the list of the content) of a test copy of the store, without the entries that the
 * copy's server may have created itself. At each start, OpenBao creates the default OIDC key in one child
 * namespace that lacks it, and another server may choose a different namespace.
 */
export function withoutSelfMade(copy: Inventory): Inventory {
  const entries = copy.entries.filter(
    ({ kind, name }) => kind !== "identity" || !name.endsWith("/identity/oidc/key/default"),
  );
  return { ...copy, entries, digest: digestOfEntries(entries) };
}

/** Returns true if the entry is a secret in a KV mount. */
export function isSecret({ kind }: Pick<InventoryEntry, "kind">): boolean {
  return kind === "kv1" || kind === "kv2";
}

/** Counts the items that the server has listed, but could not read. */
export function countUnreadable({ entries }: Inventory): number {
  return entries.filter(({ digests }) => digests.includes("u")).length;
}
