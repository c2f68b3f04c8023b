import { createHash } from "node:crypto";
import { deliveryOf } from "../release/deliveryOf";
import type { MigrationConfig } from "../config/configSchema";
import type { PlanParts } from "../run/evidence/planDigest";
import { programDigest } from "../run/evidence/programDigest";
import { dataPath } from "../config/dataPath";
import { planSteps } from "../run/plan";
import { valueOr } from "./read/observed";
import { clean } from "../cluster/text";
import { server0 } from "./progress";
import { helmReleaseOf } from "../release/helmRelease";
import type { StatefulSetView } from "../cluster/readWorkload";
import type { ReleaseView } from "./read/readRelease";
import type { ClusterState } from "./read/clusterState";
import { isExact, plainVersion } from "./checks/versionChecks";
import { tagOf } from "./imageTag";

/**
 * Pure: what a rehearsal must have in common with this stack. Names, sizes and addresses may differ; nothing is in it
 * that the move itself changes, so that every stage of one run shows the same.
 */
export function planPartsOf(snapshot: ClusterState, config: MigrationConfig): PlanParts {
  const release = valueOr(snapshot.release, undefined);
  const set = valueOr(snapshot.statefulSet, undefined);
  const server = valueOr(snapshot.serverConfig, undefined);
  const running = server0(snapshot)?.seal.version;
  const version = tagOf(set?.image ?? "") ?? (running === undefined ? UNKNOWN : plainVersion(running));
  const volumes = set?.claimTemplates.map((one) => one.name).sort() ?? [];
  return {
    program: programDigest(),
    steps: stepsDigest(config),
    carry: `${dataPath(config).name}${deliveryOf(config).rehearsedAs}`,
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
 * End of the part for a chart whose range may mean another version elsewhere. Such a part equals no other, not even
 * itself.
 */
const UNRESOLVED = "which version runs is not known";

/** OpenBao's own chart where another one is around it: the label of the server's pods has its alias and its version. */
function dependencyOf(set: StatefulSetView | undefined, config: MigrationConfig): string | undefined {
  const { dependency } = helmReleaseOf(config);
  const label = set?.podLabels["helm.sh/chart"];
  return dependency !== undefined && label?.startsWith(`${dependency}-`) === true
    ? `openbao ${plainVersion(label.slice(dependency.length + 1))}`
    : undefined;
}

/**
 * The running version and the configured one; just one of them if they are equal. A range may resolve to another
 * version later.
 */
function chartOf(release: ReleaseView, config: MigrationConfig): string {
  const { chart, chartVersion, runningChart, runningName = chart, byChartRef } = release;
  // The object that has the chart has a name of its own, and Flux adds a part of the artifact's digest to the version.
  if (byChartRef && runningChart !== undefined) return `${runningName} ${plainVersion(runningChart)}`;
  const asked = `${chart} ${chartVersion.replace(/^v(?=\d)/, "")}`.trim();
  const exact = isExact(chartVersion);
  // Helm records the chart that it installed, and no range.
  if (deliveryOf(config).runsHelm || (exact && runningChart === undefined)) return asked;
  if (runningChart === undefined) return `${asked}, ${UNRESOLVED}`;
  return exact && plainVersion(chartVersion) === plainVersion(runningChart)
    ? asked
    : `${asked}, running ${runningChart}`;
}

/** The chart that a range means here now, as the plan of a rehearsal that pins that version names it. */
export function chartOfRange(snapshot: ClusterState): string | undefined {
  const release = valueOr(snapshot.release, undefined);
  if (release?.runningChart === undefined || isExact(release.chartVersion)) return undefined;
  return `${release.runningName ?? release.chart} ${plainVersion(release.runningChart)}`;
}

/** What of a plan cannot be compared with another one. */
export function unresolved({ chart }: PlanParts): string[] {
  return chart.endsWith(UNRESOLVED) ? [`chart: ${chart}`] : [];
}

/** The names of this release are left out; what only some clusters need, such as Talos' step, makes no other plan. */
function stepsDigest(config: MigrationConfig): string {
  const steps = planSteps("release", config.replicas, dataPath(config));
  return createHash("sha256").update(JSON.stringify(steps)).digest("hex");
}
