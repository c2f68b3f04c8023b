import { labelsAt, listAt, nameOf, textAt } from "../cluster/fields.ts";
import { itemsOf, type KubeReader } from "../cluster/kubeClient.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import { statefulSetsPath } from "../cluster/paths.ts";
import { releasePlace, fluxFacts } from "./flux/fluxFacts.ts";
import { readPlainHelmRelease } from "./helm/plainHelmRelease.ts";
import { helmOwnerOf, plainRelease, recordedRelease } from "./record/helmName.ts";
import { deployedOf, helmRecord, helmRevisions } from "./record/helmRecord.ts";
import { installedName, installedBy } from "./flux/installedName.ts";
import { helmReleaseOf, type HelmReleaseRef, type ReleaseName } from "./release.ts";
import { type HelmRelease, fluxRelease, helmReleaseIn } from "./flux/helmRelease.ts";
import { usesDelivery } from "../config/deliveryConfig.ts";
import { ifForbidden } from "./ifForbidden.ts";

/**
 * The API group of Flux's HelmRelease. It is also the prefix of the labels in which Flux records the
 * HelmRelease's name and namespace on each installed object.
 */
export const FLUX_OWNER = "helm.toolkit.fluxcd.io";

/**
 * Resolves `release` to the name of the StatefulSet. If no StatefulSet has that name, `release` is treated as
 * the name of the Helm release, whose StatefulSet may be named differently: the chart appends "-openbao", or
 * an override sets the name.
 */
export async function renderedName<T extends ReleaseName>(kube: KubeReader, name: T): Promise<T> {
  const hasSet = async (release: string) =>
    (await kube.find<KubeObject>(`${statefulSetsPath(name.namespace)}/${release}`)) !== undefined;
  if (await hasSet(name.release)) return name;
  const own = usesDelivery("flux", name) ? helmReleaseIn(await fluxFacts.find(kube, name)) : undefined;
  const other = own === undefined ? await findInOtherNamespace(kube, name) : undefined;
  const object = own ?? other;
  // If Helm has no release record, as with Argo CD, only the release's name is known.
  const plain = object ? undefined : await readPlainHelmRelease(kube, name).catch(ifForbidden(undefined));
  const { namespace, statefulSet } = object
    ? installedName(object)
    : installedBy(plain?.name ?? name.release, name.namespace, plain?.values);
  // Do not follow the release into another namespace. The Lease and the journal are stored in the server's
  // namespace, so the config must name it.
  if (namespace !== name.namespace || !(await hasSet(statefulSet))) return name;
  const found: ReleaseName = {
    ...name,
    release: statefulSet,
    helmRelease: { name: name.release, ...other?.metadata, ...name.helmRelease },
  };
  return found as T;
}

/**
 * Searches all namespaces for the HelmRelease of this name that installs into the server's namespace. Returns
 * undefined unless there is exactly one.
 */
async function findInOtherNamespace(
  kube: KubeReader,
  name: ReleaseName,
): Promise<{ readonly metadata: Pick<HelmReleaseRef, "name" | "namespace"> } | undefined> {
  if (!usesDelivery("flux", name)) return undefined;
  const collection = `/apis/${FLUX_OWNER}/v2/helmreleases`;
  // Many users lack the permission to list across all namespaces.
  const answer = await kube.find<KubeObject>(collection).catch(ifForbidden(undefined));
  const all = itemsOf<KubeObject>(collection, answer);
  const [only, ...more] = all.filter((one) => {
    const names = [nameOf(one), textAt(one, "spec", "releaseName")];
    return names.includes(name.release) && installedName(one).namespace === name.namespace;
  });
  if (only === undefined || more.length > 0) return undefined;
  const metadata = { name: nameOf(only), namespace: textAt(only, "metadata", "namespace") ?? name.namespace };
  return { ...only, metadata };
}

/**
 * Finds the release that installs the server, from the live objects. Settings in the config take precedence.
 * @returns undefined if the release has the StatefulSet's name and namespace, and installs OpenBao's chart
 * directly
 */
export async function locateRelease(
  kube: KubeReader,
  name: ReleaseName,
): Promise<HelmReleaseRef | undefined> {
  const runsHelm = usesDelivery("helm", name);
  // The other deliveries have no release to find, but the config may name the dependency of a wrapper chart.
  if (!runsHelm && !usesDelivery("flux", name))
    return name.helmRelease?.dependency === undefined ? undefined : helmReleaseOf(name);
  const set = await kube.find<KubeObject>(`${statefulSetsPath(name.namespace)}/${name.release}`);
  if (runsHelm) {
    const own = helmOwnerOf(set) ?? plainRelease(name).name;
    return own === name.release ? undefined : { namespace: name.namespace, name: own };
  }
  const labels = labelsAt(set, "metadata", "labels");
  const labelledName = labels[`${FLUX_OWNER}/name`];
  const marked = labelledName && {
    name: labelledName,
    namespace: labels[`${FLUX_OWNER}/namespace`] ?? name.namespace,
  };
  const found = helmReleaseOf({ ...name, helmRelease: { ...marked, ...name.helmRelease } });
  const dependency =
    found.dependency ??
    (await dependencyIn(kube, { ...name, helmRelease: found }, set).catch(ifForbidden(undefined)));
  const isPlain = found.namespace === name.namespace && found.name === name.release;
  if (isPlain && dependency === undefined) return undefined;
  return { namespace: found.namespace, name: found.name, ...(dependency !== undefined && { dependency }) };
}

/**
 * Returns the name or alias of the subchart that rendered the StatefulSet, or undefined if the installed
 * chart rendered it directly.
 */
async function dependencyIn(kube: KubeReader, of: ReleaseName, set: unknown): Promise<string | undefined> {
  const rendered = labelsAt(set, "spec", "template", "metadata", "labels")["helm.sh/chart"];
  const release = await kube.find<HelmRelease>(releasePlace(of).join("/"));
  const installed = textAt(release?.status?.history?.[0], "chartName");
  if (rendered === undefined || release === undefined || installed === undefined) return undefined;
  if (isLabelOfChart(rendered, installed)) return undefined;
  const revision = deployedOf(await helmRevisions(kube, recordedRelease(of, fluxRelease(release))));
  const dependencies = revision && listAt(helmRecord(revision).chart, "metadata", "dependencies");
  // If a subchart has an alias, Helm also uses the alias in the chart label.
  const keys = dependencies?.map((one) => textAt(one, "alias") ?? textAt(one, "name") ?? "");
  return keys?.find((key) => isLabelOfChart(rendered, key));
}

/** Returns true if a `helm.sh/chart` label, such as `openbao-0.29.2`, names this chart. */
function isLabelOfChart(label: string, chart: string): boolean {
  return chart !== "" && label.startsWith(`${chart}-`) && /^v?\d/.test(label.slice(chart.length + 1));
}
