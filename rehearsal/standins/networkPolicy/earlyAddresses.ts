import { once } from "node:events";
import { watch } from "node:fs";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";

const retryMs = 1_000;

/**
 * Reads the addresses that the CNI plugin has just assigned to pods from libcni's result cache. The kubelet
 * reports a pod's address only one to two seconds after the container starts. Without this class, no
 * NetworkPolicy would apply to the pod during that time, and the connections that it opened would remain
 * allowed as established connections.
 */
export class EarlyAddresses {
  /** The parsed results, keyed by file name, because the name is all that is known when a file is removed. */
  private readonly results = new Map<string, { uid: string; address: string }>();
  private readonly stopping = new AbortController();
  private readonly folder: string;

  /** @param folder libcni's result folder, such as /var/lib/cni/results; it need not be there yet. */
  constructor(folder: string) {
    this.folder = folder;
  }

  /**
   * Always true. These addresses only supplement those that the kubelet reports, so there is no need to wait
   * for them.
   */
  readonly synced = true;

  /** Addresses by pod uid. */
  byUid(): Map<string, string> {
    return new Map([...this.results.values()].map(({ uid, address }) => [uid, address]));
  }

  stop(): void {
    this.stopping.abort();
  }

  /** Watches the result folder until `stop` is called. If the folder does not exist yet, waits for it. */
  async run(onChange: () => void): Promise<void> {
    const { signal } = this.stopping;
    while (!signal.aborted) {
      try {
        await this.follow(onChange);
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== "ENOENT")
          console.error(`${this.folder}: ${String(error)}`);
      }
      await delay(retryMs, undefined, { signal }).catch(() => undefined);
    }
  }

  private async follow(onChange: () => void): Promise<void> {
    // Start the watch before listing the folder, so that a file created in between is not missed.
    const watcher = watch(this.folder, { signal: this.stopping.signal });
    let reading = Promise.resolve();
    const enqueue = (name: string): void => {
      reading = reading.then(() => this.read(name)).then(onChange);
    };
    watcher.on("change", (_event, name) => enqueue(String(name)));
    const ended = once(watcher, "close");
    try {
      for (const name of await readdir(this.folder)) enqueue(name);
      await ended;
    } finally {
      watcher.close();
    }
  }

  private async read(name: string): Promise<void> {
    const text = await readFile(join(this.folder, name), "utf8").catch(() => "");
    const result = parseCniResult(text);
    if (result) this.results.set(name, result);
    else this.results.delete(name);
  }
}

/**
 * Returns the pod UID and IPv4 address from one cached CNI result, or undefined if the text is incomplete or
 * has another format.
 */
export function parseCniResult(text: string): { uid: string; address: string } | undefined {
  try {
    const { cniArgs, result } = JSON.parse(text) as {
      cniArgs?: [string, string][];
      result?: { ips?: { address?: string }[] };
    };
    const uid = cniArgs?.find(([key]) => key === "K8S_POD_UID")?.[1];
    const address = result?.ips?.map((ip) => ip.address?.split("/")[0] ?? "").find((ip) => ip.includes("."));
    return uid && address ? { uid, address } : undefined;
  } catch {
    return undefined;
  }
}
