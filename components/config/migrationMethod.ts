import { METHOD_CONFIG_VALUES } from "./carryConfig.ts";
import { SOURCE_KINDS } from "../sources/sourceKinds.ts";
import { FILE_STORAGE } from "../sources/fileStorage/fileStorage.ts";

/**
 * The names of the migration methods. `carry: restore` covers two of them: "restore" takes a snapshot from the
 * running server, and "restore-file" uses an existing snapshot file.
 */
export const METHOD_NAMES = [...METHOD_CONFIG_VALUES, "restore-file"] as const;
export type MethodName = (typeof METHOD_NAMES)[number];

/**
 * Describes one migration method: how the data gets into the Raft cluster. The config key `carry` selects it.
 */
export interface MigrationMethod {
  /**
   * The name is stored in the inputs of the steps and in the record of a passed rehearsal, so it must never
   * change.
   */
  readonly name: MethodName;
  /** The storage types that the server may have before the migration. */
  readonly sources: readonly string[];
  /** Before the migration, the server must be a Raft cluster of one node. */
  readonly oneNode: boolean;

  /**
   * The old store is copied to Raft entry by entry, and remains on the volume. This program generates the
   * server config for Raft.
   */
  readonly copiesEntries: boolean;
  /** The store stays where it is, and the server is not stopped. */
  readonly keepsStore: boolean;
  /** `<release>-0` starts on an empty Raft store, and this program initialises it. */
  readonly startsEmpty: boolean;
  /** The new store gets a new unseal key and root token, and the user's Jobs fill it. */
  readonly makesNewKeys: boolean;
  /** The config names a Raft snapshot file, which is either taken from the old server or already exists. */
  readonly usesSnapshot: boolean;
  /** The data comes from an existing snapshot file, so the old server does not have to be available. */
  readonly fromSnapshotFile: boolean;
  /**
   * A second Raft snapshot is taken after the old server has stopped, so that it includes the last writes.
   */
  readonly finalSnapshot: boolean;

  /** The steps that must be recorded in the journal before the server may be stopped. */
  readonly neededToStop: readonly string[];
  /**
   * The step that must be done before a server may start on Raft at the root of the data volume (hazard F40).
   */
  readonly readyBy: string;
  /**
   * The step whose completion shows that the data has been migrated. Absent if the server's storage type
   * shows that, which it cannot if the server was on Raft before the migration.
   */
  readonly movedBy?: string;
  /**
   * The steps, besides step key-proof, that verify the stored unseal key. The first of them that is done is
   * used.
   */
  readonly keyProvedBy: readonly ("snapshot" | "final-snapshot" | "init")[];
  /**
   * The label of the inventory (a recorded listing of OpenBao's content) with which stage verify compares the
   * migrated store.
   */
  readonly comparedWith: "cutover" | "restored" | "reseeded";
}

const SOURCE_TYPES = SOURCE_KINDS.map(({ type }) => type);

const COMMON = {
  oneNode: false,
  copiesEntries: false,
  keepsStore: false,
  startsEmpty: false,
  makesNewKeys: false,
  usesSnapshot: false,
  fromSnapshotFile: false,
  finalSnapshot: false,
  neededToStop: ["inventory-cutover"],
  keyProvedBy: ["snapshot"],
  comparedWith: "cutover",
} as const satisfies Partial<MigrationMethod>;
const EMPTY = { ...COMMON, startsEmpty: true, readyBy: "set-aside" };
const RESTORE = { ...EMPTY, usesSnapshot: true, movedBy: "restore" };

export const MIGRATION_METHODS: Readonly<Record<MethodName, MigrationMethod>> = {
  migrate: {
    ...COMMON,
    name: "migrate",
    sources: SOURCE_TYPES,
    copiesEntries: true,
    neededToStop: ["file-copy", "inventory-cutover", "trial-cutover"],
    readyBy: "carry",
    keyProvedBy: [],
  },
  restore: {
    ...RESTORE,
    name: "restore",
    sources: ["raft"],
    oneNode: true,
    finalSnapshot: true,
    neededToStop: ["snapshot", "inventory-cutover"],
    keyProvedBy: ["final-snapshot", "snapshot"],
  },
  "restore-file": {
    ...RESTORE,
    name: "restore-file",
    sources: [FILE_STORAGE.type, "raft"],
    fromSnapshotFile: true,
    neededToStop: ["snapshot"],
    comparedWith: "restored",
  },
  reseed: {
    ...EMPTY,
    name: "reseed",
    sources: [FILE_STORAGE.type, "raft"],
    makesNewKeys: true,
    neededToStop: ["reseed-check"],
    movedBy: "init",
    keyProvedBy: ["init"],
    comparedWith: "reseeded",
  },
  none: {
    ...COMMON,
    name: "none",
    sources: ["raft"],
    oneNode: true,
    keepsStore: true,
    usesSnapshot: true,
    readyBy: "inventory-cutover",
    movedBy: "inventory-cutover",
  },
};

/** Returns the migration method that a config selects. */
export function migrationMethod({ carry, snapshot }: MethodKeys): MigrationMethod {
  const usesExistingFile = carry === "restore" && snapshot?.from === "file";
  return MIGRATION_METHODS[usesExistingFile ? "restore-file" : carry];
}

interface MethodKeys {
  readonly carry: (typeof METHOD_CONFIG_VALUES)[number];
  readonly snapshot?: { readonly from: "source" | "file" } | undefined;
}
