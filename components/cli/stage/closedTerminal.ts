// Keeps the command alive when its terminal closes, and tells the steps about it (run/unwatched.ts).
import { rmSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { createIgnoredFolder } from "../../local/gitIgnore.ts";
import { runIdentity } from "../../cluster/lease.ts";
import { WATCHER_FILE } from "../../run/unwatched.ts";

export class TerminalWatch {
  private readonly closing = new AbortController();
  /** Is aborted after a hang-up, or once the output cannot be written, as when `head` has read enough. */
  readonly closed: AbortSignal = this.closing.signal;
  private readonly file: string;
  private readonly folder: string;

  constructor(folder: string) {
    this.folder = folder;
    this.file = resolve(folder, `watcher-${process.pid}`);
    const close = (): void => {
      this.closing.abort();
      rmSync(this.file, { force: true });
    };
    process.on("SIGHUP", close);
    for (const stream of [process.stdin, process.stdout, process.stderr]) stream.on("error", close);
  }

  /** Runs `work` with the environment variable through which steps find out whether the terminal is still open. */
  async share<T>(work: (env: Readonly<Record<string, string>>) => Promise<T>): Promise<T> {
    createIgnoredFolder(this.folder);
    if (!this.closed.aborted) writeFileSync(this.file, runIdentity(process.pid));
    return work({ [WATCHER_FILE]: this.file }).finally(() => rmSync(this.file, { force: true }));
  }
}
