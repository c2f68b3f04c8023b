import { EventEmitter } from "node:events";
import {
  itemsOf,
  FIELD_MANAGER,
  KubeError,
  type KubeClient,
  type WaitOptions,
  type ObjectSelector,
  describeLastState,
} from "../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import type { Query } from "../../../components/cluster/kubeTransport.ts";
import { KubeConfig } from "../../../components/cluster/kubernetesLibrary.ts";
import { JOURNAL_NAME } from "../../../components/cluster/journal.ts";
import { afterUpdate } from "./fakeFields.ts";
import { collectionsOf, copied, isCollection, mergePatch, selects, type Json } from "./fakeKubeRules.ts";

export interface RecordedWrite {
  readonly verb: "create" | "replace" | "mergePatch" | "remove";
  readonly path: string;
  readonly body?: unknown;
  readonly query?: Query;
}

/** Answers a request instead of the stored objects. If it returns undefined, they answer as usual. */
export type Answer = (path: string, query: Query, body: unknown) => unknown;

/**
 * An API server in memory, with the behaviour that the program relies on: collections, selectors, 404 and
 * 409, resourceVersion and uid preconditions, merge patches, `/scale`, dry runs, and managedFields for
 * objects that have them. Every write is recorded in `writes`.
 */
export class FakeKube implements KubeClient {
  readonly config = new KubeConfig();
  /** Every write in its order, dry runs included. */
  readonly writes: RecordedWrite[] = [];
  /** Every path that was read. */
  readonly reads: string[] = [];
  private readonly objects = new Map<string, Json>();
  private readonly served = new Set<string>();
  private readonly answers: { verb: string; path: RegExp | string; answer: Answer }[] = [];
  private readonly changes = new EventEmitter().setMaxListeners(0);
  private readonly reactions: ((write: RecordedWrite) => void)[] = [];
  private revision = 100;
  private seen = 0;

  /** Stores an object at its own path, as if it had always been there. */
  put(path: string, object: KubeObject & Record<string, unknown>): this {
    this.store(path, copied(object) as Json);
    return this;
  }

  /** Merges fields into a stored object without recording a write, as another actor would. */
  patch(path: string, fields: object): this {
    return this.put(path, mergePatch(this.peek(path), fields) as Json);
  }

  /** The writes to one path, in their order. */
  writesTo(path: string, verb?: RecordedWrite["verb"]): RecordedWrite[] {
    return this.writes.filter((write) => write.path === path && write.verb === (verb ?? write.verb));
  }

  /** The writes to anything but the journal. */
  writesBesideJournal(): RecordedWrite[] {
    const nameOf = ({ path, body }: RecordedWrite) =>
      (body as KubeObject | undefined)?.metadata?.name ?? path;
    return this.writes.filter((write) => !nameOf(write).endsWith(JOURNAL_NAME));
  }

  /** What is stored at `path`, or undefined. */
  peek<T = Record<string, unknown>>(path: string): T | undefined {
    return copied(this.objects.get(path)) as T | undefined;
  }

  /** Drops an object without recording a write, as another actor would. */
  drop(path: string): this {
    this.objects.delete(path);
    this.tell();
    return this;
  }

  /** Simulates an installed CRD, so that its collection answers with an empty list instead of 404. */
  serve(collection: string): this {
    this.served.add(collection);
    return this;
  }

  /**
   * Overrides the answer to matching requests. `verb` is a KubeClient method, or "*". The newest override
   * wins.
   */
  answer(verb: string, path: RegExp | string, answer: Answer): this {
    this.answers.unshift({ verb, path, answer });
    return this;
  }

  /** Fails matching requests with an HTTP status (0 = no answer at all). */
  fail(verb: string, path: RegExp | string, status: number, reason = "Planted"): this {
    return this.answer(verb, path, (asked) => {
      throw new KubeError(`${asked}: HTTP ${status} ${reason}`, status, reason);
    });
  }

  /** Calls `reaction` after each stored write, so that a test can simulate a controller. */
  onWrite(reaction: (write: RecordedWrite) => void): this {
    this.reactions.push(reaction);
    return this;
  }

  async get<T extends KubeObject>(path: string, query: Query = {}): Promise<T> {
    this.reads.push(path);
    const answered = this.answered("get", path, query, undefined);
    if (answered !== undefined) return answered as T;
    const object = this.objects.get(path) ?? this.scaleOf(path);
    if (object !== undefined) return copied(object) as T;
    if (!isCollection(path) && !this.served.has(path)) throw notFound(path);
    const items = [...this.objects]
      .filter(([at, one]) => collectionsOf(at).includes(path) && selects(one, query))
      .map(([, one]) => copied(one));
    if (items.length === 0 && !isCollection(path, true) && !this.served.has(path)) throw notFound(path);
    return { metadata: { resourceVersion: String(this.revision) }, items } as unknown as T;
  }

  async find<T extends KubeObject>(path: string, query?: Query): Promise<T | undefined> {
    try {
      return await this.get<T>(path, query);
    } catch (error) {
      if (error instanceof KubeError && error.status === 404) return undefined;
      throw error;
    }
  }

  async list<T extends KubeObject>(path: string, query?: Query): Promise<T[]> {
    return itemsOf<T>(path, await this.get(path, query));
  }

  async text(path: string, query: Query = {}): Promise<string> {
    this.reads.push(path);
    const answered = this.answered("text", path, query, undefined);
    if (answered === undefined) throw notFound(path);
    return String(answered);
  }

  async lines(path: string, query: Query, onLine: (line: string) => boolean): Promise<void> {
    this.reads.push(path);
    const answered = this.answered("lines", path, query, undefined);
    if (answered === undefined) throw notFound(path);
    String(answered).split("\n").every(onLine);
  }

  async create<T extends KubeObject>(path: string, body: T, query: Query = {}): Promise<T> {
    this.record({ verb: "create", path, body, query });
    const answered = this.answered("create", path, query, body);
    if (answered !== undefined) return answered as T;
    const name = body.metadata?.name ?? "";
    const at = `${path}/${name}`;
    if (this.objects.has(at)) throw new KubeError(`POST ${path}: "${name}" exists`, 409, "AlreadyExists");
    const namespace = /\/namespaces\/([^/]+)\//.exec(`${path}/`)?.[1];
    const made = copied(body) as Json;
    made.metadata = {
      ...(namespace !== undefined && path.includes("/namespaces/") && { namespace }),
      ...made.metadata,
    };
    return this.written({ verb: "create", path, body, query }, at, made) as T;
  }

  async replace<T extends KubeObject>(path: string, body: T): Promise<T> {
    this.record({ verb: "replace", path, body });
    const answered = this.answered("replace", path, {}, body);
    if (answered !== undefined) return answered as T;
    const old = this.existing(path, body.metadata?.resourceVersion, body.metadata?.uid);
    const next = copied(body) as Json;
    next.metadata = { ...old.metadata, ...next.metadata };
    return this.written({ verb: "replace", path, body }, path, next) as T;
  }

  async mergePatch<T extends KubeObject>(path: string, body: object, query: Query = {}): Promise<T> {
    this.record({ verb: "mergePatch", path, body, query });
    const answered = this.answered("mergePatch", path, query, body);
    if (answered !== undefined) return answered as T;
    const at = path.replace(/\/(?:scale|status)$/, "");
    const wanted = (body as KubeObject).metadata;
    const old = this.existing(at, wanted?.resourceVersion, wanted?.uid);
    return this.written({ verb: "mergePatch", path, body, query }, at, mergePatch(old, body) as Json) as T;
  }

  async remove(path: string, body?: object): Promise<void> {
    const write: RecordedWrite = { verb: "remove", path, ...(body && { body }) };
    this.record(write);
    if (this.answered("remove", path, {}, body) !== undefined) return;
    const wanted = (body as { preconditions?: { uid?: string; resourceVersion?: string } } | undefined)
      ?.preconditions;
    this.existing(path, wanted?.resourceVersion, wanted?.uid);
    this.objects.delete(path);
    this.tell();
    for (const react of this.reactions) react(write);
  }

  async waitFor<T extends KubeObject>(
    collection: string,
    which: ObjectSelector,
    done: (object: T | undefined) => boolean,
    options: WaitOptions,
  ): Promise<T | undefined> {
    const look = async () =>
      typeof which === "string"
        ? this.find<T>(`${collection}/${which}`)
        : (await this.list<T>(collection, { labelSelector: which.labelSelector }))[0];
    const end = Date.now() + options.timeoutSeconds * 1000;
    const over = new AbortController();
    options.signal?.addEventListener("abort", () => this.tell(), { signal: over.signal });
    for (;;) {
      options.signal?.throwIfAborted();
      // This is noted before the read, so that a change between the read and the wait is not missed.
      const mark = this.seen;
      const seen = await look();
      if (done(seen)) {
        over.abort();
        return seen;
      }
      const left = end - Date.now();
      if (left <= 0 || !(await this.changed(mark, left))) {
        throw new KubeError(
          `waited ${options.timeoutSeconds} s for ${options.what}; last seen: ${describeLastState(seen)}`,
          0,
          "Timeout",
        );
      }
    }
  }

  private changed(mark: number, milliseconds: number): Promise<boolean> {
    if (mark !== this.seen) return Promise.resolve(true);
    return new Promise((resolve) => {
      const settle = (changed: boolean) => () => {
        clearTimeout(timer);
        this.changes.off("change", onChange);
        resolve(changed);
      };
      const onChange = settle(true);
      const timer = setTimeout(settle(false), milliseconds);
      this.changes.once("change", onChange);
    });
  }

  private tell(): void {
    this.seen++;
    this.changes.emit("change");
  }

  private record(write: RecordedWrite): void {
    this.writes.push(copied(write));
  }

  private answered(verb: string, path: string, query: Query, body: unknown): unknown {
    for (const one of this.answers) {
      const fits = typeof one.path === "string" ? one.path === path : one.path.test(path);
      if (!fits || (one.verb !== "*" && one.verb !== verb)) continue;
      const answer = one.answer(path, query, body);
      if (answer !== undefined) return copied(answer);
    }
    return undefined;
  }

  private existing(path: string, resourceVersion?: string, uid?: string): Json {
    const old = this.objects.get(path);
    if (old === undefined) throw notFound(path);
    if (resourceVersion !== undefined && resourceVersion !== old.metadata?.resourceVersion) {
      throw new KubeError(`${path}: the object has been modified`, 409, "Conflict");
    }
    if (uid !== undefined && uid !== old.metadata?.uid) {
      throw new KubeError(`${path}: uid precondition failed`, 409, "Conflict");
    }
    return old;
  }

  private written(write: RecordedWrite, at: string, next: Json): unknown {
    if (write.query?.dryRun !== undefined) return write.verb === "mergePatch" ? copied(next) : next;
    const old = this.objects.get(at);
    if (old !== undefined && next.metadata?.managedFields !== undefined)
      next.metadata.managedFields = afterUpdate(old, next, write.query?.["fieldManager"] ?? FIELD_MANAGER);
    this.store(at, next);
    for (const react of this.reactions) react(write);
    return copied(this.objects.get(at) ?? next);
  }

  private store(at: string, object: Json): void {
    const old = this.objects.get(at);
    const changedSpec = old !== undefined && JSON.stringify(old.spec) !== JSON.stringify(object.spec);
    const generation =
      (old?.metadata?.generation ?? object.metadata?.generation ?? 1) + (changedSpec ? 1 : 0);
    object.metadata = {
      creationTimestamp: new Date().toISOString(),
      uid: `uid-${this.revision}`,
      name: decodeURIComponent(at.split("/").pop()!),
      ...object.metadata,
      generation,
      resourceVersion: String(++this.revision),
    };
    this.objects.set(at, object);
    this.tell();
  }

  private scaleOf(path: string): Json | undefined {
    if (!path.endsWith("/scale")) return undefined;
    const parent = this.objects.get(path.slice(0, -"/scale".length));
    if (parent === undefined) return undefined;
    const replicas = (parent.spec as { replicas?: number } | undefined)?.replicas ?? 0;
    return { kind: "Scale", metadata: parent.metadata, spec: { replicas } } as Json;
  }
}

function notFound(path: string): KubeError {
  return new KubeError(`GET ${path}: HTTP 404 NotFound`, 404, "NotFound");
}
