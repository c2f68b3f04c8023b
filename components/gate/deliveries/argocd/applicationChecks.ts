import { docsPath } from "../../../config/commands.ts";
import { partsOf } from "../../../config/remedy.ts";
import { REPAIR_PAUSE } from "../../../release/argocd/brokenPause.ts";
import { PERMANENT_DIFF_ADVICE } from "../../../release/argocd/comparison.ts";
import { isPastStage } from "../../derived/progress.ts";
import type { ApplicationView, RunningApplication } from "./readApplication.ts";
import { withDelivery } from "../../checks/shared/withDelivery.ts";
import {
  fail,
  failIfAny,
  judgeObserved,
  notApplicable,
  pass,
  type Check,
  type Judgement,
} from "../../checks/check.ts";
import { UNLESS_SHARED } from "../../../release/deliveryAdvice.ts";

/**
 * Checks that this program can pause the Argo CD Application, and apply values through it. They run from the first
 * stage on, because most of their remedies need a commit.
 */
export const applicationChecks: readonly Check[] = [
  // See docs/adr/0017.
  {
    id: "application-parent",
    stage: "every",
    hazard: {
      ids: ["I38", "F53"],
      loss: "Argo CD syncs the old Helm values during the migration, and restarts the server while its data is being copied, or it cannot sync while OpenBao is down",
    },
    severity: "block",
    waivable: true,
    examines: "the ApplicationSet or parent Application that creates the server's Argo CD Application",
    judge: beforePause(
      "nothing undoes this program's changes to the Application",
      ({ name, putBackBy, diffPutBackBy }, expected) => {
        const owner = putBackBy ?? diffPutBackBy;
        if (owner === undefined) return pass(name, expected);
        const found =
          putBackBy === undefined
            ? `${owner.name} would keep this program from switching off the server-side diff of ${name}. That diff calls the admission webhooks of all its objects before each sync, so one that needs OpenBao would fail the sync that ends an outage`
            : `${owner.name} would switch the automatic sync of ${name} on again`;
        return fail(found, expected, [
          ...partsOf(owner.remedy),
          "Commit that change, and wait until it is applied.",
        ]);
      },
    ),
    remedy: `Make the ApplicationSet or parent Application ignore the sync policy and the compare options (${docsPath("delivery.md#argo-cd")}).`,
  },
  // See argo-cd.readthedocs.io, Helm value precedence.
  {
    id: "application-parameters",
    stage: "every",
    hazard: { ids: ["F107"], loss: "the Helm values for Raft have no effect, or only a part of them has" },
    severity: "block",
    waivable: false,
    examines: "helm.parameters and helm.fileParameters of the server's Argo CD Application",
    judge: beforePause(
      "no Helm parameter sets a value that the migration changes",
      ({ parameters }, expected) =>
        failIfAny(
          parameters.map((name) => `the parameter ${name}`),
          "none",
          expected,
        ),
    ),
    remedy:
      "Move these settings from the Application's Helm parameters to its values, because parameters override all values.",
  },
  // See docs/adr/0017.
  {
    id: "application-synced",
    stage: "every",
    hazard: {
      ids: ["F108"],
      loss: "step pause refuses, because the sync that switches to Raft would also apply changes that nobody has synced yet",
    },
    severity: "block",
    waivable: true,
    examines:
      "the conditions of the server's Argo CD Application, and the sync status of the server's objects",
    judge: beforePause(
      "Argo CD reports the server's objects as Synced",
      ({ name, error, unsynced }, expected) =>
        error === undefined
          ? failIfAny(
              unsynced.map((object) => `${object} is not Synced`),
              name,
              expected,
            )
          : fail(`${name} reports ${error}`, expected, "Remove the cause of that error."),
    ),
    remedy: `Review the Application's diff in Argo CD. Sync it, unless it selects Raft. In that case, revert that commit. ${UNLESS_SHARED} ${PERMANENT_DIFF_ADVICE}`,
  },
  // See argo-cd.readthedocs.io, sync windows.
  {
    id: "application-windows",
    stage: "every",
    hazard: {
      ids: ["F109"],
      loss: "while such a window blocks syncs, the cutover cannot start, and a rollback leaves OpenBao stopped",
    },
    severity: "block",
    waivable: true,
    examines: "the sync windows of the Argo CD AppProject",
    judge: beforePause("every sync window of the Application allows manual syncs", ({ windows }, expected) =>
      failIfAny(windows, "no window blocks manual syncs", expected),
    ),
    remedy: "Set manualSync: true on these sync windows until stage land has ended.",
  },
  // See docs/adr/0017.
  {
    id: "application-paused",
    stage: "every",
    hazard: { ids: ["F53"], loss: "the stage stops at its first step" },
    severity: "block",
    waivable: false,
    alsoRollback: true,
    examines: "the sync policy and the last operation of the paused Argo CD Application",
    judge: untilVerified("no sync by anyone else until stage land", (view, expected) => {
      if (!view.isPaused) return notApplicable("the Application is not paused");
      return view.broken === undefined
        ? pass("none", expected)
        : fail(view.broken.why, expected, view.broken.remedy);
    }),
    remedy: REPAIR_PAUSE,
  },
];

/** After stage verify the user merges the values, and may sync them. */
function untilVerified(
  expected: string,
  judge: (view: ApplicationView, expected: string) => Judgement,
): Check["judge"] {
  return withDelivery("argocd", (state) =>
    isPastStage(state, "verify")
      ? notApplicable("this program applies no more values")
      : judgeObserved(state.application, expected, (view) =>
          view === undefined
            ? notApplicable("no Application with a Helm source was found")
            : judge(view, expected),
        ),
  );
}

function beforePause(
  expected: string,
  judge: (view: RunningApplication, expected: string) => Judgement,
): Check["judge"] {
  return untilVerified(expected, (view) =>
    view.isPaused ? notApplicable("this program has paused the Application") : judge(view, expected),
  );
}
