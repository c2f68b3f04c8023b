/** The name and version of a chart. */
export interface ChartId {
  readonly name: string;
  readonly version: string;
}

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
  /**
   * True if the store is a few database files with transactions, and not one file for each entry. Such a store:
   * - may lie in a subfolder of the volume,
   * - is extracted into the Job's work folder, which lacks the issuers of identity tokens,
   * - and has Raft's faults with data that a server keeps only in its memory.
   */
  readonly isDatabase: boolean;
  /** Completes the words "the version must be". */
  readonly neededVersion: string;
  /** Returns true if this image tag is known to name an OpenBao without this storage. A company may number its builds in another way, such as 2026.4. */
  isMissingIn(tag: string | undefined): boolean;
  /** Returns true if this chart's default image and its default standalone config are known to use this storage. */
  isDefaultOf(chart: ChartId): boolean;
}

/** The store that a server had before the migration. */
export interface SourceStore {
  readonly kind: SourceKind;
  /** Its folder, relative to the root of the data volume. It is empty for the root itself. */
  readonly folder: string;
}
