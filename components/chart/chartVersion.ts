// Which chart has rendered a server, and the chart to which an upgrade of OpenBao leads.
import { labelsAt } from "../cluster/fields.ts";

/** The newest official chart that this program is tested with. */
export const CURRENT_CHART = "0.30.9";
/** That chart's default for the StatefulSet's podManagementPolicy. */
export const CURRENT_POD_MANAGEMENT = "OrderedReady";

export interface ChartVersion {
  /** The chart's name, or its alias in a parent chart. */
  readonly name: string;
  readonly version: string;
}

/** Reads the pod label `helm.sh/chart`, such as `openbao-0.29.2`. */
export function chartInLabels(labels: Readonly<Record<string, string>>): ChartVersion | undefined {
  const [, name, version] = /^(.+?)-(v?\d+\..*)$/.exec(labels["helm.sh/chart"] ?? "") ?? [];
  return name === undefined || version === undefined ? undefined : { name, version };
}

export function chartIn(statefulSet: unknown): ChartVersion | undefined {
  return chartInLabels(labelsAt(statefulSet, "spec", "template", "metadata", "labels"));
}
