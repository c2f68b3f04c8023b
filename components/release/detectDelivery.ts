import { labelsAt } from "../cluster/fields.ts";
import type { KubeReader } from "../cluster/kubeClient.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import type { DetectedDelivery } from "./deliveryFacts.ts";
import { fluxFacts } from "./flux/fluxFacts.ts";
import { helmOwnerOf, plainRelease } from "./record/helmName.ts";
import { helmRevisions, deployedOf, helmRecord, type HelmRevision } from "./record/helmRecord.ts";
import { FLUX_OWNER } from "./locateRelease.ts";
import { helmReleaseOf, type ReleaseName } from "./release.ts";
import { detectDeploymentTool } from "./detectTool.ts";
import { usesDelivery, type Delivery } from "../config/deliveryConfig.ts";
import { describeApplication } from "./argocd/argoApplications.ts";
import { findServerApplication } from "./argocd/serverApplication.ts";
import { SYNC_STATE } from "./argocd/pinnedRelease.ts";
import { pauseSecretPath } from "./pause/pauseSecret.ts";
import { ifForbidden } from "./ifForbidden.ts";
import { subcharts } from "./helm/helmChart.ts";

/**
 * Detects how the chart is deployed. It looks for a Flux HelmRelease first, and otherwise for Helm's release
 * record and for other tools.
 */
export async function readDelivery(kube: KubeReader, name: ReleaseName): Promise<DetectedDelivery> {
  const { namespace, release } = name;
  const set = `/apis/apps/v1/namespaces/${namespace}/statefulsets/${release}`;
  const object = await kube.find<KubeObject>(set);
  const labels = labelsAt(object, "metadata", "labels");
  const marked = labels[`${FLUX_OWNER}/name`];
  if (marked !== undefined) return { flux: `${labels[`${FLUX_OWNER}/namespace`] ?? namespace}/${marked}` };
  const ours = helmReleaseOf(name);
  if (await hasHelmRelease(kube, name)) return { flux: `${ours.namespace}/${ours.name}` };
  const inHelm = helmOwnerOf(object) ?? plainRelease(name).name;
  const revisions = await helmRevisions(kube, { namespace, name: inHelm });
  const newest = revisions.at(-1);
  const tool = await detectDeploymentTool(kube, name, object, newest?.secret);
  const helmNamespace =
    labelsAt(object, "metadata", "annotations")["meta.helm.sh/release-namespace"] ?? namespace;
  return {
    ...(newest === undefined && helmNamespace !== namespace && { helmNamespace }),
    ...(newest !== undefined && { helm: `revision ${newest.revision}, ${newest.status}` }),
    ...(tool === undefined ? detectSubcharts(deployedOf(revisions)) : { tool }),
    ...((tool !== undefined || usesDelivery("argocd", name)) && (await detectApplication(kube, name))),
  };
}

/** Returns the delivery that `init` proposes, or undefined if no tool was detected. */
export function likelyDelivery(detected: DetectedDelivery): Delivery | undefined {
  const { flux, application, tool, helm } = detected;
  if (flux !== undefined) return "flux";
  if (application !== undefined) return "argocd";
  if ((tool ?? detected.subcharts ?? detected.helmNamespace) !== undefined) return "external";
  return helm === undefined ? undefined : "helm";
}

/**
 * Returns the delivery with which the release was paused. An Argo CD Application can be migrated with delivery
 * argocd or external, and only the record of the pause shows which of them was used.
 * @param likely the result if that record does not decide
 */
export async function pausedDelivery(
  kube: KubeReader,
  namespace: string,
  likely: Delivery | undefined,
): Promise<Delivery | undefined> {
  const record = await kube.find<KubeObject>(pauseSecretPath(namespace));
  if (record?.metadata?.annotations?.[SYNC_STATE] !== undefined) return "argocd";
  return record !== undefined && likely === "argocd" ? "external" : likely;
}

function detectSubcharts(revision: HelmRevision | undefined): DetectedDelivery {
  try {
    const names = revision === undefined ? [] : subcharts(helmRecord(revision));
    return names.length === 0 ? {} : { subcharts: names };
  } catch {
    // Helm's release Secret cannot be decoded. The gate reports that, so the detection goes on without it.
    return {};
  }
}

async function detectApplication(kube: KubeReader, name: ReleaseName): Promise<DetectedDelivery> {
  const found = await findServerApplication(kube, name).catch(ifForbidden(undefined));
  if (found === undefined) return {};
  return "unsupported" in found
    ? { noApplication: found.unsupported }
    : { application: describeApplication(found.application) };
}

/**
 * Returns true if the HelmRelease exists. If the delivery is not flux, a missing permission counts as false,
 * because the caller has already checked the StatefulSet for Flux's labels.
 */
async function hasHelmRelease(kube: KubeReader, name: ReleaseName): Promise<boolean> {
  const found = fluxFacts.find(kube, name);
  return (await (usesDelivery("flux", name) ? found : found.catch(ifForbidden(undefined)))) !== undefined;
}
