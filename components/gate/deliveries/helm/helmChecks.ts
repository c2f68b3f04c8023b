import { notApplicable, fail, judgeObserved, failIfAny, unclear, type Check } from "../../checks/check";
import { valueOr } from "../../read/observed";
import { isPastStage } from "../../progress";
import { reviewRevision } from "../../../release/helm/plainHelmRelease";
import { docsPath, helm } from "../../../config/commands";
import { deliveryOf } from "../../../release/deliveryOf";
import { isRecent } from "./readHelm";
import { helmReleaseOf } from "../../../release/release";

/** Checks that this program can safely upgrade a release that was installed with plain Helm. */
export const helmChecks: readonly Check[] = [
  {
    id: "no-other-upgrade",
    stage: "every",
    hazard: {
      ids: ["F53"],
      loss: "the stage stops at its first step, or continues with Helm values that nobody has reviewed",
    },
    severity: "block",
    waivable: false,
    observe:
      "the Helm revisions of the release since this program paused it for the cutover, and who created them",
    judge: (state, config) => {
      const expected = "no Helm upgrade by anyone else until stage land";
      // An unreadable Helm history does not fail this check, because the steps check the history again.
      const foreign = valueOr(state.helm, undefined)?.foreign;
      return foreign === undefined || isPastStage(state, "verify")
        ? notApplicable("no Helm upgrade by anyone else was found")
        : fail(
            `somebody else upgraded the Helm release: revision ${foreign}`,
            expected,
            reviewRevision(config, foreign),
          );
    },
    remedy: `Review the values of that revision, and accept it (${docsPath("troubleshooting.md#somebody-changed-the-release")}).`,
  },
  // See docs/adr/0009.
  {
    id: "helm-renders-same",
    stage: "cutover",
    hazard: {
      ids: ["F102", "F54"],
      loss: "the upgrade to Raft changes more than the storage, for example because a post-renderer or a subchart is missing",
    },
    severity: "block",
    waivable: true,
    observe:
      "the output of `helm upgrade --dry-run=server` with the recorded chart and values, compared with the recorded manifest",
    judge: ({ helm: helmView, release }, config) => {
      if (deliveryOf(config).upgradedRelease === undefined)
        return notApplicable("the config key delivery is not helm");
      const expected =
        "Helm 3.13 or newer, and an upgrade with the recorded chart and values that changes nothing";
      return judgeObserved(helmView, expected, (view) => {
        if (view === undefined) return notApplicable("the config key delivery is not helm");
        if (view.subcharts.length > 0)
          return fail(
            `the chart has subcharts (${view.subcharts.join(", ")}), which Helm does not record`,
            expected,
          );
        if (view.version !== undefined && !isRecent(view.version))
          return fail(`Helm ${view.version} is on the PATH`, expected);
        if (view.changed !== undefined)
          return failIfAny(
            view.changed.map((one) => `${one} would change`),
            `Helm ${view.version} changes nothing`,
            expected,
          );
        // Helm refuses a dry run while a revision is pending, for example one that a killed run of this
        // program left behind.
        const isPausedByUs = valueOr(release, undefined)?.pausedByUs === true;
        return isPausedByUs
          ? notApplicable("this program has paused the release")
          : unclear(view.why ?? "the dry run of the upgrade was not made", expected);
      });
    },
    remedy: (config) => [
      "Install Helm 3.13 or newer. Run your usual Helm upgrade once, so that the recorded manifest is the one that you want. This shows it:",
      helm(["get", "manifest", helmReleaseOf(config).name]),
    ],
  },
];
