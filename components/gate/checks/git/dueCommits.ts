// Tells which stage still has to commit, and from when on a finding about those commits blocks a run.
import { posix } from "node:path";
import { VALUES_KEYS, type SharedFile } from "../../../checkout/sharedFiles.ts";
import { reaches, type MigrationConfig } from "../../../config/configSchema.ts";
import { hasLanded, hasLeftOldStore, migrationHasBegun, migrationIn } from "../../derived/progress.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import type { SharingView } from "../../read/readSharing.ts";
import { judgeObserved, notApplicable, type Judgement } from "../check.ts";

export type CommittingStage = "land" | "harden";
type CommittedFile = Pick<SharedFile, "key" | "file">;

/** Returns the stage whose commits have not been applied yet, if there is one. */
export function dueCommits(
  state: ClusterState,
  { harden, stage }: MigrationConfig,
): CommittingStage | undefined {
  if (!hasLanded(state)) return "land";
  const changesValues = stage === "harden" && (harden?.seal ?? harden?.shares) !== undefined;
  const isDone = migrationIn(state).step("seal-values").hasPassed;
  return changesValues && !isDone ? "harden" : undefined;
}

/**
 * A finding blocks from the first stage on, because Git is easiest to change before the cutover pauses the delivery.
 * After that, and if the search has failed, it blocks only the stage that commits.
 */
export function warnUntilDue(
  judgement: Judgement,
  state: ClusterState,
  { stage }: MigrationConfig,
  due: CommittingStage,
): Judgement {
  const isUnknown = judgement.verdict === "unknown";
  const mayWait = (migrationHasBegun(state) || isUnknown) && !reaches(stage, due);
  return mayWait || (isUnknown && awaitsMerge(state, due, []))
    ? { ...judgement, isOnlyWarning: true }
    : judgement;
}

/** For what stage land refuses by itself. It blocks only a run that would begin the cutover, and warns in all others. */
export function blockOnlyCutover(
  judgement: Judgement,
  state: ClusterState,
  { stage }: MigrationConfig,
): Judgement {
  return reaches(stage, "cutover") && !hasLeftOldStore(state)
    ? judgement
    : { ...judgement, isOnlyWarning: true };
}

/** Returns true if an earlier run has already committed to these files, and only the merge is left. */
export function awaitsMerge(
  state: ClusterState,
  stage: CommittingStage,
  shared: readonly CommittedFile[],
): boolean {
  const { step } = migrationIn(state);
  if (stage === "harden")
    return step("seal-values").all.some(({ observed }) => observed.merge?.stage === "harden");
  const { branch, files } = step("land-git").result?.observed ?? {};
  // Releases up to 1.4.0 have not recorded the files.
  const isWritten = ({ key, file }: CommittedFile): boolean =>
    !Array.isArray(files) ||
    key === "keySecret" ||
    files.some((one) => posix.normalize(String(one)) === file);
  return branch !== undefined && shared.every(isWritten);
}

export function hasValues({ key }: CommittedFile): boolean {
  return VALUES_KEYS.some((one) => one === key);
}

export function withSharing(
  state: ClusterState,
  expected: string,
  judge: (view: SharingView) => Judgement,
): Judgement {
  // The check git-checkout reports a folder that is not a repository.
  if (state.checkout.known && state.checkout.value?.folder !== "repository")
    return notApplicable("there is no repository");
  return judgeObserved(state.sharing, expected, (view) =>
    view === undefined ? notApplicable("there is no repository") : judge(view),
  );
}
