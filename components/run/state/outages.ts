// Derives the outages of a migration from its journal. The journal only records what a run observed, and key
// holders or a hook can unseal the server while no run is active. Such an outage has no duration, because the
// next journal entry may be days younger than its end.
import { isEntryOf, type JournalEntry } from "../../cluster/journal.ts";
import { firstHasEveryWrite } from "./rollbackProgress.ts";
import { STOP_STEPS, UNSEAL_STEPS } from "./deriveState.ts";
import { FOLLOWER_STEPS } from "../../cluster/stepIds.ts";

export interface Outage {
  /** Such as "cutover", or "cutover and rollback" if the server was not seen available between the two. */
  readonly cause: string;
  /** When the server was seen stopped; absent if the run ended before that. RFC 3339. */
  readonly stoppedAt?: string;
  /** When the server was next seen available. RFC 3339. */
  readonly availableAt?: string;
  /** Such as "12 to 15 s", "at most 300 s", "not recorded" or "not ended". */
  readonly duration: string;
  /** True if one run observed both the stop of the server and the unseal that ended the outage. */
  readonly isMeasured: boolean;
  /** When the server's pod finished the copy to Raft. RFC 3339. */
  readonly copiedAt?: string;
}

/** The duration of an outage that ended while no run was watching. */
export const NOT_RECORDED = "not recorded";

/** A run that records the copy this long after its end was not watching, for example because its machine slept. */
const LATE_MS = 120_000;

/**
 * The state of OpenBao at the time of the report. `available` is null if the report could not determine it.
 */
export interface Present {
  readonly time: string;
  readonly available: boolean | null;
  readonly isOnRaft?: boolean;
}

/** An outage whose end has not been found yet. */
interface OngoingOutage {
  readonly causes: Set<string>;
  /** The earliest time at which the outage can have begun. */
  earliest: string;
  stopped?: JournalEntry;
  /** True if the old server is known to be gone, even if no run saw it stop. */
  wasReplaced?: boolean;
  copy?: JournalEntry<"carry">;
  /** True once a step has found the server unsealed by somebody else. */
  foundUnsealed?: boolean;
  /** True if the step that stops the server refused. It usually does so before it has stopped anything. */
  refused?: boolean;
}

/** The steps that can only complete while OpenBao is available. */
const NEEDS_SERVER = [
  "inventory-backup",
  "inventory-cutover",
  "inventory-restored",
  "inventory-reseeded",
  "inventory-harden",
  "compare-cutover",
  "compare-verify",
  "compare-restarted",
  "compare-hardened",
  ...FOLLOWER_STEPS,
  "failover-drill",
  "snapshot-command",
  "rollback-compare",
  "rollback-resume",
  "rollback-one-node",
] as const;

/**
 * Returns the outages that the journal shows, oldest first.
 * @param history all journal entries, including the entries from before a rollback
 */
export function findOutages(history: readonly JournalEntry[], now: Present): Outage[] {
  const outages: Outage[] = [];
  let ongoing: OngoingOutage | undefined;
  for (const [index, entry] of history.entries()) {
    if (isEntryOf(STOP_STEPS, "act")(entry) || losesQuorum(entry, () => history.slice(0, index))) {
      if (ongoing === undefined || (ongoing.refused && !ongoing.stopped))
        ongoing = { causes: new Set(), earliest: entry.time };
      ongoing.causes.add(entry.step === "stop" ? "cutover" : "rollback");
    }
    outages.push(...restartOutage(entry));
    if (ongoing === undefined) continue;
    if (isEntryOf("rollback-swap", "act")(entry)) ongoing.causes.add("rollback");
    if (isEntryOf(UNSEAL_STEPS, "act")(entry) && entry.observed.sealed === false)
      ongoing.foundUnsealed =
        ongoing.copy?.observed.unsealed !== true || ongoing.copy.holder !== entry.holder;
    if (isEntryOf("carry", "done")(entry)) ongoing.copy = entry;
    if (ongoing.causes.has("cutover") && showsRaft(entry)) ongoing.wasReplaced = true;
    if (ongoing.stopped !== undefined || ongoing.wasReplaced === true) {
      if (!showsAvailable(entry)) continue;
      outages.push(endedOutage(ongoing, entry.time, entry));
      ongoing = undefined;
    } else if (isEntryOf(STOP_STEPS, "done", "found")(entry) && entry.observed.note === undefined) {
      ongoing.stopped = entry;
    } else if (isEntryOf(STOP_STEPS, "refused")(entry)) {
      ongoing.refused = true;
    } else if (isEntryOf(UNSEAL_STEPS, "done", "found")(entry)) {
      // The server was never stopped.
      ongoing = undefined;
    } else if (showsAvailable(entry)) {
      // OpenBao is still available, so the outage begins later. The step that stops the server first repeats
      // other steps, which can take minutes.
      ongoing.earliest = entry.time;
    }
  }
  if (ongoing === undefined) return outages;
  const wasStopped =
    ongoing.stopped !== undefined || (ongoing.causes.has("cutover") && now.isOnRaft === true);
  if (now.available === true) return wasStopped ? [...outages, endedOutage(ongoing, now.time)] : outages;
  const duration = now.available === false ? "not ended" : "not known";
  return [
    ...outages,
    { cause: causeOf(ongoing), stoppedAt: ongoing.stopped?.time, duration, isMeasured: false },
  ];
}

/**
 * Returns true if the entry may begin an outage through a loss of quorum. With external delivery, a rollback
 * asks the user to apply the old Helm values. These values remove the followers, and Raft loses its quorum if
 * the followers are still voters.
 */
function losesQuorum(entry: JournalEntry, before: () => readonly JournalEntry[]): boolean {
  return isEntryOf("rollback-ask-values", "act")(entry) && !firstHasEveryWrite({ entries: before() });
}

/** True if OpenBao was available at the time of the entry, or shortly before it. */
function showsAvailable(entry: JournalEntry): boolean {
  if (isEntryOf("rollback-inventory", "done")(entry)) return entry.observed.entries !== undefined;
  if (isEntryOf("rollback-one-voter")(entry)) return entry.observed.leader !== undefined;
  // If the rollback could not copy the data back to the old storage, it has restarted the server on Raft.
  if (isEntryOf("rollback-swap", "refused")(entry)) return entry.observed.restartedOnRaft === true;
  if (isEntryOf(UNSEAL_STEPS, "done", "found")(entry)) return entry.observed.note === undefined;
  return isEntryOf("rollback-trial", "act")(entry) || isEntryOf(NEEDS_SERVER, "done")(entry);
}

/** True if the entry can only have been written after the server had left the old store. */
function showsRaft(entry: JournalEntry): boolean {
  const needsRaft = isEntryOf(["rollback-inventory", "rollback-trial", "rollback-one-voter"])(entry);
  return isEntryOf("carry", "done", "found")(entry) || (needsRaft && showsAvailable(entry));
}

/** @param end the first entry that shows OpenBao available again, if there is one */
function endedOutage(ongoing: OngoingOutage, availableAt: string, end?: JournalEntry): Outage {
  const { earliest, stopped, copy, foundUnsealed } = ongoing;
  const copiedAt = copy?.observed.finishedAt;
  const isSameRun = stopped !== undefined && end?.holder === stopped.holder;
  const sawUnseal = end !== undefined && isEntryOf(UNSEAL_STEPS, "done")(end) && foundUnsealed !== true;
  const isLate = Date.parse(copy?.time ?? "") - Date.parse(copiedAt ?? "") > LATE_MS;
  const isMeasured = isSameRun && sawUnseal;
  const secondsSince = (time: string) => (Date.parse(availableAt) - Date.parse(time)) / 1000;
  const maxSeconds = Math.ceil(secondsSince(earliest));
  const limit = sawUnseal || (isSameRun && !isLate) ? `at most ${maxSeconds} s` : NOT_RECORDED;
  const duration = isMeasured ? `${Math.floor(secondsSince(stopped.time))} to ${maxSeconds} s` : limit;
  return { cause: causeOf(ongoing), stoppedAt: stopped?.time, availableAt, duration, isMeasured, copiedAt };
}

function causeOf({ causes }: OngoingOutage): string {
  return [...causes].join(" and ");
}

/** Returns the outage of a step that restarted a one-node cluster. Such a step measures the outage itself. */
function restartOutage(entry: JournalEntry): Outage[] {
  if (!isEntryOf(["restart-nodes", "restart-sealed"], "done")(entry)) return [];
  const seconds = entry.observed.outageSeconds;
  if (typeof seconds !== "number") return [];
  return [
    {
      cause: "restart of the only node",
      availableAt: entry.time,
      duration: `${seconds} s`,
      isMeasured: true,
    },
  ];
}
