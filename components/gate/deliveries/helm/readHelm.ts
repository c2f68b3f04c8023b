import type { MigrationConfig } from "../../../config/configSchema.ts";
import type { KubeReader } from "../../../cluster/kubeClient.ts";
import { subcharts } from "../../../release/helm/helmChart.ts";
import { deployedOf, helmRecord, helmRevisions } from "../../../release/record/helmRecord.ts";
import { deliveryOf } from "../../../release/deliveryOf.ts";
import { renderManifest } from "../../../release/helm/helmUpgrade.ts";
import { HelmError, helmVersion } from "../../../release/helm/runHelm.ts";
import { foreignRevisions } from "../../../release/helm/plainHelmRelease.ts";
import { readRelease } from "../../../release/releaseReader.ts";
import { isAtLeast } from "../../../text/version.ts";

/**
 * The result of a dry run of `helm upgrade` with the chart and values that Helm has recorded. Such an upgrade
 * must change nothing.
 */
export interface HelmView {
  /** Helm's version, such as v3.19.5. Undefined if Helm could not be run. */
  readonly version?: string;
  readonly subcharts: readonly string[];
  /**
   * The objects that would differ from Helm's recorded manifest, as Kind/name. Undefined if the dry run did
   * not take place.
   */
  readonly changed?: readonly string[];
  /**
   * A description of the Helm revisions that somebody else created while this program had marked the release
   * as paused for the migration.
   */
  readonly foreign?: string | undefined;
  /** The reason why the dry run failed. */
  readonly why?: string;
}

/** Runs Helm at most twice: once to get its version, and once for a dry run of an upgrade. */
export async function readHelm(
  kube: KubeReader,
  config: MigrationConfig,
  timeoutMs: number,
): Promise<HelmView | undefined> {
  const place = deliveryOf(config).upgradedRelease?.(config);
  const revision = place && deployedOf(await helmRevisions(kube, place));
  if (revision === undefined) return undefined;
  const { chart, config: values, manifest } = helmRecord(revision);
  const foreign = await foreignRevisions(kube, config, await readRelease(kube, config));
  const base = { subcharts: subcharts({ chart, manifest }), ...(foreign !== undefined && { foreign }) };
  let version: string | undefined;
  try {
    version = await helmVersion(timeoutMs);
    if (!isRecent(version) || base.subcharts.length > 0) return { ...base, version };
    const again = await renderManifest(config, chart, values, timeoutMs);
    return { ...base, version, changed: changedObjects(manifest, again) };
  } catch (error) {
    return {
      ...base,
      ...(version !== undefined && { version }),
      // Helm's own error message is never shown, because a template error quotes the value that it failed on,
      // which may be a secret.
      why:
        error instanceof HelmError
          ? `${error.summary}; the same command with --dry-run=server shows the cause`
          : "no answer",
    };
  }
}

/**
 * Returns true for Helm 3.13 or later. Those versions can label a revision, which is how this program
 * recognises its own revisions.
 */
export function isRecent(version: string): boolean {
  return isAtLeast(version, "3.13");
}

/**
 * Returns the Kind/name of each object that differs between two manifests. The content is not returned,
 * because it can contain a secret.
 */
export function changedObjects(before: string, after: string): string[] {
  const [old, now] = [objectsOf(before), objectsOf(after)];
  return [...new Set([...old.keys(), ...now.keys()])].filter((key) => old.get(key) !== now.get(key)).sort();
}

function objectsOf(manifest: string): Map<string, string> {
  const texts = manifest.split(/^---\s*$/m).map((text) => text.trim());
  return new Map(
    texts
      .filter((text) => text.replace(/^#.*$/gm, "").trim() !== "")
      .map((text) => {
        const word = (pattern: RegExp) => pattern.exec(text)?.[1] ?? "?";
        return [`${word(/^kind:\s*(\S+)/m)}/${word(/^ {2}name:\s*(\S+)/m)}`, text] as const;
      }),
  );
}
