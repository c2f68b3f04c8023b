import { docsPath, kubectl } from "../../config/commands.ts";
import { askToSet, type RemedyPart } from "../../config/remedy.ts";
import type { DeliveryAdvice } from "../deliveryAdvice.ts";
import { helmReleaseOf, type ReleaseName } from "../release.ts";
import { upgradeWithFlux } from "../upgradeAdvice.ts";
import { describeRelease } from "./fluxCommands.ts";
import { VALUES } from "../../chart/values.ts";
import { RECONCILE } from "./fluxOwner.ts";
import { OPERATOR_RECONCILE } from "./resourceSet.ts";

const PATCH_FILE = "old-storage.yaml";

export const fluxAdvice: DeliveryAdvice = {
  keepValues: "keep these values by merging them into spec.values in the source of the HelmRelease",
  restoreStandalone: `In the HelmRelease, set ${VALUES.standaloneEnabled} to true and ${VALUES.haEnabled} to false, and leave it suspended (${docsPath("rollback.md")}).`,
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
  overrideHere(of, values) {
    const { namespace, name } = helmReleaseOf(of);
    return [
      `Save this patch as ${PATCH_FILE}:`,
      ...values.map((part) => asPatch(name, part)),
      `A ResourceSet would undo the patch. If one applies the HelmRelease, give it the annotation ${OPERATOR_RECONCILE}=disabled until its template has these values.`,
      "Keep the Kustomization from undoing the patch, and apply it. This needs no merge:",
      kubectl(["annotate", "helmrelease", name, `${RECONCILE}=disabled`, "--overwrite"], { namespace }),
      kubectl(["patch", "helmrelease", name, "--type=merge", "--patch-file", PATCH_FILE], { namespace }),
      "Later, commit the patch to an overlay that only this cluster reads, and only then remove the HelmRelease's annotation.",
    ];
  },
  pin: (of, pins, more) =>
    `In Git, for ${nameInFull(of)}, pin ${pins}.${more} Wait until Flux has applied that commit.`,
  upgrade: upgradeWithFlux,
};

/** Turns a snippet of Helm values into a patch of the HelmRelease, which both kubectl and Kustomize accept. */
function asPatch(name: string, part: RemedyPart): RemedyPart {
  if (typeof part === "string" || !("snippet" in part)) return part;
  const head = ["apiVersion: helm.toolkit.fluxcd.io/v2", "kind: HelmRelease", "metadata:"];
  const values = part.snippet.map((line) => `    ${line}`);
  return { snippet: [...head, `  name: ${JSON.stringify(name)}`, "spec:", "  values:", ...values] };
}

function nameInFull(of: ReleaseName): string {
  const { namespace, name } = helmReleaseOf(of);
  return `HelmRelease ${namespace}/${name}`;
}
