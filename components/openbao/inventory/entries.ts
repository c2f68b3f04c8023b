/**
 * One item in the store, such as a secret, a policy or a mount. Each string in `digests` starts with a label:
 * - "<n>:l:" is the digest of live version n. "<n>:d" marks a deleted version, and "<n>:x" a destroyed one.
 * - "i:" is the digest of the item's identity, such as a mount's uuid, and "c:" is the digest of its other
 *   content.
 * - "<n>:u" marks an unreadable version, and "u" an unreadable item.
 * The list is empty if only the item's name was read.
 */
export interface InventoryEntry extends EntryNote {
  /** An HMAC of the entry's kind and name. Unlike the name, it is safe to show. */
  readonly id: string;
}

export interface InventoryCounts {
  readonly tokens: number;
  /** The number of leases, by the mount that issued them. */
  readonly leases: Readonly<Record<string, number>>;
}

/**
 * A list of everything in a store, with names, versions and HMAC digests. It contains no secret values, but
 * the names may be sensitive.
 */
export interface Inventory {
  /**
   * The version of the rules by which the digests were made. It is absent in format 1, in which the digest of a policy
   * also covers when and how often the policy was written.
   */
  readonly format?: 2;
  /** True if digests are missing, because they were stored with a token and an unseal key that a later run did not have. */
  readonly isLocked?: true;
  readonly takenAt: string;
  /**
   * Identifies the HMAC key of the digests. Only inventories that were taken with the same key can be
   * compared.
   */
  readonly keyId: string;
  /** One digest over all entries. */
  readonly digest: string;
  readonly entries: readonly InventoryEntry[];
  readonly counts: InventoryCounts;
  /**
   * Mounts and paths whose content was not read, for example because the mount type is not supported. For
   * such a mount, only its own settings are compared.
   */
  readonly notCompared: readonly string[];
  /** The folders that the server failed to list. `notCompared` names only their mounts, because messages show it. */
  readonly unlisted?: readonly string[];
  /**
   * The mounts that were not seen to work, by the names of their items. It is absent if the mounts were not asked, as in
   * releases up to 1.4.0.
   */
  readonly mountsNotWorking?: Readonly<Record<string, "dead" | "unknown">>;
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

/** A content inventory entry before its id is computed. */
export interface EntryNote {
  readonly kind: EntryKind;
  /** The namespace and mount path, with a trailing slash. */
  readonly mount: string;
  /** Namespace and API path. */
  readonly name: string;
  /** The current version, for versioned entries such as KV v2 secrets and transit keys. */
  readonly version?: number;
  readonly digests: readonly string[];
  /** A test ciphertext. Present only for a transit key that can decrypt. */
  readonly probe?: TransitProbe;
  /**
   * The time at which the server deletes the entry automatically, in RFC 3339 format and by the server's
   * clock.
   */
  readonly until?: string;
  /**
   * When a KV v2 secret was created, by the server's clock. The time changes if a client deletes the secret and creates it
   * again. It is absent in format 1, and for a secret that was created while the content was read or copied.
   */
  readonly created?: string;
  /** True if the server will delete a version of this KV v2 secret, or rotate this transit key, at a set time. */
  readonly hasTimer?: boolean;
}

/**
 * A test of a transit key: random data that the key has encrypted, and a digest of the decrypted result. The
 * plaintext is never stored.
 */
export interface TransitProbe {
  readonly ciphertext: string;
  /** An HMAC of the plaintext, or "u" if the ciphertext could not be decrypted. */
  readonly digest: string;
}
