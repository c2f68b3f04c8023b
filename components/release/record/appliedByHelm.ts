import type { KubeReader } from "../../cluster/kubeClient.ts";
import { record } from "../../openbao/openBaoStatus.ts";
import { recordedRelease } from "./helmName.ts";
import { helmRecord, helmRevisions, type HelmRecord } from "./helmRecord.ts";
import { type ReleaseName, type Release, chartValues } from "../release.ts";
import type { StepContext } from "../../run/step.ts";

/** The newest revision of a Helm release. */
export interface AppliedByHelm {
  readonly revision: number;
  readonly status: string;
  /** The chart's name and version, such as `openbao 0.29.2`. */
  readonly chart: string;
  readonly recorded: HelmRecord;
}

/** Reads the release's newest Helm revision. Returns undefined if Helm has no record of the release. */
export async function appliedByHelm(
  kube: KubeReader,
  name: ReleaseName,
  release: Release,
): Promise<AppliedByHelm | undefined> {
  if (release.helmRecord === undefined) return undefined;
  const newest = (await helmRevisions(kube, recordedRelease(name, release))).at(-1);
  if (newest === undefined) return undefined;
  const recorded = helmRecord(newest);
  const about = record(recorded.chart["metadata"]);
  const chart = `${String(about["name"])} ${String(about["version"])}`;
  return { revision: newest.revision, status: newest.status, recorded, chart };
}

/**
 * Returns the values of OpenBao's chart that Helm applied last, or undefined if Helm's release record no
 * longer exists.
 */
export async function appliedValues(
  ctx: StepContext,
  release: Release,
): Promise<Readonly<Record<string, unknown>> | undefined> {
  const config = (await appliedByHelm(ctx.kube, ctx.input, release))?.recorded.config;
  return config && chartValues(ctx.input, config);
}
