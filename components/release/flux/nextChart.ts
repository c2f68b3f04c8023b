// Suspending a HelmRelease does not suspend its source, so a version range can select a newer chart during the pause.
import { numberAt, textAt } from "../../cluster/fields.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import { isExact, plainVersion } from "../../text/version.ts";
import { ifForbidden } from "../ifForbidden.ts";
import { helmReleaseOf, type Release, type ReleaseName } from "../release.ts";
import { chartSource, installedChart } from "./fluxChart.ts";
import { findSource } from "./fluxSources.ts";
import { requireHelmRelease } from "./helmRelease.ts";
import type { ChartId } from "../../sources/sourceKind.ts";

/** Returns the chart with which Flux would upgrade the release now, or undefined if that is not known. */
export async function nextFluxChart(
  kube: KubeReader,
  of: ReleaseName,
  release: Release,
): Promise<ChartId | undefined> {
  const helmRelease = requireHelmRelease(release);
  const [{ name, version: installed }, asked] = [installedChart(helmRelease), release.chart.version];
  const isFixed = isExact(asked) && !isChartInFolder(helmRelease);
  const mayBeRebuilt = installed.includes("+") && plainVersion(installed) === plainVersion(asked);
  if (isFixed && !mayBeRebuilt) return { name, version: asked };
  const revision = await fetchedRevision(kube, of, release);
  if (revision === undefined && isFixed) return { name, version: asked.includes("+") ? asked : installed };
  const version = versionOf(revision ?? "", installed);
  return version === undefined ? undefined : { name, version };
}

/** Flux ignores the version that the HelmRelease asks for if the chart is a folder of its source. */
export function isChartInFolder(helmRelease: unknown): boolean {
  const kind = textAt(helmRelease, "spec", "chart", "spec", "sourceRef", "kind");
  return kind === "GitRepository" || kind === "Bucket";
}

/** Returns the version under which Flux installs an artifact. It appends the beginning of an OCI digest, unless that is turned off. */
function versionOf(revision: string, installed: string): string | undefined {
  const [fetched = "", digest] = revision.split(/@?sha256:/);
  const build = digest && /\+[\da-f]{12}$/.test(installed) ? `+${digest.slice(0, 12)}` : undefined;
  if (build !== undefined && installed.endsWith(build)) return installed;
  if (!isExact(fetched)) return undefined;
  return build === undefined ? fetched : plainVersion(fetched) + build;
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
  const asked =
    textAt(source, "spec", "version") ??
    textAt(source, "spec", "ref", "semver") ??
    textAt(source, "spec", "ref", "tag")?.replace("_", "+");
  const isOutdated = release.chart.version !== "" && asked !== release.chart.version;
  const isObserved = numberAt(source, "status", "observedGeneration") === source?.metadata?.generation;
  return isObserved && !isOutdated ? source?.status?.artifact?.revision : undefined;
}
