/**
 * One thing in the store. Each digest has a label: "<n>:l:" a live version, "<n>:d" deleted, "<n>:x" destroyed,
 * "i:" what identity it has, "c:" the rest of it; "<n>:u" and "u" say that it could not be read. It has no
 * digest if only its name was read.
 */
export interface InventoryEntry extends EntryNote {
  /** Keyed digest of kind and name: it may be shown where the name may not. */
  readonly id: string;
}

export interface InventoryCounts {
  readonly tokens: number;
  /** Leases by the mount that made them. */
  readonly leases: Readonly<Record<string, number>>;
}

/** Everything in a store by name, version and keyed digest. It holds no secret value; names may be sensitive. */
export interface Inventory {
  readonly takenAt: string;
  /** Which key the digests were made with; only inventories of one key can be compared. */
  readonly keyId: string;
  /** One digest over all entries. */
  readonly digest: string;
  readonly entries: readonly InventoryEntry[];
  readonly counts: InventoryCounts;
  /** Mounts whose content has no reader here: only the mount itself was compared. */
  readonly notCompared: readonly string[];
  /** Names that were listed and gone at the moment of reading. */
  readonly vanished: number;
}

export type EntryKind =
  | "namespace"
  | "mount"
  | "auth"
  | "audit"
  | "policy"
  | "quota"
  | "setting"
  | "kv1"
  | "kv2"
  | "transit-key"
  | "identity"
  | "auth-item"
  | "engine-item";

/** An entry before it has an id. */
export interface EntryNote {
  readonly kind: EntryKind;
  /** Namespace and mount path, with slash at the end. */
  readonly mount: string;
  /** Namespace and API path. */
  readonly name: string;
  /** Current version of what has versions. */
  readonly version?: number;
  readonly digests: readonly string[];
  /** For a transit key that can decrypt. */
  readonly probe?: TransitProbe;
  /** When the server removes it by itself, by its clock: RFC 3339. */
  readonly until?: string;
}

/** A ciphertext of random data that one transit key has made, and what it decrypts to. The plaintext is never kept. */
export interface TransitProbe {
  readonly ciphertext: string;
  /** Keyed digest of the plaintext; "u" when it does not decrypt. */
  readonly digest: string;
}
