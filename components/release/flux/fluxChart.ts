// A HelmRelease selects its chart with `spec.chartRef`, which names a source object, or with `spec.chart`, from which
// Flux creates one. That object is a HelmChart, or since helm-controller 1.7 an OCIRepository if `spec.chart.kind` says so.
import { at, listAt, textAt } from "../../cluster/fields.ts";
import { plainVersion } from "../../text/version.ts";
import type { Release } from "../release.ts";
import type { SourceRef } from "./fluxSources.ts";

/** Returns the chart that the HelmRelease asks for. The version is empty if the HelmRelease does not show it. */
export function requestedChart(helmRelease: unknown): Release["chart"] {
  const [chart, chartRef] = [at(helmRelease, "spec", "chart"), at(helmRelease, "spec", "chartRef")];
  if (chartRef !== undefined) return { name: textAt(chartRef, "name") ?? "", version: "" };
  const [kind = "HelmChart", template] = [textAt(chart, "kind"), at(chart, "spec")];
  if (kind === "HelmChart")
    return { name: textAt(template, "chart") ?? "", version: textAt(template, "version") ?? "" };
  const running = runningChart(helmRelease);
  // A mirror may store the chart under another name.
  const name = textAt(running, "chartName") ?? textAt(template, "url")?.split("/").at(-1) ?? "";
  return { name, version: kind === "OCIRepository" ? ociVersion(at(template, "ref"), running) : "" };
}

/** In an OCIRepository, a digest takes precedence over a range, and a range over a tag. */
function ociVersion(ref: unknown, running: unknown): string {
  const digest = textAt(ref, "digest");
  if (digest) {
    const isInstalled = digest === textAt(running, "ociDigest");
    return isInstalled ? plainVersion(textAt(running, "chartVersion") ?? digest) : digest;
  }
  // A tag cannot contain the plus sign of a version, so Helm writes an underscore.
  return textAt(ref, "semver") || textAt(ref, "tag")?.replace("_", "+") || "latest";
}

/**
 * Returns the newest deployed entry of the HelmRelease's history, or else its newest entry. After a failed
 * upgrade, an earlier revision is still the one that runs.
 */
export function runningChart(helmRelease: unknown): unknown {
  const history = listAt(helmRelease, "status", "history");
  return history.find((one) => textAt(one, "status") === "deployed") ?? history[0];
}

/** Returns the chart that runs, or the one that the HelmRelease asks for if it has no history. */
export function installedChart(helmRelease: unknown): Release["chart"] {
  const [running, asked] = [runningChart(helmRelease), requestedChart(helmRelease)];
  return {
    name: textAt(running, "chartName") ?? asked.name,
    version: textAt(running, "chartVersion") ?? asked.version,
  };
}

/**
 * Returns the source object from which Flux takes the chart. Returns undefined if Flux has not created it yet, which it
 * does before it first installs the release.
 * @param namespace the HelmRelease's namespace
 */
export function chartSource(helmRelease: unknown, namespace: string): SourceRef | "unknown" | undefined {
  const ref = at(helmRelease, "spec", "chartRef");
  if (ref !== undefined) {
    const [kind, name] = [textAt(ref, "kind"), textAt(ref, "name")];
    return kind && name ? { kind, namespace: textAt(ref, "namespace") ?? namespace, name } : "unknown";
  }
  const created = textAt(helmRelease, "status", "helmChart");
  if (!created) return undefined;
  const [, kind = "HelmChart", where, name] = /^(?:([^/]+)\/)?([^/]+)\/([^/]+)$/.exec(created) ?? [];
  return where && name ? { kind, namespace: where, name } : "unknown";
}
