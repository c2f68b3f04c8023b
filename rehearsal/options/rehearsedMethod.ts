import {
  MIGRATION_METHODS,
  type MigrationMethod,
  type MethodName,
} from "../../components/config/migrationMethod.ts";

/** The source server's storage backend before the migration. "raft" means a single Raft node. */
export type SourceStorageKind = (typeof SOURCE_STORAGES)[number];
export const SOURCE_STORAGES = ["file", "pebbledb", "raft"] as const;

/** A migration method, with the additional properties that only the rehearsal needs. */
export interface RehearsedMethod extends MigrationMethod {
  /** Describes what the migration starts from, for the report's title. @default the name of the source's storage */
  readonly startsFrom?: string;
  /** The storage backends that the source server can have. The first is the default. */
  readonly storages: readonly [SourceStorageKind, ...SourceStorageKind[]];
  /**
   * The steps of stages backup and cutover during which the rehearsal kills Pulumi to test recovery
   * (`--kill`). The other stages have the same steps on every migration method.
   */
  readonly killedIn: { readonly backup: string; readonly cutover: string };
}

export const REHEARSED_METHODS: Readonly<Record<MethodName, RehearsedMethod>> = {
  migrate: {
    ...MIGRATION_METHODS.migrate,
    storages: ["file", "pebbledb"],
    killedIn: { backup: "file-copy", cutover: "flip" },
  },
  restore: {
    ...MIGRATION_METHODS.restore,
    startsFrom: "one Raft node",
    storages: ["raft"],
    killedIn: { backup: "snapshot", cutover: "restore" },
  },
  "restore-file": {
    ...MIGRATION_METHODS["restore-file"],
    startsFrom: "an existing snapshot file",
    storages: ["raft"],
    killedIn: { backup: "snapshot", cutover: "restore" },
  },
  reseed: {
    ...MIGRATION_METHODS.reseed,
    startsFrom: "a discarded store",
    storages: ["raft", "file"],
    killedIn: { backup: "inventory-backup", cutover: "init" },
  },
  none: {
    ...MIGRATION_METHODS.none,
    startsFrom: "one Raft node",
    storages: ["raft"],
    killedIn: { backup: "snapshot", cutover: "raft-values" },
  },
};
