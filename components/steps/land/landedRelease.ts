import { deliveryOf } from "../../release/deliveryOf.ts";
import { record } from "../../openbao/openBaoStatus.ts";
import { appliedByHelm } from "../../release/record/appliedByHelm.ts";
import { recordedRelease } from "../../release/record/helmName.ts";
import type { HelmRecord } from "../../release/record/helmRecord.ts";
import { dependencyWith } from "../../release/record/manifestParts.ts";
import { valueDifferences } from "../../release/values/valueDifferences.ts";
import type { StepContext } from "../../run/step.ts";
import { helmReleaseOf, type Release } from "../../release/release.ts";
import type { Drift, AppliedRelease } from "../../release/landing.ts";
import { compareObjects, type ObjectComparison } from "./objectDrift.ts";

export interface ReleaseComparison extends Partial<AppliedRelease>, ObjectComparison {
  /** Flux's own digest of the applied release. */
  readonly digest?: string;
}

/**
 * Matches a chart name with an exact version. A version range or a reference to another object does not
 * match.
 */
const EXACT_CHART = /^[a-z0-9][-a-z0-9]* v?\d+\.\d+\.\d+[-+.\w]*$/;

/**
 * Compares Helm's newest revision with the release, with the chart from before the resume, and with the
 * live objects.
 * @param before what step resume recorded before it resumed Flux
 * @param previewedChart the name and version of the chart that the gate has found
 */
export async function compareRelease(
  ctx: StepContext<"discardEdits">,
  release: Release,
  before: Partial<AppliedRelease>,
  previewedChart = "",
): Promise<ReleaseComparison> {
  const object = `Helm release ${recordedRelease(ctx.input, release).name}`;
  const makeDrift = (field: string, how: string): Drift => ({ part: "release", object, field, how });
  const applied = await appliedByHelm(ctx.kube, ctx.input, release);
  const { readsValues, landing } = deliveryOf(ctx.input);
  // Argo CD and kubectl create no Helm release record, so there is nothing to compare.
  if (applied === undefined && !readsValues) return { drift: [], compared: [], left: [] };
  if (applied === undefined) {
    return { drift: [makeDrift("Secrets of type helm.sh/release.v1", "none")], compared: [], left: [] };
  }
  const { revision, chart } = applied;
  // If the user's own tool applies the chart, only Helm's record shows whether that chart wraps OpenBao's
  // chart.
  const dependency = !readsValues
    ? dependencyWith(applied.recorded.manifest, ctx.input.release)
    : helmReleaseOf(ctx.input).dependency;
  const expected = [
    ...(before.chart === undefined ? [] : [["before step resume", before.chart, true] as const]),
    // A wrapper chart cannot be compared with the preview: the preview names OpenBao's chart, while Helm
    // names the wrapper.
    ...(dependency === undefined && EXACT_CHART.test(previewedChart)
      ? [["in the preview", previewedChart] as const]
      : []),
  ];
  const { drift, compared, left } = await compareObjects(ctx, release, applied.recorded.manifest);
  const { digest, drift: historyDrift = [] } = landing?.compareHistory?.(release, applied) ?? {};
  return {
    revision,
    chart,
    compared,
    left,
    ...(digest !== undefined && { digest }),
    drift: [
      ...(applied.status === "deployed"
        ? []
        : [makeDrift(`revision ${revision}`, `status ${applied.status}`)]),
      ...expected
        .filter(([, expectedChart]) => !isSameChart(expectedChart, chart))
        .map(([when, expectedChart, isNewChart]) => ({
          ...makeDrift("chart", `${chart}, but ${when} ${expectedChart}`),
          ...(isNewChart && { isNewChart }),
        })),
      // If the user keeps the release suspended, nothing applies its desired values, so they are not
      // compared.
      ...(release.suspended || !readsValues
        ? []
        : configDrift(release, dependency, applied.recorded).map(([field, how]) => makeDrift(field, how))),
      ...historyDrift,
      ...drift,
    ],
  };
}

/**
 * Returns true if two texts name the same chart and version. For a chart from an OCIRepository, Flux appends
 * part of the artifact's digest to the version, which the preview leaves out.
 */
function isSameChart(expectedChart: string, applied: string): boolean {
  const [a, b] = [expectedChart, applied].map((chart) => chart.replace(/ v(?=\d)/, " "));
  return a === b || a === b!.replace(/\+.*$/, "");
}

/**
 * Returns the differences between the desired Helm values and those that Helm applied. Additional applied
 * values are accepted if the HelmRelease has `spec.valuesFrom`.
 */
function configDrift(
  release: Release,
  dependency: string | undefined,
  { config }: HelmRecord,
): [string, string][] {
  const appliedValues = dependency === undefined ? config : record(config[dependency]);
  const others = release.merged !== undefined;
  // Helm does not store null values, so a null counts as absent.
  return valueDifferences(withoutNulls(release.values), withoutNulls(appliedValues))
    .filter(({ kind }) => kind !== "missing" || !others)
    .map(({ path, kind }) => {
      const how = {
        missing: "applied by Helm, but not in the desired values",
        extra: "in the desired values, but not applied by Helm",
        different: "differs from the desired value",
      }[kind];
      return [["config", ...path].join("."), how];
    });
}

function withoutNulls(value: unknown): unknown {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  const kept = Object.entries(value).filter(([, inner]) => inner !== null && inner !== undefined);
  return Object.fromEntries(kept.map(([key, inner]) => [key, withoutNulls(inner)]));
}
