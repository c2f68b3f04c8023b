import { deliveryOf } from "../../release/deliveryOf";
import { fail, problems, notApplicable, pass, seenObject, type Check } from "./check";
import { isDone, observedStage } from "../progress";
import type { ReleaseView } from "../read/readRelease";

/** Who else owns what this program writes, by the API server's own record. */
export const fieldChecks: readonly Check[] = [
  {
    id: "field-owners",
    stage: "every",
    hazard: {
      ids: ["I1", "F53"],
      loss: "a tool that nobody pauses puts the old values back, or the program overwrites what it wrote",
    },
    severity: "block",
    waivable: true,
    alsoRollback: true,
    observe:
      "metadata.managedFields of the HelmRelease at each field that this program writes; since the pause, against the owners that it recorded",
    judge: (snapshot, config) => {
      const expected =
        "before the pause, nobody writes these fields but Flux and people; after it, nobody does";
      const { hasHelmRelease, who } = deliveryOf(config);
      if (!hasHelmRelease) return notApplicable(`${who} delivers`);
      if (!config.rollback && isDone(observedStage(snapshot), "land"))
        return notApplicable("the move has landed");
      return seenObject(snapshot.release, "the HelmRelease", expected, (release) =>
        problems(release.fieldConflicts, ownersWords(release), expected),
      );
    },
    remedy:
      "stop the tool that is named; kubectl get helmrelease NAME -n NAMESPACE -o yaml --show-managed-fields shows its fields. If it never writes by itself, waive this check",
    source: "kubernetes.io, server-side apply, conflicts",
  },
  {
    id: "resumed-by-git",
    stage: "cutover",
    hazard: {
      ids: ["F69"],
      loss: "in stage land, Flux starts a Helm upgrade before the program has checked that Git keeps the new values",
    },
    severity: "block",
    waivable: true,
    observe: "whether Git writes spec.suspend: false into the HelmRelease, by metadata.managedFields",
    judge: ({ release }, config) => {
      const expected = "Git does not set spec.suspend to false";
      const { hasHelmRelease, who } = deliveryOf(config);
      if (!hasHelmRelease) return notApplicable(`${who} delivers`);
      return seenObject(release, "the HelmRelease", expected, ({ resumedByGit, pausedByUs }) => {
        if (pausedByUs) return notApplicable("the program has paused it");
        return resumedByGit
          ? fail("Git sets spec.suspend: false on the HelmRelease", expected)
          : pass("not named", expected);
      });
    },
    remedy: "remove the line suspend: false from the HelmRelease in Git; Flux does the same without it",
    source: "fluxcd.io helmreleases, suspend; kubernetes.io, server-side apply",
  },
];

/** What the values layers take by force, and from whom. */
function ownersWords({ takenFrom, pausedByUs }: ReleaseView): string {
  const verb = pausedByUs ? "taken from" : "will be taken from";
  const words = takenFrom.map(({ manager, values }) => `${verb} ${manager}: ${values.join(", ")}`);
  return words.length === 0 ? "nobody owns a value that is written" : words.join("; ");
}
