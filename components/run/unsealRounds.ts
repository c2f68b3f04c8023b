// The rounds in which key holders unseal a server during a migration. The briefing counts them, the requests to the key
// holders are numbered by them, and step restart-nodes restarts the nodes that they name.
import type { Facts } from "../cluster/stepFacts.ts";
import type { Stage } from "../config/configSchema.ts";
import type { MigrationMethod } from "../config/migrationMethod.ts";
import type { MigrationState } from "./state/migrationState.ts";
import { recordsBeforeGrowth } from "./state/growth.ts";
import type { StepRecords } from "../cluster/stepRecords.ts";

/** The settings that determine the rounds. */
export interface RoundSettings {
  readonly release: string;
  readonly replicas: number;
  readonly method: MigrationMethod;
  /** True if stage verify saves a snapshot, and restores it on a test server (step snapshot-drill). */
  readonly hasSnapshotDrill?: boolean | undefined;
}

/** One occasion on which enough key holders enter their key shares to unseal one server. */
export interface UnsealRound {
  /** Identifies the round within a migration. */
  readonly id: string;
  readonly stage: Stage;
  /** The step whose "done" entry in the journal shows that the round is over. */
  readonly step: string;
  /** The name of a server's pod, or the number of a start of the step's test server. */
  readonly target: string | number;
  /** What the round is for. It completes the sentence "Unseal round 2 of 6: ...". */
  readonly purpose: string;
}

const OUTAGE = "OpenBao is unavailable until it is unsealed";

/**
 * Returns the planned rounds in their order, including those that are over. If `replicas` was raised after stage
 * replicas, only the rounds from then on are returned, so that their numbers begin at 1.
 */
export function plannedRounds(settings: RoundSettings, migration: MigrationState): UnsealRound[] {
  const { release, replicas, method, hasSnapshotDrill } = settings;
  const first = `${release}-0`;
  const rounds: UnsealRound[] = [];
  const add = (stage: Stage, step: string, target: string | number, purpose: string): void =>
    void rounds.push({
      id: `${step}.${String(target).replace(`${release}-`, "")}`,
      stage,
      step,
      target,
      purpose,
    });
  if (method.copiesEntries) {
    add("backup", "trial", 1, "the trial migration opens a copy of the store on Raft for the first time");
    add("backup", "trial", 2, "the trial's test server is restarted, to prove that the copy opens again");
  }
  if (!method.keepsStore) add("cutover", "unseal-0", first, `${first} starts on Raft. ${OUTAGE}`);
  const before = recordsBeforeGrowth(migration, replicas);
  const nodes = before.step("apply-replicas").result?.observed.peers?.length ?? 1;
  for (let ordinal = nodes; ordinal < replicas; ordinal++) {
    const pod = `${release}-${ordinal}`;
    add(
      "replicas",
      `follower-${ordinal}`,
      pod,
      `${pod} joins the cluster as node ${ordinal + 1} of ${replicas}`,
    );
  }
  for (const pod of plannedRestarts(settings, migration))
    add("verify", "restart-nodes", pod, restartPurpose(pod, replicas));
  if (hasSnapshotDrill === true)
    add(
      "verify",
      "snapshot-drill",
      1,
      "a test server restores the new snapshot, to prove that the backup works",
    );
  return rounds.filter(({ step }) => !isOver(step, before, replicas));
}

/** Returns what the round after a restart in stage verify is for. */
export function restartPurpose(pod: string, replicas: number): string {
  const clients = replicas === 1 ? OUTAGE : "The other nodes serve the clients";
  return `${pod} is restarted, to prove that it opens its Raft store again. ${clients}`;
}

/** Returns the planned rounds whose steps have not finished yet. */
export function remainingRounds(settings: RoundSettings, migration: MigrationState): UnsealRound[] {
  return plannedRounds(settings, migration).filter(({ step }) => !isOver(step, migration, settings.replicas));
}

/**
 * Returns the pods that stage verify restarts if key holders unseal. Each restart
 * costs a round, so the restarts that repeat what other steps prove are left out (see `WHY_NOT_RESTARTED`).
 */
export function plannedRestarts(settings: RoundSettings, migration: MigrationState): string[] {
  const { release, replicas, method, hasSnapshotDrill } = settings;
  // Without a trial migration, nothing else tests a second start. With one node, nothing tests a second server.
  if (!method.copiesEntries || replicas === 1)
    return Array.from({ length: replicas }, (_, ordinal) => `${release}-${ordinal}`);
  // A cluster that grows from one node has had its drill, and the first server's config may now name the new nodes.
  const hasGrown = recordsBeforeGrowth(migration, replicas).step("restart-nodes").isDone;
  // A round that no snapshot drill needs goes to the only node whose Raft store was not written by Raft itself.
  return hasSnapshotDrill === true && !hasGrown ? [] : [`${release}-0`];
}

/** Why stage verify leaves out restarts if key holders unseal. The screen, the journal and the report state it. */
export const WHY_NOT_RESTARTED =
  "Each restart would need the key holders again, and would repeat what other steps prove: the trial migration has opened the migrated store twice, each server has started from the current pod template and config, and after the failover test another node has loaded the whole store, which is then compared";

/** Returns true if the restarts were recorded for a single node, and must be reconsidered for `replicas` nodes. */
export function hasGrownSinceRestart(done: Facts<"restart-nodes"> | undefined, replicas: number): boolean {
  return replicas > 1 && (done?.nodes ?? done?.restarted) === 1;
}

function isOver(step: string, migration: StepRecords, replicas: number): boolean {
  if (step === "restart-nodes" && hasGrownSinceRestart(migration.step(step).result?.observed, replicas))
    return false;
  return migration.step(step).hasPassed;
}
