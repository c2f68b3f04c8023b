// These checks keep the commits of one cluster's migration from reaching another cluster.
import { describeSharing } from "../../../checkout/sharedFiles.ts";
import { docsPath } from "../../../config/commands.ts";
import { migrationHasBegun } from "../../derived/progress.ts";
import { valueOr } from "../../read/observed.ts";
import { waive } from "../../waivers.ts";
import { fail, notApplicable, pass, shortList, type Check } from "../check.ts";
import { awaitsMerge, dueCommits, hasValues, warnUntilDue, withSharing } from "./dueCommits.ts";
import { SHARED_FILES_CHECK, sharingRemedy } from "./sharingRemedy.ts";

export const UNSEEN_READERS_CHECK = "unseen-readers";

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
    id: UNSEEN_READERS_CHECK,
    stage: "every",
    hazard: {
      ids: ["F121"],
      loss: "if another cluster reads these files, its server gets the values for Raft without having been migrated, and starts empty at its next restart",
    },
    severity: "block",
    waivable: true,
    skippedInOutage: true,
    examines:
      "manifests in the checkout that cannot be parsed, the generators of ApplicationSets, and whether Git has this cluster's root Kustomization or Application",
    judge(state, config) {
      const due = dueCommits(state, config);
      if (due === undefined) return notApplicable("nothing more is committed");
      // The check shared-files reports a search that has failed.
      const view = valueOr(state.sharing, undefined);
      const doubtful = view?.doubtful.filter((one) => due === "land" || hasValues(one)) ?? [];
      // With the verdict "pass", a change in Git would turn the user's answer into a waiver that has to be removed.
      if (doubtful.length === 0) return notApplicable("the search for other readers has left nothing open");
      const files = shortList([...new Set(doubtful.map(({ file }) => file))]);
      const reasons = [...new Set(doubtful.flatMap(({ doubts }) => doubts))].join("; ");
      const judgement = fail(
        `it is not known who else reads ${files}: ${reasons}`,
        "files that only this cluster reads",
      );
      return awaitsMerge(state, due, doubtful)
        ? {
            ...judgement,
            remedy:
              "Your branch has these commits already. Merge it only if no other cluster reads those files, unless it is disposable or has been migrated.",
            isOnlyWarning: true,
          }
        : warnUntilDue(judgement, state, config, due);
    },
    remedy: (config, now) => [
      `If another cluster reads those files, first give this one files of its own (${docsPath("delivery.md#a-file-that-several-clusters-read")}). Once no other cluster reads them, record that:`,
      waive(UNSEEN_READERS_CHECK, "No other cluster reads these files", config, now),
    ],
  },
];
