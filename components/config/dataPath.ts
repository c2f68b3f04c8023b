import { CARRIES } from "./carryConfig";

/** `carry: restore` stands for two paths: with a snapshot that is at hand, no source need run. */
export const PATH_NAMES = [...CARRIES, "restore-file"] as const;
export type PathName = (typeof PATH_NAMES)[number];

/** One way for the data to go over to Raft, with all that the program asks about it. */
export interface DataPath {
  /** Inputs of steps and evidence hold this name, so it must never change. */
  readonly name: PathName;
  /** Storage types of the sources that it fits. */
  readonly sources: readonly string[];
  /** The source must be a Raft cluster of one node. */
  readonly oneNode: boolean;

  /** The file storage is copied over, entry by entry, and stays on the volume. This program makes the Raft config. */
  readonly fromFileStorage: boolean;
  /** The store stays where it is, and the server is not stopped. */
  readonly keepsStore: boolean;
  /** `<release>-0` starts on an empty Raft store, and this program initialises it. */
  readonly startsEmpty: boolean;
  /** The store gets a new unseal key and root token, and Jobs fill it. */
  readonly makesNewKeys: boolean;
  /** The config names a Raft snapshot: of the source, or one at hand. */
  readonly usesSnapshot: boolean;
  /** A snapshot at hand takes the source's place: the source need not serve. */
  readonly fromSnapshotFile: boolean;
  /** The stopped source gives another snapshot, with its last writes. */
  readonly finalSnapshot: boolean;

  /** Steps of which the journal must know before the server may stop. */
  readonly neededToStop: readonly string[];
  /** The step after which a server may start on the volume's root (hazard F40). */
  readonly readyBy: string;
  /**
   * The step whose end says that the data is where it will stay. Absent where the storage type says it: a source on Raft
   * looks the same before and after.
   */
  readonly movedBy?: string;
  /** Steps that prove the stored key, besides step key-proof; the first that is done counts. */
  readonly keyProvedBy: readonly ("snapshot" | "final-snapshot" | "init")[];
  /** Label of the inventory that stage verify compares with. */
  readonly comparedWith: "cutover" | "restored" | "reseeded";
}

const COMMON = {
  oneNode: false,
  fromFileStorage: false,
  keepsStore: false,
  startsEmpty: false,
  makesNewKeys: false,
  usesSnapshot: false,
  fromSnapshotFile: false,
  finalSnapshot: false,
  neededToStop: ["inventory-cutover"],
  keyProvedBy: ["snapshot"],
  comparedWith: "cutover",
} as const satisfies Partial<DataPath>;
const EMPTY = { ...COMMON, startsEmpty: true, readyBy: "set-aside" };
const RESTORE = { ...EMPTY, usesSnapshot: true, movedBy: "restore" };

export const DATA_PATHS: Readonly<Record<PathName, DataPath>> = {
  migrate: {
    ...COMMON,
    name: "migrate",
    sources: ["file"],
    fromFileStorage: true,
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
    sources: ["file", "raft"],
    fromSnapshotFile: true,
    neededToStop: ["snapshot"],
    comparedWith: "restored",
  },
  reseed: {
    ...EMPTY,
    name: "reseed",
    sources: ["file", "raft"],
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

/** The data path of a config. */
export function dataPath({ carry, snapshot }: PathKeys): DataPath {
  const atHand = carry === "restore" && snapshot?.from === "file";
  return DATA_PATHS[atHand ? "restore-file" : carry];
}

interface PathKeys {
  readonly carry: (typeof CARRIES)[number];
  readonly snapshot?: { readonly from: "source" | "file" } | undefined;
}
