import { labelsAt, listAt, nameOf, textAt } from "../cluster/fields";
import { itemsOf, KubeError, type KubeClient } from "../cluster/kubeClient";
import type { KubeObject } from "../cluster/kubeObject";
import { statefulSetsPath } from "../cluster/paths";
import { deliveryInfo } from "./deliveryInfo";
import { releasePlace } from "./flux/fluxFacts";
import { heldRelease } from "./helm/heldRelease";
import { helmOwnerOf, plainRelease, recordedRelease } from "./helm/helmName";
import { deployedOf, helmRecord, helmRevisions } from "./helm/helmRecord";
import { installedName } from "./flux/installedName";
import { helmReleaseOf, type HelmRelease, type HelmReleaseRef, type ReleaseName } from "./helmRelease";

/** Flux's group of the API, and the prefix of its labels: each object has the HelmRelease's name and namespace. */
export const FLUX_OWNER = "helm.toolkit.fluxcd.io";

/**
 * The name with that of the StatefulSet as `release`. Where there is none of this name, it is taken for that of the release,
 * which may make a StatefulSet of another: the chart adds "-openbao", or an override names it.
 */
export async function renderedName<T extends ReleaseName>(kube: KubeClient, name: T): Promise<T> {
  const hasSet = async (release: string) =>
    (await kube.find<KubeObject>(`${statefulSetsPath(name.namespace)}/${release}`)) !== undefined;
  if (await hasSet(name.release)) return name;
  const { find, hasHelmRelease } = deliveryInfo(name);
  const own = hasHelmRelease ? await find(kube, name) : undefined;
  const other = own === undefined ? await installingHere(kube, name) : undefined;
  // Without a record of Helm's, as under Argo CD, the release is known by its name alone.
  const bare = { metadata: { name: name.release, namespace: name.namespace } };
  const object = own ?? other ?? (await heldRelease(kube, name).catch(unseen)) ?? bare;
  const { namespace, statefulSet } = installedName(object);
  // The Lease and the journal are in the server's namespace: another one has to be in the config.
  if (namespace !== name.namespace || !(await hasSet(statefulSet))) return name;
  const found: ReleaseName = {
    ...name,
    release: statefulSet,
    helmRelease: { name: name.release, ...other?.metadata, ...name.helmRelease },
  };
  return found as T;
}

/** The one HelmRelease of this name that installs into the server's namespace from another; none where it is not clear. */
async function installingHere(
  kube: KubeClient,
  name: ReleaseName,
): Promise<{ readonly metadata: Pick<HelmReleaseRef, "name" | "namespace"> } | undefined> {
  if (!deliveryInfo(name).hasHelmRelease) return undefined;
  const collection = `/apis/${FLUX_OWNER}/v2/helmreleases`;
  // Few may look into all namespaces.
  const answer = await kube.find<KubeObject>(collection).catch(unseen);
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
 * The HelmRelease that installs the server, as the live objects tell; what the config says of it counts more.
 * @returns undefined where it has the release's own name and namespace, and installs OpenBao's chart itself
 */
export async function locateRelease(
  kube: KubeClient,
  name: ReleaseName,
): Promise<HelmReleaseRef | undefined> {
  const { hasHelmRelease, runsHelm } = deliveryInfo(name);
  if (!hasHelmRelease && !runsHelm) return undefined;
  const set = await kube.find<KubeObject>(`${statefulSetsPath(name.namespace)}/${name.release}`);
  if (runsHelm) {
    const own = helmOwnerOf(set) ?? plainRelease(name).name;
    return own === name.release ? undefined : { namespace: name.namespace, name: own };
  }
  const labels = labelsAt(set, "metadata", "labels");
  const told = labels[`${FLUX_OWNER}/name`];
  const marked = told && { name: told, namespace: labels[`${FLUX_OWNER}/namespace`] ?? name.namespace };
  const found = helmReleaseOf({ ...name, helmRelease: { ...marked, ...name.helmRelease } });
  const dependency =
    found.dependency ?? (await dependencyIn(kube, { ...name, helmRelease: found }, set).catch(unseen));
  const isPlain = found.namespace === name.namespace && found.name === name.release;
  if (isPlain && dependency === undefined) return undefined;
  return { namespace: found.namespace, name: found.name, ...(dependency !== undefined && { dependency }) };
}

/** Without the right to look, the place is still known: check rights then names what is missing there. */
function unseen(error: unknown): undefined {
  if (error instanceof KubeError && error.status === 403) return undefined;
  throw error;
}

/** Under which key the chart that is installed has the one that has rendered the StatefulSet; undefined where it is that one. */
async function dependencyIn(kube: KubeClient, of: ReleaseName, set: unknown): Promise<string | undefined> {
  const rendered = labelsAt(set, "spec", "template", "metadata", "labels")["helm.sh/chart"];
  const release = await kube.find<HelmRelease>(releasePlace(of).join("/"));
  const installed = textAt(release?.status?.history?.[0], "chartName");
  if (rendered === undefined || release === undefined || installed === undefined) return undefined;
  if (isOf(rendered, installed)) return undefined;
  const revision = deployedOf(await helmRevisions(kube, recordedRelease(of, release)));
  const dependencies = revision && listAt(helmRecord(revision).chart, "metadata", "dependencies");
  // Helm gives a chart that has an alias this name, in its labels, too.
  const keys = dependencies?.map((one) => textAt(one, "alias") ?? textAt(one, "name") ?? "");
  return keys?.find((key) => isOf(rendered, key));
}

/** Whether a label such as `openbao-0.29.2` is that of a chart. */
function isOf(label: string, chart: string): boolean {
  return chart !== "" && label.startsWith(`${chart}-`) && /^v?\d/.test(label.slice(chart.length + 1));
}
