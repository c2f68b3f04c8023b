// The state of a migration. The gate, the steps and the commands learn only from this value how far the migration is.
// deriveState.ts derives it from the journal and the cluster, and docs/contributing.md has a diagram of its cases.
// The state does not say why a server is unhealthy: gate/diagnosis finds that out.
import type { JournalEntry } from "../../cluster/journal.ts";
import type { Storage } from "../../cluster/stepFacts.ts";
import { STAGES, type Stage } from "../../config/configSchema.ts";
import type { RollbackMode } from "../../config/rollbackMode.ts";
import type { StepRecords } from "../../cluster/stepRecords.ts";
import type { SourceStore } from "../../sources/sourceKind.ts";
import { isSource } from "../../sources/sourceKinds.ts";

/** The phases in their order. `status --json` prints their names. During a rollback, the phase is where that began. */
export type Phase =
  /** The cutover has not begun, or a finished rollback has undone it. */
  | { readonly name: "preparing" }
  /** The cutover has paused the release, and has not touched the server or its Helm values. */
  | { readonly name: "paused" }
  /** The cutover has asked for the Raft values or has begun step stop, and no run has recorded the unseal on Raft. */
  | { readonly name: "switching"; readonly server: SwitchingServer }
  /** The data has arrived on Raft, and a rollback is still possible. */
  | { readonly name: "on-raft"; readonly history: RaftHistory }
  /** Stage land has begun to make the migration permanent, at this time (RFC 3339). The stage may not be complete. */
  | { readonly name: "landed"; readonly at: string };

export type SwitchingServer =
  /** The old server still runs. That can last for days, for example while the user's Helm values wait for their merge. */
  | "old"
  /** The old server has stopped, or may have. Checks must not prolong this outage. */
  | "stopped"
  /** The old server has stopped, but the release is not known to be paused, or the StatefulSet has more than one replica. */
  | "unguarded"
  /** The first server is unsealed on Raft, so the outage is over. */
  | "unsealed";

export type RaftHistory =
  /** A run of this program has recorded the cutover. */
  | "recorded"
  /** The journal has no cutover. It was lost, or this program has never migrated this server. */
  | "unrecorded"
  /** A server has opened the old store again after the cutover, without a rollback by this program. */
  | "reverted";

export type PhaseName = Phase["name"];

export interface Progress {
  readonly phase: Phase;
  /** The last stage that is complete, and that does not have to run again for more nodes. */
  readonly completed: Stage | "none";
}

/** A step derives it from the journal alone, and must observe itself whether a server runs, is unsealed or leads. */
export interface MigrationState extends Progress, StepRecords {
  /** The progress that the last run has recorded. It differs if the cluster has changed since, or the journal was lost. */
  readonly recorded: Progress;

  /** True if the live store is a Raft store that has the data. No step from before the stop may then run again. */
  readonly isOnRaft: boolean;
  /** True if the first server is unsealed on that store. It does not matter who has unsealed it. */
  readonly isUnsealedOnRaft: boolean;
  /** True if a server leads Raft. The answers of the terminating pods of a StatefulSet without replicas do not count. */
  readonly hasRaftLeader: boolean;
  /**
   * True once step stop has prepared the copy in the server's pod. From then on, the server may have started on
   * Raft and accepted writes without a trace in the journal.
   */
  readonly copiesInPod: boolean;
  readonly oldStore: OldStore;

  /**
   * Present from when a step begins to stop the server until a step records that it is unsealed. `since` is
   * the time (RFC 3339) of the stop, or that of the step's start if the stop was not recorded.
   */
  readonly outage?: { readonly of: "cutover" | "rollback"; readonly since: string };
  /** True if the StatefulSet is scaled to 0, or a rollback has stopped the servers since the last step of the migration. */
  readonly isStoppedByRun: boolean;
  readonly rollback: RollbackProgress;

  /** The journal's entries of this attempt. Only the code in this folder and the report may look into them. */
  readonly entries: readonly JournalEntry[];
}

/** The store that the server had before the migration. */
export interface OldStore {
  /** Its kind and folder, once stage backup has begun to copy it, or step set-aside has found it. */
  readonly source?: SourceStore;
  /** When the old server was stopped, and so last wrote to it (RFC 3339). Absent while the store is in use. */
  readonly lastWrittenAt?: string;
  /** True if a migration method has begun to replace it by an empty store. The key Secret may then have other keys. */
  readonly isReplaced: boolean;
  /** Its storage type, if step set-aside has recorded that when it moved the store away. */
  readonly setAsideFrom?: Storage;
  /** True once the cleanup has begun to delete it. */
  readonly isDeleted: boolean;
}

export interface RollbackProgress {
  /** True if a rollback has begun and is not finished. */
  readonly isUnderWay: boolean;
  /** The mode of the latest attempt at that rollback. */
  readonly mode: RollbackMode;
  /**
   * Whether the rollback can be cancelled.
   * - "now": yes, because it has changed nothing.
   * - "when-serving": it has stopped the server but moved no file, so it can be cancelled once Raft is available again.
   * - "never": no, because the migration would continue from a state that is half rolled back.
   */
  readonly cancellable: "now" | "when-serving" | "never";
}

/** Returns what has become of the server that the cutover replaces. */
export function oldServerIn(phase: Phase): "untouched" | "paused" | "gone" {
  switch (phase.name) {
    case "preparing":
      return "untouched";
    case "paused":
      return "paused";
    case "switching":
      return phase.server === "old" ? "paused" : "gone";
    case "on-raft":
      return phase.history === "unrecorded" ? "untouched" : "gone";
    case "landed":
      return "gone";
  }
}

/**
 * Returns true if a server with this storage runs on the old store. From the pause on, any other kind is a store that a chart's
 * default config has created beside it. Until then, the user may still convert the store.
 */
export function isOldStorage(
  { oldStore, recorded }: MigrationState,
  storageType: string | undefined,
): boolean {
  return isOfSource(recorded.phase.name === "preparing" ? undefined : oldStore.source, storageType);
}

export function isOfSource(source: SourceStore | undefined, storageType: string | undefined): boolean {
  return source === undefined ? isSource(storageType) : storageType === source.kind.type;
}

/** Returns true if `stage` is complete, given that `completed` is the last complete stage. */
export function isDone(completed: Stage | "none", stage: Stage): boolean {
  return completed !== "none" && STAGES.indexOf(stage) <= STAGES.indexOf(completed);
}
