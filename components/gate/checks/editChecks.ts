import { docsPath } from "../../config/commands";
import { reaches, type MigrationConfig } from "../../config/configSchema";
import { deliveryOf } from "../../release/deliveryOf";
import { diagnose } from "../diagnosis/diagnosis";
import {
  endsOutage,
  hasLanded,
  hasValuesAheadOfStop,
  isDataMigrated,
  isPastStage,
} from "../derived/progress";
import type { ClusterState } from "../read/clusterState";
import { fail, judgeObserved, notApplicable, pass, type Check } from "./check";

/** Checks that applying the chart changes only what the preview shows. The steps repeat this before each apply. */
export const editChecks: readonly Check[] = [
  {
    id: "live-edits",
    stage: "every",
    hazard: {
      ids: ["F102"],
      loss: "the migration applies the chart, which undoes these edits, and a rollback does not bring them back",
    },
    severity: "block",
    waivable: false,
    alsoRollback: true,
    // The remedy of the first is a sync, which would undo the edits.
    explains: ["application-synced", "version-target", "immutable-fields"],
    observe:
      "the live objects of the release, compared with what the next apply of the chart would make of them",
    judge: (state, config) => {
      const expected = "no edit in the cluster that the Helm values lack";
      // The server would not survive a restart now. Only a step may refuse, because it can take the values back.
      if (hasValuesAheadOfStop(state)) return pass("the values for Raft are applied already", expected);
      if (endsOutage(state, config) || diagnose(state, config).served !== true)
        return notApplicable("OpenBao is not available");
      if (!isApplyAhead(state, config)) return notApplicable("the chart is not applied next");
      return judgeObserved(state.lostEdits, expected, (lost) =>
        lost === undefined ? pass("none", expected) : fail(lost.why, expected, lost.remedy),
      );
    },
    remedy: `Add the Helm values that the finding shows, or give the edits up with the config key discardEdits (${docsPath("delivery.md#edits-that-the-helm-values-lack")}).`,
  },
];

function isApplyAhead(state: ClusterState, config: MigrationConfig): boolean {
  if (hasLanded(state)) return false;
  if (config.rollback !== false) return isDataMigrated(state);
  if (!isPastStage(state, "replicas")) return true;
  // Flux upgrades the release once more when stage land resumes it.
  return reaches(config.stage, "land") && deliveryOf(config).patched !== undefined;
}
