import type { KubeClient } from "../../cluster/kubeClient";
import { record } from "../../openbao/openBaoStatus";
import { recordedRelease } from "./helmName";
import { helmRecord, helmRevisions, type HelmRecord } from "./helmRecord";
import type { HelmRelease, ReleaseName } from "../helmRelease";

/** What Helm applied last. */
export interface AppliedByHelm {
  readonly revision: number;
  readonly status: string;
  /** `openbao 0.29.2`. */
  readonly chart: string;
  readonly recorded: HelmRecord;
}

/** Undefined where Helm has no record. */
export async function appliedByHelm(
  kube: KubeClient,
  name: ReleaseName,
  release: HelmRelease,
): Promise<AppliedByHelm | undefined> {
  const newest = (await helmRevisions(kube, recordedRelease(name, release))).at(-1);
  if (newest === undefined) return undefined;
  const recorded = helmRecord(newest);
  const about = record(recorded.chart["metadata"]);
  const chart = `${String(about["name"])} ${String(about["version"])}`;
  return { revision: newest.revision, status: newest.status, recorded, chart };
}
