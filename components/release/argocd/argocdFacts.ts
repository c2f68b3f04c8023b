import { GENERAL_ADVICE } from "../deliveryAdvice.ts";
import { appliedBy, appliedByFlux, type DeliveryFacts } from "../deliveryFacts.ts";
import { externalFacts } from "../external/externalFacts.ts";
import { ARGOCD_PERMISSIONS, argoPermissions } from "./argoPermissions.ts";
import { whyPauseIsBroken } from "./brokenPause.ts";
import { pinnedRelease, readPin } from "./pinnedRelease.ts";
import { upgradeWithArgoCd } from "../upgradeAdvice.ts";
import { noServer } from "../liveRelease.ts";

export const argocdFacts: DeliveryFacts = {
  who: "Argo CD",
  title: "Argo CD",
  kind: "server",
  applyValues:
    "Commit the values to Git, and let Argo CD sync them, but not while the migration has paused it.",
  rehearsedAs: ", delivered by Argo CD",
  advice: {
    ...GENERAL_ADVICE,
    keepValues: "commit these values to the Helm values of the Argo CD Application",
    revertLast: () => ["Revert the change in Git, and let Argo CD sync it."],
    overrideHere: (_name, values) => [
      "Put these values into a file that only this cluster's Application reads, as the last of its valueFiles. If it has inline values, put them there:",
      ...values,
      "Commit that, and let Argo CD sync it.",
    ],
    pin: (_name, pins, more) => `In Git, pin ${pins}.${more} Let Argo CD sync that change.`,
    upgrade: upgradeWithArgoCd,
  },
  readsValues: false,
  userAppliesValues: false,
  permissions: externalFacts.permissions,
  reads: externalFacts.reads,
  extraPermissions: (kube, name) => argoPermissions(kube, name, ARGOCD_PERMISSIONS),
  pullRequest: {
    why: [
      "The cluster already runs like this: openbao-raft-migration migrated OpenBao to Raft. This change makes Git match the",
      "cluster, so that Argo CD reports the Application as Synced again.",
    ],
    merge: (branch) => [
      `Merge branch ${branch}, and run stage land again. It switches the Application's automatic sync on again. Do not sync`,
      "the Application before the merge, because Git still asks for the old store.",
    ],
  },

  path: externalFacts.path,
  find: pinnedRelease,
  read: async (kube, name) => (await pinnedRelease(kube, name)) ?? noServer(name),
  whyPauseIsBroken,
  // The pinned revision fixes a chart, but not its dependencies, which Argo CD may resolve again.
  async nextChart(kube, name) {
    const isDependency = (await readPin(kube, name))?.valuePaths.some((path) => path.length > 0);
    return isDependency === true ? undefined : "unchanged";
  },
  isApplied: (release) => release.lastApply.ready === "True",

  fits({ flux, tool, application, noApplication }) {
    if (flux !== undefined) return appliedByFlux(flux);
    if (application !== undefined) return { fits: true, found: application };
    if (noApplication === undefined)
      return { fits: undefined, found: "the Argo CD Applications may not be listed" };
    return { ...appliedBy({ tool }), found: noApplication };
  },

  reapply: () => "Sync the Application in Argo CD.",
};
