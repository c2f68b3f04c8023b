/** The versions of OpenBao on which a storage is migrated: the oldest and the newest minor release, such as "2.4". */
export interface Versions {
  readonly oldest: string;
  readonly newest: string;
}

/**
 * A storage whose entries this program copies to Raft. Each kind has a folder beside this file, with this record and with the
 * Jobs' scripts that know its files: they copy it while it runs, present it to `bao operator migrate`, fence it, put it back
 * and delete it.
 */
export interface SourceKind extends Versions {
  /** The label of its storage block, which is also the `storage_type` that a server reports. */
  readonly type: string;
  /** Its name in a sentence. */
  readonly name: string;
  /** The name of its folder. */
  readonly folder: string;
  /** The keys of its storage block that have the same meaning for Raft. */
  readonly configKeys: readonly string[];
  /** The free space for the backup copy, the Raft store and a margin, as a multiple of the store's size. */
  readonly roomFactor: number;
}

/** The store that a server had before the migration. */
export interface SourceStore {
  readonly kind: SourceKind;
  /** Its folder, relative to the root of the data volume. It is empty for the root itself. */
  readonly folder: string;
}
