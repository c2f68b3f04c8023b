import { DATA_PATHS, type DataPath, type PathName } from "../../components/config/migrationMethod";

/** The source server's storage backend before the migration. "raft" means a single Raft node. */
export type SourceStorageKind = "file" | "raft";

/** A migration method, with the additional properties that only the rehearsal needs. */
export interface RehearsedPath extends DataPath {
  /** Describes what the migration starts from, for the report's title. */
  readonly startsFrom: string;
  /** The storage backends that the source server can have. The first is the default. */
  readonly storages: readonly [SourceStorageKind, ...SourceStorageKind[]];
  /**
   * The steps of stages backup and cutover during which the rehearsal kills Pulumi to test recovery
   * (`--kill`). The other stages have the same steps on every migration method.
   */
  readonly killedIn: { readonly backup: string; readonly cutover: string };
}

export const REHEARSED_PATHS: Readonly<Record<PathName, RehearsedPath>> = {
  migrate: {
    ...DATA_PATHS.migrate,
    startsFrom: "file storage",
    storages: ["file"],
    killedIn: { backup: "file-copy", cutover: "flip" },
  },
  restore: {
    ...DATA_PATHS.restore,
    startsFrom: "one Raft node",
    storages: ["raft"],
    killedIn: { backup: "snapshot", cutover: "restore" },
  },
  "restore-file": {
    ...DATA_PATHS["restore-file"],
    startsFrom: "an existing snapshot file",
    storages: ["raft"],
    killedIn: { backup: "snapshot", cutover: "restore" },
  },
  reseed: {
    ...DATA_PATHS.reseed,
    startsFrom: "a discarded store",
    storages: ["raft", "file"],
    killedIn: { backup: "inventory-backup", cutover: "init" },
  },
  none: {
    ...DATA_PATHS.none,
    startsFrom: "one Raft node",
    storages: ["raft"],
    killedIn: { backup: "snapshot", cutover: "inventory-cutover" },
  },
};
