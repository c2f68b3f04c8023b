// Lists the copies of the secrets that the migration has left on the servers' volumes, and how to remove each. All of
// them are encrypted, but the unseal key of their time opens them, also after stage harden.
import { posix } from "node:path";
import { isEntryOf, ONE_NODE_END, ROLLBACK_END, type JournalEntry } from "../../cluster/journal.ts";
import { at } from "../../cluster/fields.ts";
import { isFollowerStep } from "../../cluster/stepIds.ts";
import { docsPath, kubectl, own, setConfig, type Command } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import { hasRun } from "../setAside.ts";
import { currentState } from "./deriveState.ts";
import { recordsOf } from "../../cluster/stepRecords.ts";
import { isSource } from "../../sources/sourceKinds.ts";

const FOLDER = ".openbao-raft-migration";
const PAGE = "rollback.md#copies-that-stay-behind";

/**
 * The kinds of copies that only the user can remove. `raft` has the Raft files of the kind, as patterns below FOLDER. The
 * other kinds may include files of the user's own, so they get no command that deletes. cleanup.sh reports these names.
 */
const BY_HAND = {
  "rolled-back": {
    what: `a Raft store that was set aside, in ${FOLDER}/rolled-back`,
    raft: "rolled-back/*/vault.db rolled-back/*/raft rolled-back/*/later",
  },
  superseded: { what: `an earlier copy on Raft, in ${FOLDER}/superseded`, raft: "superseded" },
  "unknown-stores": {
    what: `a Raft store of unknown origin, in ${FOLDER}/unknown-stores`,
    raft: "unknown-stores",
  },
  "old-raft": { what: `the old Raft store, in ${FOLDER}/old-raft`, raft: "old-raft" },
  "old-files": { what: "the old store, beside Raft's files" },
  backup: { what: `the backup copy of the old store, in ${FOLDER}/backup` },
  "rolled-back-files": { what: `files of an earlier store, in ${FOLDER}/rolled-back` },
  "changed-entries": { what: "a part of the old store that has changed since the cutover" },
  "outside-entries": { what: "files that were migrated from outside OpenBao's own folders" },
  "outdated-files": { what: "outdated files from before the conversion to PebbleDB" },
  "damaged-entries": { what: "the damaged entries that you moved to the folders .damaged-*" },
} as const satisfies Record<string, { readonly what: string; readonly raft?: string }>;

/** The folder core goes last, because it shows that the folder is a file storage. */
const REMOVE_FILE_STORAGE =
  'cd "$0" && ls core/_keyring && rm -rf auth logical namespaces sys workflows core';

export type CopyKind = keyof typeof BY_HAND;

export interface RemainingCopy {
  readonly claim: string;
  /** "file-storage" is what the cleanup removes, and "follower" is the claim of a server that a rollback has removed. */
  readonly kind: CopyKind | "file-storage" | "follower";
  /** A sentence that says what the claim keeps. */
  readonly found: string;
  /** Sentences that lead to the commands, or that end with a page of the manual. */
  readonly fix: string;
  readonly commands: readonly Command[];
}

export interface ClaimIdentity {
  readonly name: string;
  readonly uid: string;
  /** RFC 3339. */
  readonly createdAt?: string | undefined;
  /** The program cannot see that the user has deleted files, so the last command of such a removal annotates the claim. */
  readonly annotations?: Readonly<Record<string, string>>;
}

/** What the StatefulSet says, if it could be read. */
export interface LiveServers {
  readonly replicas?: number | undefined;
  /** The path at which the servers mount their data volume. */
  readonly dataAt?: string | undefined;
}

/** A copy, and the time of the newest journal entry that has left it. */
type Left = readonly [kind: CopyKind, time: string | undefined];

/**
 * @param history all journal entries, including those from before a rollback
 * @param claims the namespace's claims. If they are not known, no claim is taken to be gone.
 */
export function remainingCopies(
  history: readonly JournalEntry[],
  config: MigrationConfig,
  claims: readonly ClaimIdentity[] | undefined,
  { replicas = 0, dataAt = "/openbao/data" }: LiveServers,
): RemainingCopy[] {
  const ordinals = history.flatMap(
    ({ step }) => /^(?:follower|rollback-set-aside)-(\d)$/.exec(step)?.[1] ?? [],
  );
  const isRollingBack = currentState(history).rollback.isUnderWay;
  return [...new Set([0, ...ordinals.map(Number)])].sort().flatMap((ordinal) => {
    const name = `data-${config.release}-${ordinal}`;
    const claim = claims === undefined ? { name, uid: "" } : claims.find((one) => one.name === name);
    if (claim === undefined) return [];
    // The journal does not know of servers that the user has added, and none runs while the user has stopped them all.
    const isUnused = replicas > 0 && ordinal >= replicas;
    const volume = { claim, pod: `${config.release}-${ordinal}`, dataAt, isRollingBack, isUnused };
    return ordinal === 0
      ? onFirstVolume(history, config, volume)
      : onFollower(history, ordinal, config, volume);
  });
}

/** Describes the copies that the cleanup has reported, for its log. */
export function describeLeft(kinds: readonly CopyKind[]): string {
  return `the cleanup leaves ${kinds.map((kind) => BY_HAND[kind].what).join(", and ")}. See ${docsPath(PAGE)}`;
}

interface Volume {
  readonly claim: ClaimIdentity;
  readonly pod: string;
  readonly dataAt: string;
  readonly isRollingBack: boolean;
  /** True if the StatefulSet runs without this server. */
  readonly isUnused: boolean;
}

function onFirstVolume(
  history: readonly JournalEntry[],
  config: MigrationConfig,
  volume: Volume,
): RemainingCopy[] {
  const migration = currentState(history);
  const cleanup = migration.step("cleanup-file-data").result;
  const left = cleanup?.observed.left;
  if (left !== undefined)
    return byHand(
      left.filter((kind) => Object.hasOwn(BY_HAND, kind)).map((kind) => [kind, cleanup?.time]),
      volume,
      cleanup?.observed.outdatedIn,
    );

  const last = (test: (entry: JournalEntry) => boolean): string | undefined => history.findLast(test)?.time;
  const isSwap = isEntryOf("rollback-swap", "done");
  const carried = migration.step("carry").outcome?.time;
  const awaitsCleanup = cleanup === undefined && isOn(volume.claim, carried);
  const landedAt = migration.phase.name === "landed" ? migration.phase.at : undefined;
  const oldStore = migration.step("set-aside").outcome?.time;
  const copies: Left[] = [
    // Until stage land, the old store of a restore or a reseed is the way back.
    [isSource(migration.oldStore.setAsideFrom) ? "old-files" : "old-raft", landedAt && oldStore],
    ["rolled-back", last((entry) => isSwap(entry) && entry.observed.moved !== 0)],
    ["superseded", last(({ observed }) => at(observed, "superseded") === true)],
    [
      "unknown-stores",
      last(({ observed }) => at(observed, "emptying") !== undefined && Boolean(at(observed, "aside"))),
    ],
  ];
  const usesBackup = landedAt === undefined && migration.step("file-copy").hasRun;
  if (!awaitsCleanup)
    copies.push(
      ["backup", cleanup !== undefined || usesBackup ? undefined : last(isEntryOf("file-copy", "done"))],
      // The cleanup of release 1.4 and earlier left these, and did not report it.
      [
        "rolled-back-files",
        last((entry) => isSwap(entry) && (entry.observed.kept ?? entry.observed.rebuilt) !== undefined),
      ],
      ["changed-entries", (cleanup?.observed.kept ?? 0) > 0 ? cleanup?.time : undefined],
    );
  return [
    ...(awaitsCleanup ? [fileStorage(volume, config, landedAt !== undefined)] : []),
    ...byHand(copies, volume),
  ];
}

function fileStorage({ claim }: Volume, { stage }: MigrationConfig, hasLanded: boolean): RemainingCopy {
  return {
    claim: claim.name,
    kind: "file-storage",
    found: `The claim ${claim.name} keeps the old store.`,
    fix: hasLanded
      ? "Once you trust the new cluster, delete that storage and its copies:"
      : `You can delete that storage and its copies after stage land: ${docsPath("migrating.md#remove-the-old-storage")}`,
    commands: hasLanded
      ? [setConfig({ "cleanup.fileData": claim.name }), own("stage", stage === "harden" ? stage : "land")]
      : [],
  };
}

function onFollower(
  history: readonly JournalEntry[],
  ordinal: number,
  { replicas }: MigrationConfig,
  volume: Volume,
): RemainingCopy[] {
  const { name, uid } = volume.claim;
  const isThisClaim = (claimUid: string | undefined): boolean => uid === "" || claimUid === uid;
  const ended = history.findLastIndex(isEntryOf([ROLLBACK_END, ONE_NODE_END], "done"));
  const since = history.slice(ended + 1);
  // A user's own tool may start the followers as soon as step ask-replicas has asked for them.
  const mayRun = since.some(
    ({ step }) =>
      step === `follower-${ordinal}` ||
      (ordinal < replicas && (isFollowerStep(step) || step === "ask-replicas")),
  );
  if (ended >= 0 && volume.isUnused && !mayRun && hasRun(recordsOf(history), ordinal)) {
    if (!isOn(volume.claim, history[ended]?.time)) return [];
    return [
      {
        claim: name,
        kind: "follower",
        found: `The claim ${name} keeps the Raft store of a server that the rollback removed.`,
        fix: `If you no longer need it, and no server uses it again, delete the claim (${docsPath(PAGE)}):`,
        commands: [kubectl(["delete", "pvc", name, "--wait=false"])],
      },
    ];
  }
  const isByRollback = isEntryOf(`rollback-set-aside-${ordinal}`, "done");
  const aside = history.findLast((entry) =>
    isByRollback(entry)
      ? entry.observed.moved !== 0 && isThisClaim(entry.observed.claimUid)
      : at(entry.observed, "setAsideOn") === name,
  );
  return byHand([["rolled-back", aside?.time]], volume);
}

function byHand(
  copies: readonly Left[],
  { claim, pod, dataAt, isRollingBack }: Volume,
  outdatedIn: readonly string[] = [],
): RemainingCopy[] {
  return copies.flatMap(([kind, time]) => {
    const annotation = `openbao-raft-migration/removed-${kind}`;
    const isRemoved = Date.parse(claim.annotations?.[annotation] ?? "") >= Date.parse(time ?? "");
    if (!isOn(claim, time) || isRemoved) return [];
    const { what, raft }: { what: string; raft?: string } = BY_HAND[kind];
    const record = kubectl(["annotate", "pvc", claim.name, "--overwrite", `${annotation}=${time}`]);
    const copy = { claim: claim.name, kind, found: `The claim ${claim.name} keeps ${what}.` };
    if (isRollingBack) return { ...copy, fix: "Keep it until the rollback has finished.", commands: [] };
    const inPod = (script: string, folder: string): Command =>
      kubectl(["exec", pod, "-c", "openbao", "--", "sh", "-c", script, posix.join(dataAt, folder)]);
    if (kind === "outdated-files" && outdatedIn.length > 0) {
      const fix =
        "Unless you still need them, delete OpenBao's folders there, and record that if it succeeds:";
      return {
        ...copy,
        fix,
        commands: [...outdatedIn.map((folder) => inPod(REMOVE_FILE_STORAGE, folder)), record],
      };
    }
    if (raft === undefined) {
      const fix = `Delete what you no longer need (${docsPath(PAGE)}), and then record that:`;
      return { ...copy, fix, commands: [record] };
    }
    // Unlike rm -f, ls fails if a pattern matches nothing, as when it was copied with Markdown's backslashes.
    const guard = kind === "rolled-back" ? "ls -d rolled-back/* && " : "";
    const script = `cd "$0" && ${guard}rm -rf ${raft}`;
    const remove = inPod(script, FOLDER);
    const fix = "If you no longer need it, delete it, and record that if it succeeds:";
    return { ...copy, fix, commands: [remove, record] };
  });
}

/** Returns true if something was left at this time, and the claim was not created later. */
function isOn({ createdAt }: ClaimIdentity, time: string | undefined): boolean {
  return time !== undefined && !(Date.parse(createdAt ?? "") > Date.parse(time));
}
