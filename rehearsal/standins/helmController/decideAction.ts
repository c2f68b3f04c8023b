import {
  activeRemediation,
  remediationFor,
  type HelmReleaseSpec,
  type HelmReleaseStatus,
  type Snapshot,
} from "./helmRelease.ts";

/** The state of a release in Helm's storage, compared with the desired state in the HelmRelease. */
export type ReleaseState = "absent" | "locked" | "unmanaged" | "failed" | "outOfSync" | "drifted" | "inSync";

export interface Desired {
  chartName: string;
  chartVersion: string;
  configDigest: string;
}

/**
 * Determines the state of a release by comparing the latest revision in Helm's storage with the latest
 * revision that this controller recorded, and with the desired chart and values.
 */
export function releaseState(
  stored: Snapshot | undefined,
  recorded: Snapshot | undefined,
  desired: Desired,
): ReleaseState {
  if (!stored || stored.status === "uninstalled") return "absent";
  if (stored.status.startsWith("pending-")) return "locked";
  if (!recorded || recorded.version !== stored.version || recorded.digest !== stored.digest)
    return "unmanaged";
  if (stored.status === "failed") return "failed";
  const same =
    stored.chartName === desired.chartName &&
    stored.chartVersion === desired.chartVersion &&
    // Compare the recorded digest, which covers the composed values. Helm may drop null values when it stores
    // them.
    recorded.configDigest === desired.configDigest;
  return same ? "inSync" : "outOfSync";
}

export type Action = "install" | "upgrade" | "rollback" | "uninstall" | "unlock" | "correctDrift";

/**
 * The category of each action. One reconcile pass runs at most one action per category, and ends after a
 * remediation.
 */
export const kindOf: Record<Action, "release" | "remediate" | "unlock" | "correct"> = {
  install: "release",
  upgrade: "release",
  rollback: "remediate",
  uninstall: "remediate",
  unlock: "unlock",
  correctDrift: "correct",
};

export type Decision =
  | { kind: "act"; action: Action }
  | { kind: "done" }
  | { kind: "stalled"; reason: "RetriesExceeded" | "MissingRollbackTarget"; message: string };

/**
 * Decides the next action as Flux's helm-controller does, except that Helm tests and the RetryOnFailure
 * strategy are not supported.
 */
export function decideAction(
  state: ReleaseState,
  spec: HelmReleaseSpec,
  status: HelmReleaseStatus,
  forced: boolean,
  rollbackTarget: Snapshot | undefined,
): Decision {
  const act = (action: Action): Decision => ({ kind: "act", action });
  switch (state) {
    case "locked":
      return act("unlock");
    case "absent":
      return forced || !remediationFor("install", spec, status).exhausted
        ? act("install")
        : outOfRetries(spec, status);
    case "unmanaged":
      return act("upgrade");
    case "outOfSync":
      return forced || !remediationFor("upgrade", spec, status).exhausted
        ? act("upgrade")
        : outOfRetries(spec, status);
    case "drifted":
      return spec.driftDetection?.mode === "enabled" ? act("correctDrift") : { kind: "done" };
    case "inSync":
      return forced ? act("upgrade") : { kind: "done" };
    case "failed":
      return afterFailure(spec, status, forced, rollbackTarget);
  }
}

function afterFailure(
  spec: HelmReleaseSpec,
  status: HelmReleaseStatus,
  forced: boolean,
  rollbackTarget: Snapshot | undefined,
): Decision {
  const remediation = activeRemediation(spec, status);
  // A failure count of zero means that the values or the chart have changed since the failure, so the upgrade
  // is attempted again.
  if (!remediation || remediation.failures <= 0 || forced) return { kind: "act", action: "upgrade" };
  if (remediation.exhausted && !remediation.remediateLastFailure) return outOfRetries(spec, status);
  if (remediation.strategy === "uninstall") return { kind: "act", action: "uninstall" };
  if (rollbackTarget) return { kind: "act", action: "rollback" };
  return {
    kind: "stalled",
    reason: "MissingRollbackTarget",
    message:
      "Failed to perform remediation: missing target release for rollback: cannot remediate failed release",
  };
}

function outOfRetries(spec: HelmReleaseSpec, status: HelmReleaseStatus): Decision {
  return { kind: "stalled", reason: "RetriesExceeded", message: retriesExceeded(spec, status) };
}

/** Returns the message of the Stalled condition for a release that has no retries left. */
export function retriesExceeded(spec: HelmReleaseSpec, status: HelmReleaseStatus): string {
  const failures = activeRemediation(spec, status)?.failures ?? 0;
  return `Failed to ${status.lastAttemptedReleaseAction ?? "act"} after ${failures} attempt(s)`;
}

/** Returns the revision to roll back to: the newest successful revision before the latest one. */
export function rollbackTargetOf(history: Snapshot[]): Snapshot | undefined {
  return history.slice(1).find(({ status }) => status === "deployed" || status === "superseded");
}

const keptFailures = 5;

/**
 * Drops the history entries that are older than the rollback target. If there is no rollback target, keeps
 * the newest five.
 */
export function truncateHistory(history: Snapshot[]): Snapshot[] {
  const target = rollbackTargetOf(history);
  return target ? history.slice(0, history.indexOf(target) + 1) : history.slice(0, keptFailures);
}
