import type { Digester } from "./digester";
import type { EntryKind, EntryNote, TransitProbe } from "./entries";
import type { EntryCollector } from "./entryCollector";
import type { InventoryReader, JsonObject, Listing, Reading } from "./inventoryReader";
import type { Task, TaskStack } from "./taskStack";

/** Where an entry lies, inside the walk's namespace. */
export interface Place {
  readonly kind: EntryKind;
  readonly mount: string;
  /** API path below the mount. */
  readonly path: string;
}

/** One namespace being read: what its readers need, and nothing else. */
export class InventoryWalk {
  constructor(
    private readonly reader: InventoryReader,
    private readonly digester: Digester,
    private readonly collector: EntryCollector,
    private readonly tasks: TaskStack,
    /** Of the inventory to compare with, by entry name; undefined when there is none. */
    readonly probesBefore: ReadonlyMap<string, TransitProbe> | undefined,
    /** Of secrets in KV mounts only the names are read. */
    readonly namesOnly = false,
    /** "" for the root namespace, else with slash at the end. */
    readonly namespace = "",
  ) {}

  into(namespace: string): InventoryWalk {
    const path = namespace === "" || namespace.endsWith("/") ? namespace : `${namespace}/`;
    const { reader, digester, collector, tasks, probesBefore, namesOnly } = this;
    return new InventoryWalk(reader, digester, collector, tasks, probesBefore, namesOnly, path);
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

  /** A read without which there is no inventory at all. @throws Error for every status but 200. */
  async need(path: string): Promise<JsonObject> {
    const { status, data } = await this.read(path);
    if (status !== 200)
      throw new Error(`GET ${path} answered ${status}, expected 200; the inventory needs it`);
    return data;
  }

  digest(place: string, value: unknown): string {
    return this.digester.of(place, value);
  }

  /** Digest bound to the place of an entry and to a part of it. */
  digestAt(place: Place, part: string, value: unknown): string {
    return this.digester.of(`${place.kind} ${part} ${this.nameOf(place)}`, value);
  }

  note(place: Place, digests: readonly string[], version?: number, probe?: TransitProbe): void {
    this.add(place, { digests, ...(version !== undefined && { version }), ...(probe && { probe }) });
  }

  private add(place: Place, found: Omit<EntryNote, "kind" | "mount" | "name">): void {
    const { kind, mount } = place;
    this.collector.add({ kind, mount: this.namespace + mount, name: this.nameOf(place), ...found });
  }

  /** @param until when the server removes it, as a policy's `expiration` says. @default never */
  noteContent(place: Place, value: unknown, until?: unknown): void {
    const digests = [`c:${this.digestAt(place, "c", value)}`];
    this.add(place, { digests, ...(typeof until === "string" && place.kind === "policy" && { until }) });
  }

  noteUnreadable(place: Place): void {
    this.note(place, ["u"]);
  }

  /** Reads one entry that has no versions and notes what `keep` leaves of it; 404 counts as vanished. */
  async noteRead(place: Place, keep: (data: JsonObject) => JsonObject = (data) => data): Promise<void> {
    const { status, data } = await this.read(place.mount + place.path);
    if (status === 404) this.vanished();
    else if (status === 200) this.noteContent(place, keep(data), data["expiration"]);
    else this.noteUnreadable(place);
  }

  leaveOut(what: string): void {
    this.collector.leaveOut(this.namespace + what);
  }

  tokens(count: number): void {
    this.collector.addTokens(count);
  }

  leases(mount: string, count: number): void {
    this.collector.addLeases(this.namespace + mount, count);
  }

  vanished(): void {
    this.collector.addVanished();
  }

  private nameOf(place: Place): string {
    return this.namespace + place.mount + place.path;
  }
}
