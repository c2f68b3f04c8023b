import { KubeError } from "../../cluster/kubeClient.ts";
import {
  appliedBy,
  appliedByFlux,
  type DeliveryFacts,
  blockedBySubcharts,
  UPGRADE_YOURSELF,
} from "../deliveryFacts.ts";
import { readPlainHelmRelease, foreignRevisions, reviewRevision } from "./plainHelmRelease.ts";
import { plainRelease } from "../record/helmName.ts";
import { HELM_PERMISSIONS, TOOL_READS, HELM_INGRESS_PERMISSIONS } from "./helmPermissions.ts";
import { pauseSecretPath } from "../pause/pauseSecret.ts";
import { GENERAL_ADVICE } from "../deliveryAdvice.ts";
import { upgradeWithHelm } from "../upgradeAdvice.ts";
import { helm } from "../../config/commands.ts";
import { releasePermissions } from "./releasePermissions.ts";

export const helmFacts: DeliveryFacts = {
  who: "Helm itself",
  title: "Helm",
  kind: "Helm release",
  applyValues: "Apply the values with your usual Helm upgrade.",
  rehearsedAs: ", delivered by helm",
  advice: {
    ...GENERAL_ADVICE,
    keepValues: "keep these values for your next Helm upgrade (in a file for -f, or by --reuse-values)",
    showFailure: (of) => helm(["history", plainRelease(of).name]),
    revertLast: (of) => [
      "Find the last revision that worked:",
      helm(["history", plainRelease(of).name]),
      "This goes back by one revision. For an older one, add its number:",
      helm(["rollback", plainRelease(of).name]),
    ],
    overrideHere: (_of, values) => [
      "A Helm upgrade with the shared values selects Raft. So put these into a file that every upgrade of this cluster passes last:",
      ...values,
    ],
    pin: (_of, pins, more) => `Upgrade the release as you usually do, but pin ${pins}.${more}`,
    upgrade: upgradeWithHelm,
  },
  readsValues: true,
  upgradedRelease: plainRelease,
  userAppliesValues: false,
  permissions: HELM_PERMISSIONS,
  reads: TOOL_READS,
  usualPermissions: HELM_INGRESS_PERMISSIONS,
  extraPermissions: releasePermissions,
  pullRequest: {
    why: [
      "The cluster already runs like this: openbao-raft-migration migrated OpenBao to Raft. This change makes Git match the",
      "cluster, so that the next Helm upgrade with these values changes nothing.",
    ],
    merge: (branch) => [
      `Merge branch ${branch} before anybody upgrades the release with values from Git. Until then Git still asks for the`,
      "old store.",
    ],
  },

  path: ({ namespace }) => pauseSecretPath(namespace),
  find: readPlainHelmRelease,
  async read(kube, name) {
    const found = await readPlainHelmRelease(kube, name);
    if (found !== undefined) return found;
    throw new KubeError(
      `there is no Helm release "${plainRelease(name).name}" in namespace "${name.namespace}"`,
      404,
      "NotFound",
    );
  },

  // Helm has nothing to suspend, so somebody else's upgrade can only be detected afterwards.
  async whyPauseIsBroken(kube, name, release) {
    const others = await foreignRevisions(kube, name, release);
    if (others === undefined) return undefined;
    return {
      why: `somebody else upgraded the Helm release during the migration: revision ${others}. Nothing was changed since`,
      remedy: reviewRevision(name, others),
    };
  },

  nextChart: (_kube, _name, { chart }) => Promise.resolve(chart),

  // A killed run of this program leaves the release half upgraded.
  isApplied: (release) => release.lastApply.ready === "True",

  fits({ flux, helm, tool, application, subcharts, helmNamespace }, _name, hasBegun) {
    if (flux !== undefined) return appliedByFlux(flux);
    // Most deployment tools also leave a Helm release record, so the record does not prove that plain Helm is
    // used. Such a tool would restore the old values after the migration.
    if (tool !== undefined && (helm === undefined || !hasBegun)) return appliedBy({ tool, application });
    if (subcharts !== undefined && !hasBegun) return blockedBySubcharts(subcharts);
    if (helmNamespace !== undefined) {
      const found = `Helm keeps the release in namespace "${helmNamespace}", and this program upgrades only a release in the server's namespace`;
      return { fits: false, found, remedy: UPGRADE_YOURSELF };
    }
    return helm === undefined
      ? { fits: undefined, found: "Helm has no release of this name" }
      : { fits: true, found: helm };
  },

  reapply: (of) =>
    `Upgrade the Helm release ${plainRelease(of).name} once more, with the same chart and with all the values that you deploy with, including the values file that stage land committed.`,
};
