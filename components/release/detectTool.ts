import { at, labelsAt, listAt, nameOf, textAt } from "../cluster/fields.ts";
import { managersOf, ownersOf } from "../cluster/fieldOwners.ts";
import { itemsOf, type KubeReader } from "../cluster/kubeClient.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import { clean } from "../text/text.ts";
import { applicationsOf, describeApplication, isTracked } from "./argocd/argoApplications.ts";
import { helmOwnerOf } from "./record/helmName.ts";
import type { ReleaseName } from "./release.ts";
import { ifForbidden } from "./ifForbidden.ts";

const HELM_CHARTS = "/apis/helm.cattle.io/v1/helmcharts";

/**
 * Deployment tools that use Helm's library or apply its output, recognised by their field manager names in
 * `managedFields`.
 */
const MANAGERS: readonly (readonly [RegExp, string])[] = [
  [/terraform|tofu/i, "Terraform"],
  [/^pulumi/i, "Pulumi"],
  [/^fleet/i, "Fleet"],
  [/crossplane/i, "Crossplane"],
  [/^argocd/i, "Argo CD"],
  [/^(?:helm|kustomize)-controller/, "Flux"],
];
/** Deployment tools that are recognised by a label or annotation that they put on each object. */
const MARKS: readonly (readonly [RegExp, string])[] = [
  [/^fleet\.cattle\.io\/|^objectset\.rio\.cattle\.io\/id$/, "Fleet"],
  [/^kustomize\.toolkit\.fluxcd\.io\/name$/, "a Kustomization of Flux"],
  [/^kapp\.k14s\.io\/app$/, "Carvel's kapp"],
  [/^app\.oam\.dev\/name$/, "KubeVela"],
];
/**
 * Field managers that may write Helm's release record without being a deployment tool: the Helm CLI, kubectl,
 * a Velero restore, and this program.
 */
const NO_OWNER = /^(?:helm\d*(?:\.exe)?$|kubectl|velero|openbao-raft-migration)/i;

/**
 * Names the tool that deploys the StatefulSet, other than a Flux HelmRelease or the Helm CLI. Returns
 * undefined if there is no sign of such a tool. Helmfile, Ansible and scripts cannot be detected, because
 * they run the Helm CLI and leave no trace of their own.
 * @param revision the Secret of Helm's newest revision
 */
export async function detectDeploymentTool(
  kube: KubeReader,
  name: ReleaseName,
  set: KubeObject | undefined,
  revision?: KubeObject,
): Promise<string | undefined> {
  if (set === undefined) return undefined;
  const [application] = await applicationsOf(kube, name).catch(ifForbidden([]));
  if (application !== undefined) return describeApplication(application);
  if (isTracked(set)) return "Argo CD in another cluster";
  const chart = (await helmCharts(kube).catch(ifForbidden([]))).find((one) => installs(one, set));
  if (chart !== undefined)
    return clean(`HelmChart ${textAt(chart, "metadata", "namespace")}/${nameOf(chart)} of k3s or RKE2`);
  return detectToolByMetadata(set, revision);
}

function detectToolByMetadata(set: KubeObject, revision: KubeObject | undefined): string | undefined {
  const managers = managersOf(set).map(({ manager = "" }) => manager);
  const recorders = ownersOf(revision, ["data", "release"]).map(({ manager }) => manager);
  const marks = ["labels", "annotations"].flatMap((kind) => Object.keys(labelsAt(set, "metadata", kind)));
  const known = toolOf(MARKS, marks) ?? toolOf(MANAGERS, [...managers, ...recorders]);
  if (known !== undefined) return known;
  const [owner] = listAt(set, "metadata", "ownerReferences");
  if (owner !== undefined) return clean(`the operator of ${textAt(owner, "kind")} ${textAt(owner, "name")}`);
  const unknownManager = recorders.find((one) => !NO_OWNER.test(one));
  if (unknownManager !== undefined) return clean(`the program "${unknownManager}"`);
  const byKubectl = helmOwnerOf(set) === undefined && managers.some((one) => one.startsWith("kubectl"));
  return byKubectl ? "kubectl apply" : undefined;
}

function toolOf(tools: typeof MANAGERS, names: readonly string[]): string | undefined {
  return tools.find(([pattern]) => names.some((name) => pattern.test(name)))?.[1];
}

async function helmCharts(kube: KubeReader): Promise<KubeObject[]> {
  return itemsOf(HELM_CHARTS, await kube.find(HELM_CHARTS));
}

/**
 * Returns true if this k3s HelmChart installed the StatefulSet. Its controller uses the HelmChart's name as
 * the Helm release name.
 */
function installs(chart: KubeObject, set: KubeObject): boolean {
  const namespace = labelsAt(set, "metadata", "annotations")["meta.helm.sh/release-namespace"];
  const target = at(chart, "spec", "targetNamespace") ?? at(chart, "metadata", "namespace");
  return helmOwnerOf(set) === nameOf(chart) && namespace === target;
}
