import { retryTransient, KubeError, type KubeClient } from "./kubeClient";
import type { KubeObject } from "./kubeObject";
import type { Facts, StepId } from "./stepFacts";
import { OUR_LABELS } from "./fieldOwners";

/** ConfigMap that records who did what and when; it outlives the machine that runs Pulumi, and holds no secret. */
export const JOURNAL_NAME = "openbao-raft-migration-journal";

/** "found": the work was done already, and nothing was done again. */
export type Beat = "act" | "done" | "found" | "refused" | "failed";

/** @typeParam S its step, without which no field of `observed` can be read */
export interface JournalEntry<S extends string = string> {
  /** RFC 3339, UTC. */
  readonly time: string;
  readonly holder: string;
  readonly step: string;
  readonly beat: Beat;
  /** SHA-256 of the program that wrote it. */
  readonly program?: string;
  /** Plain facts: counts, digests, names of objects. */
  readonly observed: Facts<S>;
}

/** The id of a step. One that is written out must exist; any other is only known at run time. */
export type Known<S extends string> = S extends StepId ? S : string extends S ? S : never;

/** The journal of one run. Its id is the ConfigMap's uid, which is unique. */
export interface JournalRun {
  readonly id: string;
  /** RFC 3339, by the API server's clock. */
  readonly createdAt: string;
  readonly entries: readonly JournalEntry[];
}
/** The step whose "done" ends a rollback. A later migration ignores all entries before it (F68). */
export const ROLLBACK_END = "rollback-resume";
/** The step whose "done" ends the way back to one node. The move then stands where stage cutover had left it. */
export const ONE_NODE_END = "rollback-one-node";
/** Steps with which stage replicas can begin. */
const AFTER_CUTOVER = /^(?:ask-replicas|follower-\d+|apply-replicas)$/;

interface ConfigMap extends KubeObject {
  data?: Record<string, string>;
}

/** A ConfigMap holds 1 MiB, and the message of an error may be a whole reply. */
const MAX_TEXT = 2_000;
/** How many failures and refusals are kept: somebody may retry a run all night, and that must not fill the journal. */
const MAX_TROUBLES = 100;

/**
 * Each entry has its own key in the ConfigMap, so that two writers cannot overwrite each other's. Only old failures and
 * refusals are removed: later steps decide by the other entries.
 */
export class Journal {
  private sequence = 0;
  /** Time of the newest entry that was seen, in milliseconds. */
  private newest: number | undefined;

  constructor(
    private readonly kube: KubeClient,
    private readonly namespace: string,
    private readonly holder: string,
    /** SHA-256 of the running program, written into each entry. */
    private readonly program?: string,
  ) {}

  async append(entry: Omit<JournalEntry, "time" | "holder" | "program">): Promise<void> {
    const observed = Object.fromEntries(
      Object.entries(entry.observed).map(([key, value]) => [
        key,
        typeof value === "string" ? cut(value) : value,
      ]),
    );
    const full: JournalEntry = {
      time: await this.nextTime(),
      holder: this.holder,
      ...(this.program !== undefined && { program: this.program }),
      ...entry,
      observed,
    };
    const key = `${full.time.replace(/[:]/g, "")}.${this.sequence++}.${entry.step}.${entry.beat}`;
    await this.write({ [key]: JSON.stringify(full) });
    if (isTrouble(key)) await this.dropOldTroubles();
  }

  /** The time now, but always after the newest entry: the clock of another machine may be ahead (hazard F60). */
  private async nextTime(): Promise<string> {
    if (this.newest === undefined) await this.run();
    this.newest = Math.max(Date.now(), (this.newest ?? 0) + 1);
    return new Date(this.newest).toISOString();
  }

  /** May be sent twice, because each key only ever gets one value. So a lost reply stops no step while the server is down. */
  private write(data: Record<string, string | null>): Promise<void> {
    return retryTransient(() => this.writeOnce(data));
  }

  private async writeOnce(data: Record<string, string | null>): Promise<void> {
    const collection = `/api/v1/namespaces/${this.namespace}/configmaps`;
    const patch = () => this.kube.mergePatch(`${collection}/${JOURNAL_NAME}`, { data });
    try {
      return void (await patch());
    } catch (error) {
      if (!(error instanceof KubeError) || error.status !== 404) throw error;
    }
    try {
      await this.kube.create<ConfigMap>(collection, {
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
      // Another writer has created the ConfigMap since.
      await patch();
    }
  }

  private async dropOldTroubles(): Promise<void> {
    const map = await this.kube.find<ConfigMap>(
      `/api/v1/namespaces/${this.namespace}/configmaps/${JOURNAL_NAME}`,
    );
    const data = map?.data ?? {};
    const old = Object.keys(data)
      // Only entries that merely say why. A rollback needs those that say what was done (hazard F67).
      .filter(
        (key) => isTrouble(key) && parseEntry(data[key] ?? "").every(({ observed }) => "why" in observed),
      )
      .sort()
      .slice(0, -MAX_TROUBLES);
    if (old.length > 0) await this.write(Object.fromEntries(old.map((key) => [key, null])));
  }

  /** The entries that count, oldest first: those since the last rollback. */
  async entries(): Promise<readonly JournalEntry[]> {
    return currentEntries((await this.run())?.entries ?? []);
  }

  async run(): Promise<JournalRun | undefined> {
    const run = await readJournalRun(this.kube, this.namespace);
    const last = Date.parse(run?.entries.at(-1)?.time ?? "");
    this.newest = Math.max(this.newest ?? 0, last || 0);
    return run;
  }

  /** The newest "done" entry of a step that counts, or undefined. */
  async done<S extends string>(step: Known<S>): Promise<JournalEntry<S> | undefined> {
    return lastDone<S>(await this.entries(), step);
  }
}

type Filter<S extends string> = (entry: JournalEntry) => entry is JournalEntry & JournalEntry<S>;

/** A filter that finds, and types, the entries of a step or of several. @param beats @default any */
export function isEntryOf<S extends string>(step: Known<S>, ...beats: Beat[]): Filter<S>;
export function isEntryOf<S extends StepId>(steps: readonly S[], ...beats: Beat[]): Filter<S>;
export function isEntryOf(steps: string | readonly string[], ...beats: Beat[]) {
  return ({ step, beat }: JournalEntry) =>
    [steps].flat().includes(step) && (beats.length === 0 || beats.includes(beat));
}

/** The "done" entries of all steps. */
export function allDone(entries: readonly JournalEntry[]): JournalEntry[] {
  return entries.filter(({ beat }) => beat === "done");
}

/** The newest "done" entry of a step. */
export function lastDone<S extends string>(
  entries: readonly JournalEntry[],
  step: Known<S>,
): JournalEntry<S> | undefined {
  return entries.findLast(isEntryOf<S>(step, "done"));
}

/** Pure: the entries after the last finished rollback, less those that a way back to one node has undone. */
export function currentEntries(entries: readonly JournalEntry[]): readonly JournalEntry[] {
  let current: JournalEntry[] = [];
  for (const entry of entries.slice(entries.findLastIndex(isEntryOf(ROLLBACK_END, "done")) + 1)) {
    if (isEntryOf(ONE_NODE_END, "done")(entry)) {
      const undone = current.findIndex(({ step }) => AFTER_CUTOVER.test(step));
      current = current.slice(0, undone < 0 ? undefined : undone).filter(isForward);
    }
    current.push(entry);
  }
  return current;
}

/** True for an entry of the way forward. */
export function isForward({ step }: JournalEntry): boolean {
  return !step.startsWith("rollback-") && step !== "snapshot-command";
}

/** All entries, also those before a rollback, oldest first; an unreadable entry is left out. */
export async function readJournal(kube: KubeClient, namespace: string): Promise<readonly JournalEntry[]> {
  return (await readJournalRun(kube, namespace))?.entries ?? [];
}

/** The entries with the id of their run; undefined while there is no journal. */
export async function readJournalRun(kube: KubeClient, namespace: string): Promise<JournalRun | undefined> {
  const map = await kube.find<ConfigMap>(`/api/v1/namespaces/${namespace}/configmaps/${JOURNAL_NAME}`);
  if (map === undefined) return undefined;
  const data = map.data ?? {};
  const entries = Object.keys(data)
    .sort()
    .flatMap((key) => parseEntry(data[key] ?? ""));
  const created = map.metadata?.creationTimestamp ?? "";
  const createdAt = typeof created === "string" ? created : created.toISOString();
  return { id: map.metadata?.uid ?? "", createdAt, entries };
}

function isTrouble(key: string): boolean {
  return /\.(failed|refused)$/.test(key);
}

function cut(text: string): string {
  return text.length > MAX_TEXT ? `${text.slice(0, MAX_TEXT)}...` : text;
}

function parseEntry(text: string): JournalEntry[] {
  try {
    const entry = JSON.parse(text) as JournalEntry;
    return typeof entry.step === "string" && typeof entry.time === "string" ? [entry] : [];
  } catch {
    return [];
  }
}
