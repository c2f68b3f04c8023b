// A model of the data volume of openbao-0, and of what the scripts in components/jobs do to it. Here each script is
// atomic. The contract tests interrupt the real ones.

/** A script's exit code and its facts. */
export type ScriptResult = readonly [number, object];

export interface Store {
  /** The numbers of the client's writes. */
  readonly writes: number[];
  /** True while a server has the store open. */
  isOpen?: boolean;
  wasOpened?: boolean;
  /** The id under which a Raft store that is older than the migration knows its only voter. */
  readonly nodeId?: string;
}

const COPIED = { entries: 7, manifest: "a" };

export class Volume {
  file: Store = { writes: [] };
  raft: Store | undefined;
  hasGuard = false;
  hasFence = false;
  /** True once a trial of the rollback has left the mount tables for file storage. */
  hasFileTables = false;
  largestFile = 1;
  /** The content of the file node-id. */
  savedNodeId: string | undefined;
  private copiedWrites = 0;

  /** guard.sh */
  setGuard(guard: string): ScriptResult {
    if (guard === "raft") this.hasGuard = this.raft === undefined;
    if (guard === "file") this.hasFence = true;
    if (guard === "none") this.hasGuard = this.hasFence = false;
    return [0, { guard }];
  }

  /** copyAtStart.sh */
  copyAtStart(): ScriptResult {
    return this.raft?.wasOpened && this.hasFence ? [0, COPIED] : this.copy();
  }

  /** carry.sh */
  copy(): ScriptResult {
    if (this.file.isOpen) return [36, { problem: "source-changed" }];
    if (this.raft?.wasOpened)
      return this.hasNewFiles() ? [25, { problem: "both-have-been-live" }] : [26, { carried: COPIED }];
    this.raft = { writes: [...this.file.writes] };
    this.copiedWrites = this.file.writes.length;
    [this.hasGuard, this.hasFence] = [false, true];
    return [0, COPIED];
  }

  /** rollbackAside.sh */
  rollBack(keepsWrites: boolean): ScriptResult {
    const { raft } = this;
    if (raft?.wasOpened && this.hasNewFiles()) return [27, { problem: "both-have-been-live" }];
    if (keepsWrites && raft?.isOpen) return [20, { problem: "server-running" }];
    const copiesBack = keepsWrites && raft !== undefined && raft.writes.length > this.copiedWrites;
    if (copiesBack && !this.hasFileTables) return [26, { problem: "tables-changed" }];
    if (copiesBack) this.file = { writes: [...raft.writes] };
    this.raft = undefined;
    this.hasGuard = this.hasFence = this.hasFileTables = false;
    return [0, { aside: "a", moved: raft ? 2 : 0, ...(copiesBack && { kept: 7 }) }];
  }

  private hasNewFiles(): boolean {
    return this.file.writes.length > this.copiedWrites;
  }
}
