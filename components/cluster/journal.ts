import { programVersion } from "../config/programVersion.ts";
import { retryTransient, KubeError, type KubeClient, type KubeReader } from "./kubeClient.ts";
import type { KubeObject } from "./kubeObject.ts";
import type { Facts, StepId } from "./stepFacts.ts";
import { OUR_LABELS } from "./fieldOwners.ts";
import { configMapsPath } from "./paths.ts";
import { releaseOfOlder, withTodaysFields } from "./olderEntries.ts";
import { FOLLOWER_STEPS, isRollbackStep } from "./stepIds.ts";

/**
 * The name of the journal: a ConfigMap that records who ran which step and when. It is in the cluster so that
 * it outlives the machine that runs Pulumi. It contains no secrets.
 */
export const JOURNAL_NAME = "openbao-raft-migration-journal";

/**
 * The kind of a journal entry. "act" is written before a step changes anything, and "done" when the step has
 * finished. "found" means that the step found its work already done, and did not repeat it.
 */
export type EntryKind = "act" | "done" | "found" | "refused" | "failed";

/**
 * One entry of the journal.
 * @typeParam S the id of the step that wrote the entry. The fields of `observed` are typed only if this id is
 * known
 */
export interface JournalEntry<S extends string = string> {
  /** RFC 3339, UTC. */
  readonly time: string;
  readonly holder: string;
  readonly step: string;
  /** The kind of the entry. Existing journals store it under this name. */
  readonly beat: EntryKind;
  /** The StatefulSet that the entry is about. Releases up to 1.1.0 did not record it. */
  readonly release?: string;
  /** The SHA-256 of the program that wrote the entry. */
  readonly program?: string;
  /** The version of that program. Releases before 1.0.0 did not record it. */
  readonly programVersion?: string;
  /** What the step recorded, such as counts, digests and names of objects. */
  readonly observed: Facts<S>;
}

/**
 * A step id. A string literal must be the id of a registered step. A value of the general type `string` is
 * accepted, because it is only known at run time.
 */
export type KnownStepId<S extends string> = S extends StepId ? S : string extends S ? S : never;

/** The whole journal of a migration. `id` is the uid of the ConfigMap, so it is unique. */
export interface JournalRun {
  readonly id: string;
  /** When the journal was created (RFC 3339, by the API server's clock). */
  readonly createdAt: string;
  readonly entries: readonly JournalEntry[];
}
/**
 * The last step of a rollback. Once it is done, a later migration ignores all earlier journal entries (F68).
 */
export const ROLLBACK_END = "rollback-resume";
/**
 * The last step of a rollback to one Raft node. Once it is done, the migration is in the same state as after
 * stage cutover.
 */
export const ONE_NODE_END = "rollback-one-node";
/** The steps that can be the first step of stage replicas. */
const AFTER_CUTOVER = ["service-values", "ask-replicas", ...FOLLOWER_STEPS, "apply-replicas"] as const;

interface ConfigMap extends KubeObject {
  data?: Record<string, string>;
}

/**
 * The maximum length of a string in a journal entry. A ConfigMap is limited to 1 MiB, and an error message
 * may quote a whole HTTP response.
 */
const MAX_TEXT = 2_000;
/**
 * How many "failed" and "refused" entries are kept. The limit prevents a run that is retried all night from
 * filling the journal.
 */
const MAX_FAILURES = 100;

/**
 * Reads and appends journal entries. Each entry has its own key in the ConfigMap, so two writers cannot
 * overwrite each other's entries. Only old failures and refusals are ever removed, because later steps base
 * their decisions on the other entries.
 */
export class Journal {
  private sequence = 0;
  /** The time of the newest entry that this object has read or written, in milliseconds since 1970. */
  private newest: number | undefined;
  /** The API server's last response with the journal, and when it was requested. */
  private recent: { readonly map: ConfigMap; readonly requestedAt: number } | undefined;
  /** Counts the starts and ends of requests, which shows whether two of them have overlapped. */
  private events = 0;
  private readonly kube: KubeClient;
  private readonly namespace: string;
  private readonly holder: string;
  /** SHA-256 of the running program, written into each entry. */
  private readonly program: string | undefined;
  /** For how long a response answers later reads. Only the holder of the Lease may set it, because nobody else writes then. */
  private readonly reuseMs: number;
  /** The StatefulSet whose entries are written and read. @default all entries are read */
  private readonly release: string | undefined;

  constructor(
    kube: KubeClient,
    namespace: string,
    holder: string,
    program?: string,
    reuseMs = 0,
    release?: string,
  ) {
    this.kube = kube;
    this.namespace = namespace;
    this.holder = holder;
    this.program = program;
    this.reuseMs = reuseMs;
    this.release = release;
  }

  async append(entry: Omit<JournalEntry, "time" | "holder" | "program" | "programVersion">): Promise<void> {
    const observed = Object.fromEntries(
      Object.entries(entry.observed).map(([key, value]) => [
        key,
        typeof value === "string" ? truncate(value) : value,
      ]),
    );
    const full: JournalEntry = {
      time: await this.nextTime(),
      holder: this.holder,
      ...(this.program !== undefined && { program: this.program }),
      programVersion: programVersion(),
      ...(this.release !== undefined && { release: this.release }),
      ...entry,
      observed,
    };
    const key = `${full.time.replace(/[:]/g, "")}.${this.sequence++}.${entry.step}.${entry.beat}`;
    await this.write({ [key]: JSON.stringify(full) });
    if (isFailureKey(key)) await this.dropOldFailures();
  }

  /**
   * Returns the timestamp for a new entry: the current time, but always later than the newest entry. That
   * keeps the entries in order even if the clock of another machine was ahead (F60).
   */
  private async nextTime(): Promise<string> {
    if (this.newest === undefined) await this.run();
    this.newest = Math.max(Date.now(), (this.newest ?? 0) + 1);
    return new Date(this.newest).toISOString();
  }

  /**
   * Writes keys of the ConfigMap, and retries after transient errors, so that a lost response does not fail a
   * step while OpenBao is stopped. Retrying is safe, because a key is only ever given one value.
   */
  private write(data: Record<string, string | null>): Promise<void> {
    return retryTransient(() => this.writeOnce(data));
  }

  private async writeOnce(data: Record<string, string | null>): Promise<void> {
    const patch = () => this.remember(this.kube.mergePatch<ConfigMap>(journalPath(this.namespace), { data }));
    try {
      return void (await patch());
    } catch (error) {
      if (!(error instanceof KubeError) || error.status !== 404) throw error;
    }
    try {
      await this.kube.create<ConfigMap>(configMapsPath(this.namespace), {
        apiVersion: "v1",
        kind: "ConfigMap",
        metadata: {
          name: JOURNAL_NAME,
          labels: OUR_LABELS,
        },
        data: data as Record<string, string>,
      });
    } catch (error) {
      if (!(error instanceof KubeError) || error.status !== 409) throw error;
      // Another writer has created the ConfigMap in the meantime.
      await patch();
    }
  }

  /** Keeps the response to a request, unless an overlapping request may have outdated it. */
  private async remember(request: Promise<ConfigMap | undefined>): Promise<ConfigMap | undefined> {
    const [start, requestedAt] = [++this.events, Date.now()];
    this.recent = undefined;
    let map: ConfigMap | undefined;
    try {
      return (map = await request);
    } finally {
      this.recent = this.events++ === start ? map && { map, requestedAt } : undefined;
    }
  }

  private async read(): Promise<ConfigMap | undefined> {
    // Unlike the monotonic clock, the time of day also advances while a laptop sleeps.
    if (this.recent && Math.abs(Date.now() - this.recent.requestedAt) < this.reuseMs) return this.recent.map;
    return this.remember(this.kube.find<ConfigMap>(journalPath(this.namespace)));
  }

  private async dropOldFailures(): Promise<void> {
    const map = await this.kube.find<ConfigMap>(journalPath(this.namespace));
    const data = map?.data ?? {};
    const old = Object.keys(data)
      // Remove only entries that record an error message (`why`). A rollback needs the entries that record
      // what was changed (F67).
      .filter(
        (key) => isFailureKey(key) && parseEntry(data[key] ?? "").every(({ observed }) => "why" in observed),
      )
      .sort()
      .slice(0, -MAX_FAILURES);
    if (old.length > 0) await this.write(Object.fromEntries(old.map((key) => [key, null])));
  }

  /**
   * Returns the entries of the current migration attempt, oldest first. Entries from before the last rollback
   * are left out.
   */
  async entries(): Promise<readonly JournalEntry[]> {
    return currentEntries((await this.run())?.entries ?? []);
  }

  async run(): Promise<JournalRun | undefined> {
    const run = parseJournal(await this.read());
    const last = Date.parse(run?.entries.at(-1)?.time ?? "");
    this.newest = Math.max(this.newest ?? 0, last || 0);
    return run && this.release !== undefined
      ? { ...run, entries: entriesOf(this.release, run.entries) }
      : run;
  }
}

type Filter<S extends string> = (entry: JournalEntry) => entry is JournalEntry & JournalEntry<S>;

/**
 * Returns a type-narrowing filter that matches the journal entries of one step or of several steps.
 * @param kinds the kinds of entry to match, such as "act" (the step began its change) or "done". @default all
 * kinds
 */
export function isEntryOf<S extends string>(step: KnownStepId<S>, ...kinds: EntryKind[]): Filter<S>;
export function isEntryOf<S extends StepId>(steps: readonly S[], ...kinds: EntryKind[]): Filter<S>;
export function isEntryOf(steps: string | readonly string[], ...kinds: EntryKind[]) {
  const ids = typeof steps === "string" ? [steps] : steps;
  return ({ step, beat }: JournalEntry) => ids.includes(step) && (kinds.length === 0 || kinds.includes(beat));
}

/**
 * Leaves out the entries that are known to be about another StatefulSet of the namespace.
 * @param stored the release in the stored settings, which speaks for older entries that show none
 */
export function entriesOf(
  release: string,
  entries: readonly JournalEntry[],
  stored?: string,
): JournalEntry[] {
  const older = releaseOfUnnamed(entries) ?? stored ?? release;
  return entries.filter((entry) => (entry.release ?? older) === release);
}

/** Returns the StatefulSet of the entries that name none, if they show it, or if a later entry has continued them. */
export function releaseOfUnnamed(entries: readonly JournalEntry[]): string | undefined {
  const unnamed = entries.filter(({ release }) => release === undefined);
  return (
    releaseOfOlder(currentEntries(unnamed)) ??
    entries.find((entry) => entry.release !== undefined && isOfMigration(entry))?.release
  );
}

/**
 * Returns the entries after the last finished rollback, without those that a rollback to one Raft node has
 * undone.
 */
export function currentEntries(entries: readonly JournalEntry[]): readonly JournalEntry[] {
  let current: JournalEntry[] = [];
  for (const entry of entries.slice(entries.findLastIndex(isEntryOf(ROLLBACK_END, "done")) + 1)) {
    if (isEntryOf(ONE_NODE_END, "done")(entry)) {
      const undone = current.findIndex(isEntryOf(AFTER_CUTOVER));
      current = current.slice(0, undone < 0 ? undefined : undone).filter(isForward);
    }
    current.push(entry);
  }
  return current;
}

/**
 * Returns true for an entry of the migration itself, and false for an entry of a rollback or of a
 * snapshot that a command has saved.
 */
export function isForward({ step }: JournalEntry): boolean {
  return !isRollbackStep(step) && step !== "snapshot-command";
}

/** Like `isForward`, but false for the entry of any command, because commands also run for releases that are not migrated. */
export function isOfMigration(entry: JournalEntry): boolean {
  return isForward(entry) && !entry.step.endsWith("-command");
}

/**
 * Reads all journal entries, oldest first, including those from before a rollback. Entries that cannot be
 * parsed are skipped.
 */
export async function readJournal(kube: KubeReader, namespace: string): Promise<readonly JournalEntry[]> {
  return (await readJournalRun(kube, namespace))?.entries ?? [];
}

/**
 * Reads the journal's entries together with its id and creation time. Returns undefined if the journal does
 * not exist yet.
 */
export async function readJournalRun(kube: KubeReader, namespace: string): Promise<JournalRun | undefined> {
  return parseJournal(await kube.find<ConfigMap>(journalPath(namespace)));
}

function journalPath(namespace: string): string {
  return configMapsPath(namespace, JOURNAL_NAME);
}

function parseJournal(map: ConfigMap | undefined): JournalRun | undefined {
  if (map === undefined) return undefined;
  const data = map.data ?? {};
  const entries = Object.keys(data)
    .sort()
    .flatMap((key) => parseEntry(data[key] ?? ""));
  const created = map.metadata?.creationTimestamp ?? "";
  const createdAt = typeof created === "string" ? created : created.toISOString();
  return { id: map.metadata?.uid ?? "", createdAt, entries };
}

function isFailureKey(key: string): boolean {
  return /\.(failed|refused)$/.test(key);
}

function truncate(text: string): string {
  return text.length > MAX_TEXT ? `${text.slice(0, MAX_TEXT)}...` : text;
}

function parseEntry(text: string): JournalEntry[] {
  try {
    const entry = JSON.parse(text) as JournalEntry;
    return typeof entry.step === "string" && typeof entry.time === "string" ? [withTodaysFields(entry)] : [];
  } catch {
    return [];
  }
}
