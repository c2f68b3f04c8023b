import type { RemedyPart } from "../../config/remedy.ts";

/**
 * The states that the diagnosis distinguishes. The less obvious ones are:
 * - `unknown`: the server is slow or unreachable from here. It may still be serving its clients.
 * - `hanging`: the server runs, but is known to answer nobody.
 * - `cut-off`: the server answers, but cannot exchange Raft's messages with the other servers.
 * - `empty`: the server runs, but has found no initialised store.
 * - `lost-quorum`: so many servers have lost their Raft data that the others cannot elect a leader.
 * - `split`: the servers belong to different Raft clusters.
 * - `stopped`: this program has stopped or sealed the server, and has not finished yet.
 * - `breaks-on-restart`: the server is available, but its next pod would not open the store.
 * - `no-endpoint`: the server is available, but not through the Service for the active node.
 * - `second-store`: the server runs on an initialised PebbleDB or Raft store, while the data is still in file
 *   storage.
 * - `old-values`: the data is on Raft, and somebody has applied the Helm values from before the migration.
 */
export type DiagnosedState =
  | "available"
  | "unknown"
  | "hanging"
  | "cut-off"
  | "sealed"
  | "crashing"
  | "not-running"
  | "empty"
  | "no-leader"
  | "lost-quorum"
  | "split"
  | "stopped"
  | "breaks-on-restart"
  | "no-endpoint"
  | "second-store"
  | "old-values";

/** What state a server is in, why, and what to do about it. */
export interface Finding {
  readonly state: DiagnosedState;
  /** The cause of the state, as a clause that can follow a colon and has no full stop. */
  readonly cause: string;
  /** Tells the user that the data is intact, and which actions to avoid. It is shown right after the cause. */
  readonly warning?: string;
  /** Sentences that report what was observed, such as log lines and events. */
  readonly evidence: readonly string[];
  /**
   * The instructions and commands that fix the problem. Empty if there is nothing to do, or if the next run
   * fixes it.
   */
  readonly remedy: readonly RemedyPart[];
  /** Set if the server is sealed, and nothing speaks against sending it the unseal key. */
  readonly acceptsKey?: true;
  /** Set if the state is `stopped`, and only time and the unseal key are needed to end the outage. */
  readonly needsNoRun?: true;
  /** Set if more than this program's own request shows that the server does not answer. */
  readonly hangs?: true;
  /** Set if the server continues without a restart once the cause is removed. */
  readonly endsByItself?: true;
  /** Set if neither time nor an unseal key can give the cluster a leader. */
  readonly staysDown?: true;
  /** Set if a server's post-unseal setup fails. No run can remove that cause, so the remedy applies during a run, too. */
  readonly failsSetup?: true;
}

export interface Diagnosis extends Finding {
  /** Whether a server answers clients from the current data. Null if that cannot be determined. */
  readonly served: boolean | null;
  /** The time (RFC 3339) at which this program stopped the server, if that is why OpenBao is unavailable. */
  readonly since?: string;
  /** Why this release does not migrate the server, healthy or not, as a clause without a full stop. */
  readonly refusal?: string;
}
