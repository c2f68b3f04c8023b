// These checks keep the commits of one cluster's migration from reaching another cluster.
import { posix } from "node:path";
import { describeSharing, VALUES_KEYS, type SharedFile } from "../../../checkout/sharedFiles";
import { at } from "../../../cluster/fields";
import { isEntryOf, lastDone } from "../../../cluster/journal";
import { setConfig } from "../../../config/commands";
import { reaches, type MigrationConfig } from "../../../config/configSchema";
import { askToSet } from "../../../config/remedy";
import { hasLanded, migrationHasBegun } from "../../derived/progress";
import type { ClusterState } from "../../read/clusterState";
import { valueOr } from "../../read/observed";
import type { SharingView } from "../../read/readSharing";
import { fail, judgeObserved, notApplicable, pass, type Check, type Judgement } from "../check";
import { listInApplication, SHARED_FILES_CHECK, sharingRemedy } from "./sharingRemedy";

const BEFORE_THE_MERGE =
  "Your branch has these commits already. Merge it only if each of those readers is disposable or has been migrated.";

export const sharingChecks: readonly Check[] = [
  {
    id: SHARED_FILES_CHECK,
    stage: "every",
    hazard: {
      ids: ["F121"],
      loss: "the merge changes the other clusters too. A server that gets the values for Raft without having been migrated starts empty at its next restart",
    },
    severity: "block",
    waivable: true,
    examines:
      "the Kustomize files, Flux Kustomizations, Applications and ApplicationSets in the checkout and in this cluster",
    judge(state, config) {
      const due = dueCommits(state, config);
      if (due === undefined) return notApplicable("nothing more is committed");
      const expected = "files that only this cluster reads";
      const judgement = withSharing(state, expected, (view) => {
        const shared = due === "land" ? view.shared : view.shared.filter(hasValues);
        if (shared.length === 0) return pass("no other reader in this repository", expected);
        const found = describeSharing(shared).join("; ");
        if (awaitsMerge(state, due, shared))
          return { ...fail(found, expected, BEFORE_THE_MERGE), isOnlyWarning: true };
        const isPaused = due === "land" && migrationHasBegun(state);
        return fail(
          found,
          expected,
          sharingRemedy({ ...view, shared }, config, { now: state.takenAt, isPaused }),
        );
      });
      return warnUntilDue(judgement, state, config, due);
    },
    remedy:
      "Name files that only this cluster reads in the config key git, as the finding shows. If the other clusters are disposable or already migrated, waive this check.",
  },
  {
    id: "patch-applied",
    stage: "every",
    hazard: {
      ids: ["F69"],
      loss: "the values that stage land commits would not reach this server, so Flux or Argo CD would keep asking for the old ones",
    },
    severity: "block",
    waivable: true,
    examines:
      "the kustomization that lists git.patch or is going to, or the values files of the Argo CD Application, about which it only warns",
    judge(state, config) {
      const due = dueCommits(state, config);
      if (due !== undefined && config.git?.values !== undefined) return judgeValuesFile(state);
      if (config.git?.patch === undefined || config.git.helmRelease === undefined || due === undefined)
        return notApplicable("no Kustomize patch is committed");
      const expected = "a patch in the overlay through which this cluster reads the HelmRelease";
      const judgement = withSharing(state, expected, ({ strayListing, overlay }) =>
        strayListing === undefined
          ? pass("nothing shows that this cluster would miss the patch", expected)
          : fail(
              `git.patch belongs to ${strayListing}, which is not this cluster's overlay for the HelmRelease`,
              expected,
              overlay && [
                `This cluster reads ${overlay.kustomization}. Name a patch there:`,
                setConfig({ "git.patch": overlay.patch }),
              ],
            ),
      );
      return warnUntilDue(judgement, state, config, due);
    },
    remedy: [
      "If you have just made the overlay, merge it, and let Flux apply the new spec.path of the Kustomization.",
      ...askToSet("git.patch", "a file in the folder of this cluster's overlay"),
    ],
  },
];

/** It only warns, because stage land resumes Argo CD only after Argo CD itself has found the values in Git. */
function judgeValuesFile(state: ClusterState): Judgement {
  const view = valueOr(state.sharing, undefined);
  if (view?.application === undefined)
    return notApplicable("no Argo CD Application is known to read the file");
  // The check shared-files reports another server's file, which this Application must not be told to read.
  if (view.shared.some(hasValues)) return notApplicable("the file has other readers");
  const expected = "a values file that the server's Application reads";
  if (view.unreadValues === undefined)
    return pass("nothing shows that Argo CD would miss the file", expected);
  const found = `Application ${view.application} does not read ${view.unreadValues}, which git.values names`;
  const remedy = `If that file is not meant for this server, correct git.values. Otherwise the Application has to read it. ${listInApplication(view)}`;
  return { ...fail(found, expected, remedy), isOnlyWarning: true };
}

type CommittingStage = "land" | "harden";

/** Returns the stage whose commits have not been applied yet, if there is one. */
function dueCommits(state: ClusterState, { harden, stage }: MigrationConfig): CommittingStage | undefined {
  if (!hasLanded(state)) return "land";
  const changesValues = stage === "harden" && (harden?.seal ?? harden?.shares) !== undefined;
  const isDone = valueOr(state.journal, []).some(isEntryOf("seal-values", "done", "found"));
  return changesValues && !isDone ? "harden" : undefined;
}

/**
 * A finding blocks from the first stage on, because Git is easiest to change before the cutover pauses the delivery.
 * After that, and if the search has failed, it blocks only the stage that commits.
 */
function warnUntilDue(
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

/** Returns true if an earlier run has already committed to these files, and only the merge is left. */
function awaitsMerge(state: ClusterState, stage: CommittingStage, shared: readonly SharedFile[]): boolean {
  const journal = valueOr(state.journal, []);
  if (stage === "harden")
    return journal.some((entry) => at(entry, "observed", "merge", "stage") === "harden");
  const { branch, files } = lastDone(journal, "land-git")?.observed ?? {};
  // Releases up to 1.4.0 have not recorded the files.
  const isWritten = ({ key, file }: SharedFile): boolean =>
    !Array.isArray(files) ||
    key === "keySecret" ||
    files.some((one) => posix.normalize(String(one)) === file);
  return branch !== undefined && shared.every(isWritten);
}

function hasValues({ key }: SharedFile): boolean {
  return VALUES_KEYS.some((one) => one === key);
}

function withSharing(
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
