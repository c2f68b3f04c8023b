// A namespace has one journal, but it can have several OpenBao releases. The other objects that a migration keeps have
// fixed names, and belong to the release that the journal records last.
import {
  currentEntries,
  entriesOf,
  isEntryOf,
  isOfMigration,
  readJournalRun,
  releaseOfUnnamed,
  type JournalEntry,
  type JournalRun,
} from "../../cluster/journal.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { StepId } from "../../cluster/stepFacts.ts";
import { deriveState, recordedSource } from "./deriveState.ts";
import { readSettings, type StoredSettings } from "../storedSettings.ts";
import { statefulSetsPath } from "../../cluster/paths.ts";
import type { SourceKind } from "../../sources/sourceKind.ts";
import { recordsOf } from "../../cluster/stepRecords.ts";
import { FILES_AT_ROOT } from "../../sources/fileStorage/fileStorage.ts";

type Names = Readonly<Record<"namespace" | "release", string>>;

/** The migration of another release, to which the namespace's kept objects belong. */
export interface OtherMigration {
  readonly release: string;
  /**
   * "unfinished" and "finished" describe that migration, and this release has not begun its own. "later" means that it
   * began after this release had landed.
   */
  readonly state: "unfinished" | "finished" | "later";
  /** The run that has written its newest entry. */
  readonly holder: string;
}

/** The journal as one release sees it. */
export interface ReleaseJournal {
  /** The journal with only the entries about this release. Undefined if the namespace has none. */
  readonly run: JournalRun | undefined;
  readonly other?: OtherMigration | undefined;
}

export async function readReleaseJournal(
  kube: KubeReader,
  { namespace, release }: Names,
): Promise<ReleaseJournal> {
  const [run, stored] = await Promise.all([
    readJournalRun(kube, namespace),
    readSettings(kube, namespace).catch(() => undefined),
  ]);
  const storedRelease = stored?.settings?.release;
  const entries = entriesOf(release, run?.entries ?? [], storedRelease);
  if (run === undefined || entries.length === run.entries.length) return { run };
  // Without a StatefulSet of this name, the config may name the Helm release of the very server that is migrated.
  if ((await kube.find(`${statefulSetsPath(namespace)}/${release}`)) === undefined) return { run };
  return { run: { ...run, entries }, other: otherMigration(release, run.entries, storedRelease) };
}

/** Reads all entries about one release, oldest first. */
export async function readJournalOf(kube: KubeReader, names: Names): Promise<readonly JournalEntry[]> {
  return (await readReleaseJournal(kube, names)).run?.entries ?? [];
}

/** Reads the kind of the old store. It is also known after a rollback has ended the attempt. */
export async function readSourceKind(kube: KubeReader, names: Names): Promise<SourceKind> {
  return (recordedSource(recordsOf(await readJournalOf(kube, names))) ?? FILES_AT_ROOT).kind;
}

function otherMigration(
  own: string,
  history: readonly JournalEntry[],
  stored: string | undefined,
): OtherMigration | undefined {
  const last = history.findLast(isOfMigration);
  const named = last?.release ?? releaseOfUnnamed(history);
  const release = named ?? stored;
  if (last === undefined || release === undefined || release === own) return undefined;
  const attemptOf = (name: string): readonly JournalEntry[] =>
    currentEntries(entriesOf(name, history, stored));
  const entries = attemptOf(release);
  const other = { release, holder: (entries.at(-1) ?? last).holder };
  if (deriveState(attemptOf(own)).phase.name === "landed") return { ...other, state: "later" };
  // Until its last step, a rollback may keep the release paused, and the Secret that records that is the namespace's.
  if (!entries.some(isOfMigration) && entries.some(isEntryOf("rollback-flux", "done", "found")))
    return undefined;
  // If only the stored settings show whose the entries are, they must stay.
  return { ...other, state: named !== undefined && isFinished(entries) ? "finished" : "unfinished" };
}

/**
 * Returns true if stage land has ended, and so has stage harden if it has begun. The order of the entries proves
 * nothing, because a later run repeats some steps, but does not record the end of a stage again.
 */
function isFinished(entries: readonly JournalEntry[]): boolean {
  const hasEnded = (step: StepId): boolean => entries.some(isEntryOf(step, "done", "found"));
  const isHardening =
    hasEnded("inventory-harden") && !(hasEnded("compare-hardened") && hasEnded("passed-harden"));
  return hasEnded("passed-land") && !isHardening;
}

/** Returns the release that the current attempt migrates, if one has begun and the cluster shows which. */
export function migratedRelease(
  current: readonly JournalEntry[],
  stored: StoredSettings | undefined,
): string | undefined {
  const last = current.findLast(isOfMigration);
  return last && (last.release ?? releaseOfUnnamed(current) ?? stored?.settings?.release);
}
