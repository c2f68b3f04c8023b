import type { RemedyPart } from "../../config/remedy";

/**
 * - `unknown`: the server is slow or out of reach. It may well serve its clients.
 * - `empty`: it runs, but has found no initialised store.
 * - `stopped`: this program has stopped or sealed it, and has not finished.
 * - `breaks-on-restart`: it serves, but its next pod would not open the store.
 * - `second-store`: it runs on an initialised PebbleDB or Raft store, beside the file storage that has the data.
 * - `old-values`: after stage land, the Helm values select another storage than Raft again.
 */
export type ServerState =
  | "available"
  | "unknown"
  | "sealed"
  | "crashing"
  | "not-running"
  | "empty"
  | "no-leader"
  | "stopped"
  | "breaks-on-restart"
  | "second-store"
  | "old-values";

/** What state a server is in, why, and what to do about it. */
export interface Finding {
  readonly state: ServerState;
  /** A clause that can follow a colon, without a full stop. */
  readonly cause: string;
  /** Tells the user that the data is intact, and which actions to avoid. It is shown right after the cause. */
  readonly warning?: string;
  /** Sentences with what was seen, such as log lines and events. */
  readonly evidence: readonly string[];
  /** Empty if there is nothing to do, or if the next run does it. */
  readonly remedy: readonly RemedyPart[];
}

export interface Diagnosis extends Finding {
  /** Whether a server answers clients from the current data. Null if that cannot be told. */
  readonly served: boolean | null;
  /** When this program stopped the server, if that is why clients are not served. RFC 3339. */
  readonly since?: string;
}
