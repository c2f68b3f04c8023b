// Decides whether the server's data could be restored from one Velero Backup.
import { timeOf } from "../../../cluster/fields.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import { amount } from "../../../text/text.ts";
import type { VeleroView } from "../../read/backup/readVelero.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { fail, pass, unclear, type Judgement } from "../check.ts";
import { judgeAge } from "./judgeAge.ts";

/** Maximum age of a Velero backup. Two days allow a daily backup to miss one run. */
const VELERO_HOURS = 48;
/** The phases of a Backup that may still become Completed. */
const RUNNING = ["New", "Queued", "ReadyToStart", "InProgress", "WaitingForPluginOperations", "Finalizing"];

export function expectedBackup({ release }: MigrationConfig): string {
  return `a finished Velero backup, at most ${VELERO_HOURS} hours old, with the data of the claim data-${release}-0`;
}

/** The judgement has a remedy only if a new backup is not all that the user needs. */
export function judgeVeleroBackup(
  backup: VeleroView,
  state: ClusterState,
  config: MigrationConfig,
): Judgement {
  const { name, phase, lostLocation } = backup;
  const expected = expectedBackup(config);
  if (RUNNING.includes(phase))
    return fail(`${name} has not finished (${phase})`, expected, `Wait until ${name} is Completed.`);
  // One failed item anywhere makes a Backup PartiallyFailed. It counts if Velero names this claim among what it has stored.
  const namesClaim = backup.copies.some(({ isOfClaim }) => isOfClaim) || backup.snapshots.namesClaim;
  if (phase !== "Completed" && !(phase === "PartiallyFailed" && namesClaim))
    return fail(`${name} is ${phase}`, expected);
  if (lostLocation !== undefined)
    return fail(
      `${name} is stored at ${lostLocation}, which is Unavailable`,
      expected,
      "Repair that BackupStorageLocation, or take a backup to one that is Available.",
    );
  const age = judgeAge(state, backup.completedAt, VELERO_HOURS, name, expected);
  if (age.verdict !== "pass") return age;
  if ((timeOf(backup.expiresAt) ?? Infinity) <= (timeOf(state.takenAt) ?? 0))
    return fail(`${name} has expired, so Velero is about to delete it`, expected);
  const data = judgeData(backup, config, expected);
  return data.verdict === "pass"
    ? pass(`${age.found}, ${phase === "Completed" ? "" : `is ${phase}, but `}${data.found}`, expected)
    : data;
}

function judgeData(backup: VeleroView, config: MigrationConfig, expected: string): Judgement {
  const { name, copies, snapshots, claimExclusions } = backup;
  const claim = `the claim data-${config.release}-0`;
  const own = copies.filter(({ isOfClaim }) => isOfClaim);
  const stored = own.find(({ phase, isEmpty }) => phase === "Completed" && !isEmpty);
  if (stored !== undefined) return pass(`has a ${stored.kind} of ${claim}`, expected);
  if (own[0] !== undefined) {
    const { kind, phase } = own[0];
    return fail(
      `in ${name}, the ${kind} of ${claim} is ${phase === "Completed" ? "empty" : phase}`,
      expected,
    );
  }
  if (backup.predatesClaim) return fail(`${name} began before ${claim} was created`, expected);
  if (copies.length > 0)
    return fail(
      `${name} has the data of another claim that was also named data-${config.release}-0`,
      expected,
    );
  if (snapshots.namesClaim) return pass(`has a VolumeSnapshot of ${claim}`, expected);
  if (claimExclusions.length > 0) {
    const reasons = claimExclusions.join(", and ");
    const advice = `Remove what excludes ${claim}. Then take a new Velero backup of the namespace ${config.namespace} with its volumes.`;
    // The claim may have had other labels when the snapshots were taken.
    return snapshots.completed === 0
      ? fail(`${name} has no data of the server, because ${reasons}`, expected, advice)
      : unclear(`${name} may have no data of the server, because ${reasons}`, expected, advice);
  }
  if (snapshots.completed === 0) return fail(`${name} has no data of ${claim}`, expected);
  return judgeSnapshotCount(backup, claim, expected);
}

/** Passes if Velero had no reason to skip the claim, and took a snapshot for each claim that it includes. */
function judgeSnapshotCount({ name, snapshots }: VeleroView, claim: string, expected: string): Judgement {
  const { attempted, completed, errors, claims, doubts } = snapshots;
  const count = `has ${completed} of ${amount(attempted, "volume snapshot")}`;
  if (completed < attempted || errors > 0)
    return fail(`${name} ${count}, and ${amount(errors, "error")}`, expected);
  if (claims !== undefined && completed >= claims && doubts.length === 0)
    return pass(`${count}, one for each of ${amount(claims, "bound claim")}`, expected);
  const counted = claims === undefined ? "claims that could not be counted" : amount(claims, "bound claim");
  return unclear(
    `${[`${name} ${count} for ${counted}`, ...doubts].join(", and ")}, so ${claim} may be missing`,
    expected,
    `Check in the details of ${name} that it has a snapshot of ${claim}, and then waive this check. Or take a Velero backup that copies the volume's files.`,
  );
}
