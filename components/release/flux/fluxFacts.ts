import { kubePermissions } from "../../cluster/permission.ts";
import { removeConfig, setConfig, kubectl } from "../../config/commands.ts";
import { appliedBy, type DeliveryFacts, blockedBySubcharts } from "../deliveryFacts.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import { ownValues, helmReleaseOf, type ReleaseName, APPLYING_ANNOTATION } from "../release.ts";
import { ownChart } from "./ownChart.ts";
import { withValuesFrom } from "./valuesFrom.ts";
import { type HelmRelease, fluxRelease, type FluxRelease, requireHelmRelease } from "./helmRelease.ts";
import { fluxAdvice } from "./fluxAdvice.ts";
import { forceNow, PAUSED_SPEC, remediationLeftOn } from "./fluxPause.ts";
import { describeConflict, fieldConflicts, OWNERS_ANNOTATION } from "./fieldConflicts.ts";
import type { Obstacle } from "../../run/step.ts";
import { nextFluxChart } from "./nextChart.ts";

const GROUP = "helm.toolkit.fluxcd.io";

export function releasesPath(namespace: string): string {
  return `/apis/${GROUP}/v2/namespaces/${namespace}/helmreleases`;
}

/** Returns the HelmRelease's collection path and name, as the arguments for `waitFor`. */
export function releasePlace(of: ReleaseName): [collection: string, name: string] {
  const { namespace, name } = helmReleaseOf(of);
  return [releasesPath(namespace), name];
}

/**
 * Adds the values from `spec.valuesFrom` to the HelmRelease. If OpenBao is a subchart, narrows the values to
 * that subchart.
 */
async function withEffectiveValues(
  kube: KubeReader,
  name: ReleaseName,
  found: HelmRelease,
): Promise<FluxRelease> {
  return fluxRelease(ownChart(name, await withValuesFrom(kube, found, helmReleaseOf(name).namespace)));
}

export const fluxFacts: DeliveryFacts = {
  who: "Flux",
  title: "Flux",
  kind: "HelmRelease",
  applyValues: "Let Flux apply the changed values of the HelmRelease.",
  rehearsedAs: "",
  advice: fluxAdvice,
  readsValues: true,
  userAppliesValues: false,
  patched: (of) => {
    const { namespace, name } = helmReleaseOf(of);
    const spec = <T>(values: T) => ({ values: ownValues(of, values) });
    return { apiVersion: `${GROUP}/v2`, kind: "HelmRelease", metadata: { name, namespace }, spec };
  },
  permissions: [
    ...kubePermissions("network", "get", "helmreleases", GROUP),
    ...kubePermissions("cutover", "list watch patch", "helmreleases", GROUP),
  ],
  // The checks read the chart that the release depends on, and test the permissions of Flux's service
  // account.
  reads: [
    ...kubePermissions("network", "get", "helmcharts", "source.toolkit.fluxcd.io"),
    ...kubePermissions("network", "get", "ocirepositories", "source.toolkit.fluxcd.io"),
    ...kubePermissions("network", "create", "localsubjectaccessreviews", "authorization.k8s.io"),
  ],
  pauseWrite: (of) => ({
    object: { apiVersion: `${GROUP}/v2`, kind: "HelmRelease", metadata: helmReleaseOf(of) },
    patch: { spec: PAUSED_SPEC },
    faultOf: remediationLeftOn,
  }),
  pullRequest: {
    why: [
      "The cluster already runs like this: openbao-raft-migration migrated OpenBao to Raft while Flux was paused. This change",
      "makes Git match the cluster, so that Flux restarts nothing when it runs again.",
    ],
    merge: (branch) => [
      `Merge branch ${branch}, then repeat stage \`land\`. It waits until Flux has the merge, and resumes Flux. Until`,
      "then Git still asks for the old store, so Flux stays paused.",
    ],
  },

  path: (name) => releasePlace(name).join("/"),
  async find(kube, name) {
    const found = await kube.find<HelmRelease>(fluxFacts.path(name));
    return found === undefined ? undefined : withEffectiveValues(kube, name, found);
  },
  read: async (kube, name) =>
    withEffectiveValues(kube, name, await kube.get<HelmRelease>(fluxFacts.path(name))),
  whyPauseIsBroken: (_kube, of, release) =>
    Promise.resolve(fieldsChangedBySomebody(of, requireHelmRelease(release))),
  suggestsBrokenPause(of, object: HelmRelease) {
    const isApplying = object.metadata?.annotations?.[APPLYING_ANNOTATION] !== undefined;
    if (object.spec?.suspend !== true && !isApplying) return true;
    return fieldsChangedBySomebody(of, ownChart(of, object)) !== undefined;
  },
  nextChart: nextFluxChart,
  // Flux finishes an interrupted upgrade by itself, so only the state of the live objects matters.
  isApplied: () => true,

  fits({ flux, helm, tool, application, subcharts }, of) {
    const { namespace, name } = helmReleaseOf(of);
    const ours = `${namespace}/${name}`;
    if (flux !== undefined && flux !== ours)
      return {
        fits: false,
        found: `HelmRelease ${flux} installs the server, and not ${ours}`,
        remedy: [
          "Remove the config key helmRelease, so that the program finds the HelmRelease by itself. Do not move, rename or delete the HelmRelease: Flux would uninstall the server.",
          removeConfig("helmRelease"),
        ],
      };
    if (flux !== undefined) return { fits: true, found: `HelmRelease ${flux}` };
    if (tool !== undefined) return appliedBy({ tool, application });
    if (subcharts !== undefined) return blockedBySubcharts(subcharts);
    return helm === undefined
      ? { fits: undefined, found: "there is neither a HelmRelease nor a Helm release of this name" }
      : {
          fits: false,
          found: `Helm itself installed the release (${helm}), but the config names another delivery`,
          remedy: ["Set the delivery to helm:", setConfig({ delivery: "helm" })],
        };
  },

  reapply: (of) => {
    const { namespace, name } = helmReleaseOf(of);
    const annotations = Object.entries(forceNow()).map(([key, value]) => `${key}=${value}`);
    return [
      "Have Flux apply the release once more:",
      kubectl(["annotate", "--overwrite", "helmrelease", name, ...annotations], { namespace }),
    ];
  },
};

/**
 * Reports somebody else's changes to the HelmRelease fields that this program writes. This is checked both
 * before and after a layer of values is force-applied, because a forced apply leaves no trace of the previous
 * value.
 */
function fieldsChangedBySomebody(of: ReleaseName, release: HelmRelease): Obstacle | undefined {
  const conflicts = fieldConflicts(release);
  if (conflicts.length === 0) return undefined;
  const { namespace, name } = helmReleaseOf(of);
  return {
    why: `somebody changed fields of the HelmRelease that belong to this program during the migration: ${conflicts.map(describeConflict).join("; ")}. Nothing was overwritten`,
    remedy: [
      "Stop whatever made that change, and check that the values are still those of the preview. To accept them as they are:",
      kubectl(["annotate", "helmrelease", name, `${OWNERS_ANNOTATION}-`], { namespace }),
    ],
  };
}
