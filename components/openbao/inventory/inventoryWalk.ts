import type { Digester } from "./digester.ts";
import type { EntryKind, EntryNote, Inventory, TransitProbe } from "./entries.ts";
import type { EntryCollector } from "./entryCollector.ts";
import type { InventoryReader, JsonObject, Listing, Reading } from "./inventoryReader.ts";
import type { Task, TaskStack } from "./taskStack.ts";

/** The location of an entry, relative to the namespace that is being read. */
export interface Place {
  readonly kind: EntryKind;
  readonly mount: string;
  /** API path below the mount. */
  readonly path: string;
}

/** The KV secrets whose values are read: all, none, or those with these names. The others are only listed. */
export type ValuesToRead = "all" | "none" | { readonly names: ReadonlySet<string>; readonly areFew: boolean };

export function readsMostValues(values: ValuesToRead): boolean {
  return typeof values === "string" ? values === "all" : !values.areFew;
}

/**
 * The context for reading one namespace. The reader functions use it to send requests, queue further reads
 * and record entries.
 */
export class InventoryWalk {
  private readonly reader: InventoryReader;
  private readonly digester: Digester;
  private readonly collector: EntryCollector;
  private readonly tasks: TaskStack;
  /**
   * The transit test ciphertexts of the earlier content inventory, by entry name. Undefined if there is no
   * earlier inventory to compare with.
   */
  readonly probesBefore: ReadonlyMap<string, TransitProbe> | undefined;
  readonly values: ValuesToRead;
  readonly format: Inventory["format"];
  /** The entries of `versionsFrom`, by name. */
  private readonly known: ReadonlyMap<string, EntryNote>;
  /** The namespace's path with a trailing slash, or "" for the root namespace. */
  readonly namespace: string;

  constructor(
    reader: InventoryReader,
    digester: Digester,
    collector: EntryCollector,
    tasks: TaskStack,
    probesBefore: ReadonlyMap<string, TransitProbe> | undefined,
    values: ValuesToRead,
    format: Inventory["format"],
    known: ReadonlyMap<string, EntryNote>,
    namespace = "",
  ) {
    this.reader = reader;
    this.digester = digester;
    this.collector = collector;
    this.tasks = tasks;
    this.probesBefore = probesBefore;
    this.values = values;
    this.format = format;
    this.known = known;
    this.namespace = namespace;
  }

  into(namespace: string): InventoryWalk {
    const path = namespace === "" || namespace.endsWith("/") ? namespace : `${namespace}/`;
    const { reader, digester, collector, tasks, probesBefore, values, format, known } = this;
    return new InventoryWalk(reader, digester, collector, tasks, probesBefore, values, format, known, path);
  }

  readsValueOf(secret: Place): boolean {
    return typeof this.values === "string"
      ? this.values === "all"
      : this.values.names.has(this.nameOf(secret));
  }

  /** Returns the known digests of a KV v2 secret. A secret that was deleted and created again has another creation time. */
  knownDigests(secret: Place, created: unknown): readonly string[] {
    const entry = this.known.get(this.nameOf(secret));
    return entry?.created !== undefined && entry.created === created ? entry.digests : [];
  }

  later(task: Task): void {
    this.tasks.push(task);
  }

  read(path: string, query?: string): Promise<Reading> {
    return this.reader.read(this.namespace, path, query);
  }

  readIfAnswered(path: string): Promise<Reading | undefined> {
    return this.reader.readIfAnswered(this.namespace, path);
  }

  list(path: string, query?: string): Promise<Listing> {
    return this.reader.list(this.namespace, path, query);
  }

  compute(path: string, body: object = {}): Promise<Reading> {
    return this.reader.compute(this.namespace, path, body);
  }

  /**
   * Reads a path that the content inventory cannot do without.
   * @throws Error for any status other than 200
   */
  async need(path: string): Promise<JsonObject> {
    const { status, data } = await this.read(path);
    if (status !== 200)
      throw new Error(`GET ${path} answered ${status}, expected 200; the inventory needs it`);
    return data;
  }

  /**
   * Returns true for a timestamp of the server that is not older than this inventory. OpenBao 2.4 reports whole seconds, so
   * a write that follows the read of such a timestamp may get the same one.
   */
  isRecent(timestamp: unknown): boolean {
    return typeof timestamp === "string" && Date.parse(timestamp) >= (this.reader.startedAt ?? Infinity);
  }

  digest(place: string, value: unknown): string {
    return this.digester.of(place, value);
  }

  /**
   * Returns the digest of one part of an entry, such as a version. The digest also depends on the entry's
   * location and the part's label.
   */
  digestAt(place: Place, part: string, value: unknown): string {
    return this.digester.of(`${place.kind} ${part} ${this.nameOf(place)}`, value);
  }

  note(place: Place, digests: readonly string[]): void {
    this.add(place, { digests });
  }

  add(place: Place, found: Omit<EntryNote, "kind" | "mount" | "name">): void {
    const { kind, mount } = place;
    this.collector.add({ kind, mount: this.namespace + mount, name: this.nameOf(place), ...found });
  }

  /**
   * Records an entry with a single digest of its content.
   * @param until the `expiration` of a policy, after which the server deletes it. It is ignored for other
   * kinds of entry.
   */
  noteContent(place: Place, value: unknown, until?: unknown): void {
    const digests = [`c:${this.digestAt(place, "c", value)}`];
    this.add(place, { digests, ...(typeof until === "string" && place.kind === "policy" && { until }) });
  }

  noteUnreadable(place: Place): void {
    this.note(place, ["u"]);
  }

  /**
   * Reads an unversioned entry, and records a digest of the fields that `keep` returns. Status 404 means that
   * the entry was deleted after it was listed.
   */
  async noteRead(place: Place, keep: (data: JsonObject) => JsonObject = (data) => data): Promise<void> {
    const { status, data } = await this.read(place.mount + place.path);
    if (status === 200) this.noteContent(place, keep(data), data["expiration"]);
    else if (status !== 404) this.noteUnreadable(place);
  }

  leaveOut(what: string): void {
    this.collector.leaveOut(this.namespace + what);
  }

  /**
   * Records that some items are not known, because the server failed to list them.
   * @param path the path that messages may show
   * @param folder the path below which those items are
   */
  listingFailed(path: string, status: number, folder = path): void {
    this.leaveOut(`${path} (LIST answered ${status})`);
    this.collector.addUnlisted(this.namespace + folder);
  }

  tokens(count: number): void {
    this.collector.addTokens(count);
  }

  leases(mount: string, count: number): void {
    this.collector.addLeases(this.namespace + mount, count);
  }

  private nameOf(place: Place): string {
    return this.namespace + place.mount + place.path;
  }
}
