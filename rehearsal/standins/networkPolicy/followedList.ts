import { setTimeout as delay } from "node:timers/promises";
import type { KubernetesListObject, KubernetesObject } from "@kubernetes/client-node";
import type { ApiServer } from "./apiServer.ts";
import type { Followed } from "./runFollower.ts";

/**
 * The API server is asked to end each watch after this time, so that a dead connection can be distinguished
 * from a watch without events.
 */
const watchSeconds = 240;

interface WatchEvent<T> {
  readonly type: string;
  /** The changed object, or a Kubernetes Status if the event type is ERROR. */
  readonly object: T & { readonly code?: number; readonly message?: string };
}

/**
 * A local cache of a Kubernetes collection, kept current by list and watch. If a watch fails, the collection
 * is listed again.
 */
export class FollowedList<T extends KubernetesObject> implements Followed {
  private objects = new Map<string, T>();
  private listed = false;
  private readonly stopping = new AbortController();
  private onChange: () => void = () => undefined;
  private readonly api: ApiServer;
  private readonly path: string;
  private readonly retryMs: number;

  /**
   * Creates an empty cache. `run` fills it.
   * @param path the API path of the collection, such as "/api/v1/pods"
   * @param retryMs the delay before listing again after an error, in milliseconds
   */
  constructor(api: ApiServer, path: string, retryMs = 1_000) {
    this.api = api;
    this.path = path;
    this.retryMs = retryMs;
  }

  get synced(): boolean {
    return this.listed;
  }

  items(): T[] {
    return [...this.objects.values()];
  }

  stop(): void {
    this.stopping.abort();
  }

  /**
   * Lists and watches the collection until `stop` is called. After an error, logs it and lists again.
   * @param onChange called after every list and every change
   */
  async run(onChange: () => void): Promise<void> {
    this.onChange = onChange;
    const { signal } = this.stopping;
    while (!signal.aborted) {
      try {
        let version = await this.relist();
        while (!signal.aborted) version = await this.watchFrom(version);
      } catch (error) {
        if (signal.aborted) return;
        const problem = error instanceof Error ? error.message : String(error);
        console.error(`${this.path}: ${problem}; listing again in ${this.retryMs} ms`);
        await delay(this.retryMs, undefined, { signal }).catch(() => undefined);
      }
    }
  }

  private async relist(): Promise<string> {
    const { signal } = this.stopping;
    const list = await this.api.send<KubernetesListObject<T>>({ path: this.path, signal });
    this.objects = new Map(list.items.map((object) => [keyOf(object), object]));
    this.listed = true;
    this.onChange();
    return list.metadata?.resourceVersion ?? "";
  }

  /**
   * Applies watch events to the cache until the watch ends normally.
   * @returns the resourceVersion to resume from
   * @throws Error if the watch fails and cannot be resumed
   */
  private async watchFrom(resourceVersion: string): Promise<string> {
    let version = resourceVersion;
    const query = {
      watch: "true",
      resourceVersion,
      allowWatchBookmarks: "true",
      timeoutSeconds: String(watchSeconds),
    };
    const { signal } = this.stopping;
    const refused: string[] = [];
    await this.api.lines(
      { path: this.path, query, signal, timeoutMs: (watchSeconds + 30) * 1000 },
      (line) => {
        const { type, object } = JSON.parse(line) as WatchEvent<T>;
        if (type === "ERROR") refused.push(`the watch ended with ${object.code}: ${object.message}`);
        else version = this.apply(type, object) ?? version;
      },
    );
    if (refused.length > 0) throw new Error(refused.join("; "));
    return version;
  }

  private apply(type: string, object: T): string | undefined {
    if (type !== "BOOKMARK") {
      if (type === "DELETED") this.objects.delete(keyOf(object));
      else this.objects.set(keyOf(object), object);
      this.onChange();
    }
    return object.metadata?.resourceVersion;
  }
}

function keyOf({ metadata }: KubernetesObject): string {
  return `${metadata?.namespace ?? ""}/${metadata?.name ?? ""}`;
}
