import { fail, failIfAny, notApplicable, pass, judgeExisting, type Check } from "../../checks/check.ts";
import { isDataMigrated, isPastStage } from "../../derived/progress.ts";
import type { ReleaseView } from "../../read/readRelease.ts";
import { kubectl } from "../../../config/commands.ts";
import { waive } from "../../waivers.ts";
import { helmReleaseOf } from "../../../release/release.ts";
import { withFlux } from "../../checks/shared/withDelivery.ts";
import { judgeDryRuns } from "../../checks/cluster/admissionChecks.ts";
import { snippetOf } from "../../../config/remedy.ts";
import { EXEMPT_RELEASE } from "../../../release/flux/fluxPause.ts";
import { toYaml } from "../../../text/toYaml.ts";

/**
 * Checks for other tools that write the HelmRelease fields that this program changes. Most of these tools are
 * detected from `metadata.managedFields`.
 */
export const fieldChecks: readonly Check[] = [
  // See kubernetes.io, server-side apply, conflicts.
  {
    id: "field-owners",
    stage: "every",
    hazard: {
      ids: ["I1", "F53"],
      loss: "a tool that is not paused restores the old Helm values, or this program overwrites that tool's changes",
    },
    severity: "block",
    waivable: true,
    alsoRollback: true,
    examines:
      "the owners (metadata.managedFields) of each HelmRelease field that this program writes. Once this program has suspended the HelmRelease, they are compared with the owners that it recorded at that time",
    judge: withFlux((state, config) => {
      const expected =
        "the HelmRelease fields that this program changes are written only by Flux or by hand (kubectl, flux), and only by this program once it has suspended the HelmRelease";
      if (!config.rollback && isPastStage(state, "land"))
        return notApplicable("the migration has completed stage land");
      return judgeExisting(state.release, "the release", expected, (release) =>
        failIfAny(release.fieldConflicts, describeTakenFields(release), expected),
      );
    }),
    remedy: (config, now) => {
      const { name, namespace } = helmReleaseOf(config);
      return [
        "Stop the tool that the finding names. This shows the fields that it manages:",
        kubectl(["get", "helmrelease", name, "-o", "yaml", "--show-managed-fields"], { namespace }),
        "If that tool never writes by itself, waive this check:",
        waive("field-owners", "That tool never writes by itself", config, now),
      ];
    },
  },
  // See fluxcd.io helmreleases, suspend; kubernetes.io, server-side apply.
  {
    id: "resumed-by-git",
    stage: "cutover",
    hazard: {
      ids: ["F69"],
      loss: "in stage land, Flux starts a Helm upgrade before the program has checked that Git keeps the new values",
    },
    severity: "block",
    waivable: true,
    examines: "whether the HelmRelease in Git sets spec.suspend: false, according to metadata.managedFields",
    judge: withFlux(({ release }) => {
      const expected = "Git does not set spec.suspend to false";
      return judgeExisting(release, "the release", expected, ({ resumedByGit, pausedByUs }) => {
        if (pausedByUs) return notApplicable("this program has paused the release");
        return resumedByGit
          ? fail("Git sets spec.suspend: false on the HelmRelease", expected)
          : pass("Git does not set spec.suspend", expected);
      });
    }),
    remedy: "Remove the line suspend: false from the HelmRelease in Git. Flux behaves the same without it.",
  },
  // See github.com/devantler-tech/platform cluster-policies/flux.
  {
    id: "pause-admitted",
    stage: "cutover",
    hazard: {
      ids: ["F54"],
      loss: "if the upgrade to Raft fails, Flux rolls it back and starts the old server on the old storage",
    },
    severity: "block",
    waivable: true,
    examines:
      "a dry run of the patch that suspends the HelmRelease and turns off Flux's remediation, and whether the API server alters that patch",
    judge: withFlux((state) => {
      const expected = "the patch that suspends the HelmRelease is admitted unchanged";
      if (isDataMigrated(state)) return notApplicable("the server is already on Raft");
      return judgeDryRuns(state, ["pause"], expected, (views) =>
        views.length === 0 ? notApplicable("there is no HelmRelease") : pass("admitted", expected),
      );
    }),
    remedy: (config) => {
      const { name, namespace } = helmReleaseOf(config);
      const resources = { kinds: ["HelmRelease"], namespaces: [namespace], names: [name] };
      const expression = `request.namespace != '${namespace}' || request.name != '${name}'`;
      return [
        EXEMPT_RELEASE,
        "In a rule of Kyverno, add this entry to the list exclude.any. If the rule's exclude has another form, turn that into an entry of the list, too:",
        snippetOf(toYaml([{ resources }])),
        "In a policy that is written in CEL, add this entry to the list spec.matchConditions:",
        snippetOf(toYaml([{ name: "openbao-raft-migration", expression }])),
        "If the finding names another rule, such as one against spec.suspend, exempt the HelmRelease from that rule. If the policies come from Git, change them there.",
      ];
    },
  },
];

/**
 * Describes which Helm values this program takes over from other field managers with a forced server-side
 * apply.
 */
function describeTakenFields({ takenFrom, pausedByUs }: ReleaseView): string {
  const verb = pausedByUs ? "taken from" : "will be taken from";
  const descriptions = takenFrom.map(({ manager, values }) => `${verb} ${manager}: ${values.join(", ")}`);
  return descriptions.length === 0
    ? "no other field manager owns a value that this program writes"
    : descriptions.join("; ");
}
