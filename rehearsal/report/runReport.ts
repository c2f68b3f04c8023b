import { decisiveClaims, type Claim } from "../claims/claim.ts";
import type { Availability } from "../load/loadLog.ts";

/** Everything that a report shows, as plain data. Numbers that were not measured are NaN (null once in JSON). */
export interface RunReport {
  readonly title: string;
  /** An RFC 3339 timestamp, like all times in the report. */
  readonly startedAt: string;
  readonly endedAt: string;
  readonly keys: number;
  readonly seed: string;
  /** The verdict is "passed" only if every assertion holds, except those marked `isAim`. */
  readonly claims: readonly Claim[];
  /** Measured numbers with their goals; they do not decide whether the run has passed. */
  readonly measures?: readonly { readonly what: string; readonly aim: string; readonly seen: string }[];
  readonly versions: Readonly<Record<string, string>>;
  readonly machine: string;
  /**
   * The cluster on which the rehearsal ran: kind, a context of the user's, or the cluster that it built
   * itself.
   */
  readonly cluster?: string;
  /** The checks that this rehearsal skipped. */
  readonly notChecked?: readonly string[];
  readonly stages: readonly ReportStage[];
  /** The result lines of the preflight checks, stage by stage. */
  readonly gate: readonly string[];
  readonly peers: readonly ReportPeer[];
  readonly clusterId: { readonly before: string; readonly after: string };
  /** Counts and digests of the comparison of OpenBao's content before and after the migration. */
  readonly inventory: Readonly<Record<string, number | boolean | string | readonly string[]>>;
  /** The lines before `lastLine`, which count the items that were read through the API and say what was not compared. */
  readonly comparison?: readonly string[];
  /** How many storage entries were copied, or else how many items were compared, and how many were lost. Absent if a stage failed. */
  readonly lastLine?: string;
  readonly manifest: {
    readonly entries: number;
    readonly digest: string;
    readonly seconds: number;
    readonly keysPerSecond: number;
  };
  readonly outage: ReportOutage;
  /** The number of write attempts over time, counted by their end time in buckets of equal length. */
  readonly availability: readonly Availability[];
  readonly failoverSeconds: number;
  /**
   * Present if the rehearsal imitated a production stack (`--like`): that stack, and the properties of its
   * server that were not rehearsed.
   */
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
  /** The summary of changes that `pulumi up` reported. */
  readonly summary: string;
  /** Number of client requests that still failed after their retries. */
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
  /**
   * Number of writes that were lost as announced, by a rollback that discards writes or by restoring a
   * snapshot file. @default none
   */
  readonly givenUp?: number;
  readonly wrong: number;
}

export interface ReportEvent {
  readonly time: string;
  readonly step: string;
  readonly beat: string;
}

/**
 * Returns "passed" only if there is at least one assertion, all assertions except those marked `isAim` hold,
 * and no acknowledged write is lost or changed. A run without any acknowledged write meets the last
 * condition.
 */
export function verdict(report: RunReport): "passed" | "failed" {
  const { acknowledged, lost, wrong } = report.outage;
  const claims = decisiveClaims(report.claims);
  const allClaimsHold = claims.length > 0 && claims.every((claim) => claim.holds);
  const noWriteLost =
    (lost === 0 && wrong === 0) || (acknowledged === 0 && Number.isNaN(lost) && Number.isNaN(wrong));
  return allClaimsHold && noWriteLost ? "passed" : "failed";
}
