// Finds the Argo CD Application that deploys the server, and the one of its sources that renders the chart.
import { at, labelsAt, listAt } from "../../cluster/fields.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { statefulSetsPath } from "../../cluster/paths.ts";
import { applicationsOf, deploysHere, describeApplication } from "./argoApplications.ts";
import { chartName, detectWrapper, helmSources } from "../values/wrapperChart.ts";
import type { ReleaseName } from "../release.ts";
import { Refused } from "../../run/step.ts";

/** An Application that renders the server with Helm, so that a sync can override its values. */
export interface ServerApplication {
  readonly application: KubeObject;
  /** The index of the chart's source in `sourcesOf(application)`. */
  readonly chartSource: number;
  /** The key above OpenBao's values, if the source is a wrapper chart. */
  readonly dependency?: string;
  /** True if the source may also be a copy of OpenBao's chart, which takes the values without that key. */
  readonly mayBeCopy: boolean;
}

/** The reason why delivery argocd cannot deploy this server. */
export interface Unsupported {
  readonly unsupported: string;
}

/** Returns the Application's sources, whether it has `spec.source` or `spec.sources`. */
export function sourcesOf(application: unknown): readonly unknown[] {
  return hasSeveralSources(application)
    ? listAt(application, "spec", "sources")
    : [at(application, "spec", "source")];
}

export function hasSeveralSources(application: unknown): boolean {
  return listAt(application, "spec", "sources").length > 0;
}

export async function findServerApplication(
  kube: KubeReader,
  server: ReleaseName,
): Promise<ServerApplication | Unsupported> {
  const [set, candidates] = await Promise.all([
    kube.find<KubeObject>(`${statefulSetsPath(server.namespace)}/${server.release}`),
    applicationsOf(kube, server),
  ]);
  const [application, ...others] = candidates.filter((one) => deploysHere(one, set));
  if (application === undefined)
    return { unsupported: "no Argo CD Application in this cluster manages the StatefulSet" };
  if (others.length > 0)
    return {
      unsupported: `the StatefulSet is managed by ${[application, ...others].map(describeApplication).join(" and ")}`,
    };
  return withChartSource(application, set, server.helmRelease?.dependency);
}

/** @throws Refused if no Application renders the server with Helm (I38) */
export async function serverApplication(kube: KubeReader, server: ReleaseName): Promise<ServerApplication> {
  const found = await findServerApplication(kube, server);
  if ("unsupported" in found)
    throw new Refused(`delivery argocd cannot be used, because ${found.unsupported}`, "I38");
  return found;
}

/** @param dependency the key above OpenBao's values, if the config names it */
function withChartSource(
  application: KubeObject,
  set: unknown,
  dependency: string | undefined,
): ServerApplication | Unsupported {
  const name = describeApplication(application);
  const charts = helmSources(application);
  if (charts.length === 0) return { unsupported: `${name} has no Helm source` };
  const label = labelsAt(set, "spec", "template", "metadata", "labels")["helm.sh/chart"] ?? "";
  const isNamedInLabel = (source: unknown) => label.replace(/-v?\d+\..*$/, "") === chartName(source);
  const [source, ...others] = charts.length === 1 ? charts : charts.filter(isNamedInLabel);
  if (source === undefined || others.length > 0)
    return {
      unsupported: `${name} has several Helm sources, and it is not clear which one renders the server`,
    };
  const wrapper =
    dependency === undefined ? detectWrapper(set, application) : { dependency, isCertain: true };
  return {
    application,
    chartSource: sourcesOf(application).indexOf(source),
    ...(wrapper !== undefined && { dependency: wrapper.dependency }),
    mayBeCopy: wrapper?.isCertain === false,
  };
}
