import { decisiveClaims, type Claim } from "../claims/claim";
import type { Availability } from "../load/loadLog";

/** Everything that a report shows, as plain data. Numbers that were not measured are NaN (null once in JSON). */
export interface RunReport {
  readonly title: string;
  /** RFC 3339, as every time here. */
  readonly startedAt: string;
  readonly endedAt: string;
  readonly keys: number;
  readonly seed: string;
  /** The verdict is "passed" when each of them holds, except those that are aims. */
  readonly claims: readonly Claim[];
  /** Measured numbers with their goals; they do not decide whether the run has passed. */
  readonly measures?: readonly { readonly what: string; readonly aim: string; readonly seen: string }[];
  readonly versions: Readonly<Record<string, string>>;
  readonly machine: string;
  /** Where it ran: on kind, on a context of the user's, or on the built cluster. */
  readonly cluster?: string;
  /** What was not checked there. */
  readonly notChecked?: readonly string[];
  readonly stages: readonly ReportStage[];
  /** Lines of the gate, in order. */
  readonly gate: readonly string[];
  readonly peers: readonly ReportPeer[];
  readonly clusterId: { readonly before: string; readonly after: string };
  /** Counts and digests of the inventory comparison. */
  readonly inventory: Readonly<Record<string, number | boolean | string>>;
  readonly manifest: {
    readonly entries: number;
    readonly digest: string;
    readonly seconds: number;
    readonly keysPerSecond: number;
  };
  readonly outage: ReportOutage;
  /** Writes by the time of their answer, in buckets of one length. */
  readonly availability: readonly Availability[];
  readonly failoverSeconds: number;
  /** Present for `--like`: the stack, and what of its server the source did not have. */
  readonly like?: { readonly stack: string; readonly notRehearsed: readonly string[] };
  readonly standIns: readonly string[];
  /** True if the options make OpenBao unavailable outside the cutover, too. */
  readonly hasPlannedOutages?: boolean;
  readonly journal: readonly ReportEvent[];
  /** Present if a stage failed. */
  readonly failure?: { readonly stage: string; readonly causes: readonly string[] };
  /** Present if the rehearsal failed. */
  readonly clusterLogs?: ClusterLogs;
}

/** The pod logs and events that were saved after a failure. */
export interface ClusterLogs {
  readonly folder: string;
  /** Slow image pulls, and logs that could not be saved. */
  readonly notes: readonly string[];
}

export interface ReportPeer {
  readonly nodeId: string;
  readonly address: string;
  readonly leader: boolean;
  readonly voter: boolean;
}

export interface ReportStage {
  readonly name: string;
  readonly startedAt: string;
  readonly endedAt: string;
  readonly previewSeconds: number;
  readonly upSeconds: number;
  /** What `pulumi up` says that it changed. */
  readonly summary: string;
  /** Of the client's requests, after their retries. */
  readonly failedRequests?: number;
}

export interface ReportOutage {
  /** Longest time between two acknowledged writes, or two answered reads. */
  readonly longestMs: number;
  readonly from: string;
  readonly to: string;
  readonly acknowledged: number;
  readonly failedWrites: number;
  readonly lost: number;
  /** Gone with a store that was given up, as the move had said: a rollback, or a snapshot at hand. @default none */
  readonly givenUp?: number;
  readonly wrong: number;
}

export interface ReportEvent {
  readonly time: string;
  readonly step: string;
  readonly beat: string;
}

/**
 * "passed" only when there are claims, all of them but the aims hold, and no acknowledged write is lost or wrong; where no client
 * wrote, there is none to lose.
 */
export function verdict(report: RunReport): "passed" | "failed" {
  const { acknowledged, lost, wrong } = report.outage;
  const claims = decisiveClaims(report.claims);
  const held = claims.length > 0 && claims.every((claim) => claim.holds);
  const kept =
    (lost === 0 && wrong === 0) || (acknowledged === 0 && Number.isNaN(lost) && Number.isNaN(wrong));
  return held && kept ? "passed" : "failed";
}
