import { digestOfEntries, type Digester } from "./digester.ts";
import type { EntryNote, Inventory, InventoryEntry } from "./entries.ts";

const PROGRESS_STEP = 100;

/**
 * Collects the entries and counts that are found while reading a store, and builds the Inventory from them.
 */
export class EntryCollector {
  private readonly byId = new Map<string, InventoryEntry>();
  private readonly notCompared = new Set<string>();
  private readonly unlisted = new Set<string>();
  private readonly leases = new Map<string, number>();
  private tokens = 0;
  private readonly digester: Digester;
  private readonly progress: (done: number) => void;

  constructor(digester: Digester, progress: (done: number) => void = () => undefined) {
    this.digester = digester;
    this.progress = progress;
  }

  add(note: EntryNote): void {
    const id = this.digester.entryId(note);
    // A name can be listed twice if a client's write shifts the pages of a listing. The later read replaces
    // the earlier one.
    this.byId.set(id, { id, ...note });
    if (this.byId.size % PROGRESS_STEP === 0) this.progress(this.byId.size);
  }

  leaveOut(what: string): void {
    this.notCompared.add(what);
  }

  addUnlisted(folder: string): void {
    this.unlisted.add(folder);
  }

  addTokens(count: number): void {
    this.tokens += count;
  }

  addLeases(mount: string, count: number): void {
    this.leases.set(mount, (this.leases.get(mount) ?? 0) + count);
  }

  inventory(): Inventory {
    const entries = [...this.byId.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
    this.progress(entries.length);
    return {
      takenAt: new Date().toISOString(),
      keyId: this.digester.keyId(),
      digest: digestOfEntries(entries),
      entries,
      counts: { tokens: this.tokens, leases: Object.fromEntries([...this.leases].sort()) },
      notCompared: [...this.notCompared].sort(),
      ...(this.unlisted.size > 0 && { unlisted: [...this.unlisted].sort() }),
    };
  }
}
