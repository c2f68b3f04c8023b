// Suspending a HelmRelease does not suspend its source, so a version range can select a newer chart during the pause.
import type { ChartId } from "../../chart/defaults";
import { numberAt, textAt } from "../../cluster/fields";
import type { KubeReader } from "../../cluster/kubeClient";
import { isExact } from "../../text/version";
import { ifForbidden } from "../ifForbidden";
import { helmReleaseOf, type Release, type ReleaseName } from "../release";
import { chartSource, runningChart } from "./fluxChart";
import { findSource } from "./fluxSources";
import { requireHelmRelease } from "./helmRelease";

/** Returns the chart with which Flux would upgrade the release now, or undefined if that is not known. */
export async function nextFluxChart(
  kube: KubeReader,
  of: ReleaseName,
  release: Release,
): Promise<ChartId | undefined> {
  const running = runningChart(requireHelmRelease(release));
  const name = textAt(running, "chartName") ?? release.chart.name;
  if (isExact(release.chart.version)) return { name, version: release.chart.version };
  const [fetched = "", digest = ""] = (await fetchedRevision(kube, of, release))?.split(/@?sha256:/) ?? [];
  // Flux appends the beginning of an OCI artifact's digest to the version that it installs.
  const installed = textAt(running, "chartVersion") ?? "";
  if (digest !== "" && installed.endsWith(`+${digest.slice(0, 12)}`)) return { name, version: installed };
  return isExact(fetched) ? { name, version: fetched } : undefined;
}

/** Returns the revision of the source's artifact, if the source has caught up with what the HelmRelease asks for. */
async function fetchedRevision(
  kube: KubeReader,
  of: ReleaseName,
  release: Release,
): Promise<string | undefined> {
  const helmRelease = requireHelmRelease(release);
  const ref = chartSource(helmRelease, helmReleaseOf(of).namespace);
  if (typeof ref !== "object") return undefined;
  const source = (await findSource(kube, ref).catch(ifForbidden(undefined)))?.object;
  // Flux does not update the source that it has created while the HelmRelease is suspended.
  const asked = textAt(source, "spec", "version") ?? textAt(source, "spec", "ref", "semver");
  const isOutdated = release.chart.version !== "" && asked !== release.chart.version;
  const isObserved = numberAt(source, "status", "observedGeneration") === source?.metadata?.generation;
  return isObserved && !isOutdated ? source?.status?.artifact?.revision : undefined;
}
