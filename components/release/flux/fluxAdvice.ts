import { docsPath, kubectl } from "../../config/commands";
import { askToSet } from "../../config/remedy";
import type { DeliveryAdvice } from "../deliveryAdvice";
import { helmReleaseOf, type ReleaseName } from "../release";
import { describeRelease } from "./fluxCommands";
import { VALUES } from "../../chart/values";

export const fluxAdvice: DeliveryAdvice = {
  keepValues: "keep these values by merging them into spec.values in the source of the HelmRelease",
  restoreStandalone: `In the HelmRelease, set ${VALUES.standaloneEnabled} to true and ${VALUES.haEnabled} to false, and leave it suspended (${docsPath("rollback.md")}).`,
  keepOldVersion: `Set ${VALUES.imageTag} to the version from before the migration, or pin the chart to its exact version from then. Make the change in the live HelmRelease and also in Git, which Flux follows again after the rollback.`,
  parentChart: [
    ...askToSet(
      "helmRelease.dependency",
      "the name or alias that OpenBao's chart has in Chart.yaml of the parent chart",
    ),
    "Only one level of parent chart is supported. Do not change the chart of the HelmRelease: Flux uninstalls a release whose chart gets another name.",
  ],
  resumedRisk: "and Flux may undo the migration's changes",
  suspendResumed:
    "Set spec.suspend: true on each resumed object again, and check that the HelmRelease still has the values of the preview.",
  restoreDeleted: "Create it again with spec.suspend: true.",
  pauseAgain(of) {
    const { namespace, name } = helmReleaseOf(of);
    return [
      "Suspend the HelmRelease again:",
      kubectl(["patch", "helmrelease", name, "--type=merge", "-p", '{"spec":{"suspend":true}}'], {
        namespace,
      }),
    ];
  },
  showFailure: describeRelease,
  revertLast: (of) => [
    `Revert the change of ${nameInFull(of)} in Git, and wait until Flux has applied the revert.`,
  ],
  pin: (of, pins, more) =>
    `In Git, for ${nameInFull(of)}, pin ${pins}.${more} Wait until Flux has applied that commit.`,
};

function nameInFull(of: ReleaseName): string {
  const { namespace, name } = helmReleaseOf(of);
  return `HelmRelease ${namespace}/${name}`;
}
