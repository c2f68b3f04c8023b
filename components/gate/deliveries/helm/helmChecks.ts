import { notApplicable, fail, judgeObserved, failIfAny, unclear, type Check } from "../../checks/check.ts";
import { valueOr } from "../../read/observed.ts";
import { isPastStage } from "../../derived/progress.ts";
import { reviewRevision } from "../../../release/helm/plainHelmRelease.ts";
import { docsPath } from "../../../config/commands.ts";
import { deliveryOf } from "../../../release/deliveryOf.ts";
import { isRecent } from "./readHelm.ts";
import { blockedBySubcharts, UPGRADE_YOURSELF } from "../../../release/deliveryFacts.ts";

const INSTALL_HELM = "Install Helm 3.13 or newer, and put it first on your PATH.";
const RESTORE_CHART =
  "Upgrade the release to the chart with which the cutover began, and keep its present values.";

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
    explains: ["live-edits"],
    examines:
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
    examines:
      "the output of `helm upgrade --dry-run=server` with the recorded chart and values, compared with the recorded manifest",
    judge: ({ helm: helmView, release }, config) => {
      if (deliveryOf(config).upgradedRelease === undefined)
        return notApplicable("the config key delivery is not helm");
      const expected =
        "Helm 3.13 or newer, and an upgrade with the recorded chart and values that changes nothing";
      return judgeObserved(helmView, expected, (view) => {
        if (view === undefined) return notApplicable("the config key delivery is not helm");
        // The delivery must not change once this program has paused the release.
        const isPausedByUs = valueOr(release, undefined)?.pausedByUs === true;
        if (view.subcharts.length > 0)
          return fail(
            blockedBySubcharts(view.subcharts).found,
            expected,
            isPausedByUs ? RESTORE_CHART : UPGRADE_YOURSELF,
          );
        if (view.version !== undefined && !isRecent(view.version))
          return fail(`Helm ${view.version} is on the PATH`, expected, INSTALL_HELM);
        if (view.changed !== undefined) {
          const changes = view.changed.map((one) => `${one} would change`);
          return failIfAny(changes, `Helm ${view.version} changes nothing`, expected);
        }
        // Helm refuses a dry run while a revision is pending, for example one that a killed run of this
        // program left behind.
        if (isPausedByUs) return notApplicable("this program has paused the release");
        const why = view.why ?? "the dry run of the upgrade was not made";
        return unclear(why, expected, view.version === undefined ? INSTALL_HELM : undefined);
      });
    },
    remedy: (_config, _now, state) =>
      state !== undefined && valueOr(state.release, undefined)?.pausedByUs === true
        ? "Use the Helm version with which the cutover began. If the objects still differ and you accept that, waive this check."
        : [
            "Run your usual Helm upgrade once, and fix what it reports, so that Helm's record is up to date. If the finding stays, as it does with a post-renderer or with generated values, this program cannot upgrade the release for you.",
            ...UPGRADE_YOURSELF,
          ],
  },
];
