import { createHash } from "node:crypto";
import { deliveryOf } from "../../release/deliveryOf.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { PlanParts } from "../../run/evidence/planDigest.ts";
import { programDigest } from "../../run/evidence/programDigest.ts";
import { migrationMethod } from "../../config/migrationMethod.ts";
import { planSteps } from "../../run/plan.ts";
import { valueOr } from "../read/observed.ts";
import { clean } from "../../text/text.ts";
import { server0 } from "./progress.ts";
import { helmReleaseOf } from "../../release/release.ts";
import type { StatefulSetView } from "../../cluster/readWorkload.ts";
import type { ReleaseView } from "../read/readRelease.ts";
import type { ClusterState } from "../read/clusterState.ts";
import { tagOf } from "../../openbao/imageTag.ts";
import { isExact, plainVersion } from "../../text/version.ts";

/**
 * Returns the properties that a rehearsal must share with this stack in order to count. Names, sizes and
 * addresses may differ. Nothing that the migration itself changes is included, so the result is the same in
 * every stage.
 */
export function planPartsOf(state: ClusterState, config: MigrationConfig): PlanParts {
  const release = valueOr(state.release, undefined);
  const set = valueOr(state.statefulSet, undefined);
  const server = valueOr(state.serverConfig, undefined);
  const running = server0(state)?.seal.version;
  const version = tagOf(set?.image ?? "") ?? (running === undefined ? UNKNOWN : plainVersion(running));
  const volumes = set?.claimTemplates.map((one) => one.name).sort() ?? [];
  return {
    program: programDigest(),
    steps: stepsDigest(config),
    carry: `${migrationMethod(config).name}${deliveryOf(config).rehearsedAs}`,
    replicas: String(config.replicas),
    timing: `performance_multiplier ${config.performanceMultiplier}`,
    chart: clean(dependencyOf(set, config) ?? (release === undefined ? UNKNOWN : chartOf(release, config))),
    openbao: clean(version),
    listener: server?.tls === undefined ? UNKNOWN : `TLS ${server.tls ? "on" : "off"}`,
    audit: clean(server?.auditDevices.join(", ") || "none", 1000),
    pods:
      set === undefined
        ? UNKNOWN
        : clean(
            `${set.podManagementPolicy}, ${set.updateStrategy}, readiness ${set.readiness}, volumes ${volumes.join(" ")}`,
            1000,
          ),
  };
}

const UNKNOWN = "not known";

/**
 * The suffix of the chart's description when its version is a range and the installed version is unknown. A
 * description with this suffix never counts as matching a rehearsal, even if the texts are equal.
 */
const UNRESOLVED = "which version runs is not known";

/**
 * Returns the version of the OpenBao chart if it is a dependency of an umbrella chart. The pod label
 * helm.sh/chart contains the dependency's alias and version.
 */
function dependencyOf(set: StatefulSetView | undefined, config: MigrationConfig): string | undefined {
  const { dependency } = helmReleaseOf(config);
  const label = set?.podLabels["helm.sh/chart"];
  return dependency !== undefined && label?.startsWith(`${dependency}-`) === true
    ? `openbao ${plainVersion(label.slice(dependency.length + 1))}`
    : undefined;
}

/**
 * Describes the chart by its name, its configured version and its running version, or by one version if both
 * are equal. Both matter because a version range can resolve to another version later.
 */
function chartOf(release: ReleaseView, config: MigrationConfig): string {
  const { chart, chartVersion, runningChart, runningName = chart, byChartRef } = release;
  // With spec.chartRef, the referenced object's name need not be the chart's name, and Flux appends part of
  // the artifact's digest to the version.
  if (byChartRef && runningChart !== undefined) return `${runningName} ${plainVersion(runningChart)}`;
  const asked = `${chart} ${chartVersion.replace(/^v(?=\d)/, "")}`.trim();
  const exact = isExact(chartVersion);
  // Helm records the exact chart version that it installed, never a range.
  if (deliveryOf(config).upgradedRelease !== undefined || (exact && runningChart === undefined)) return asked;
  if (runningChart === undefined) return `${asked}, ${UNRESOLVED}`;
  return exact && plainVersion(chartVersion) === plainVersion(runningChart)
    ? asked
    : `${asked}, running ${runningChart}`;
}

/**
 * If the chart version is a range, returns the name and version of the running chart, in the form that a
 * rehearsal pinned to that version records.
 */
export function chartOfRange(state: ClusterState): string | undefined {
  const release = valueOr(state.release, undefined);
  if (release?.runningChart === undefined || isExact(release.chartVersion)) return undefined;
  return `${release.runningName ?? release.chart} ${plainVersion(release.runningChart)}`;
}

/**
 * Lists the parts of a plan that cannot be compared with a rehearsal's plan. This applies only to a chart
 * whose running version is unknown.
 */
export function unresolved({ chart }: PlanParts): string[] {
  return chart.endsWith(UNRESOLVED) ? [`chart: ${chart}`] : [];
}

/**
 * Returns a hash of the plan's steps. The hash does not depend on the release name, or on whether this
 * cluster needs optional steps such as the one for Talos.
 */
function stepsDigest(config: MigrationConfig): string {
  const steps = planSteps(config.replicas, migrationMethod(config));
  return createHash("sha256").update(JSON.stringify(steps)).digest("hex");
}
