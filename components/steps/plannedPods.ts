import type { V1Job, V1Node, V1Pod, V1StatefulSet } from "@kubernetes/client-node";
import type { MigrationConfig } from "../config/configSchema";
import { sharedVolumes } from "./auditVolumes";
import { dataPath, type DataPath } from "../config/dataPath";
import { namedServer } from "./network/probeRun";
import { buildJob, type NodeJob } from "../jobs/nodeJob";
import { probeClient, probePods } from "../jobs/probePods";
import * as jobs from "../jobs/stepJobs";

/** One object that a stage is going to make, as it will be sent. */
export interface PlannedObject {
  /** What it is for. */
  readonly use: "probe" | "backup-job" | "cutover-job" | "verify-job" | "follower";
  readonly manifest: V1Pod | V1Job;
}

type Settings = Pick<MigrationConfig, "release" | "podTimeoutSeconds" | "copyTimeoutSeconds"> &
  Partial<Pick<MigrationConfig, "tls" | "jobImage" | "jobResources" | "trial">>;

/** Pure: the probe pods of stage network, servers and clients; they run at the same time. */
export function plannedProbes(
  statefulSet: V1StatefulSet,
  nodes: readonly V1Node[],
  config: Settings & Pick<MigrationConfig, "replicas">,
): PlannedObject[] {
  return probePods(statefulSet, nodes, config.replicas).flatMap(({ pod, node }, ordinal) => {
    const client = probeClient(statefulSet, ordinal, node, { targets: [], server: namedServer(config) });
    return [pod, client].map((manifest) => ({ use: "probe" as const, manifest }));
  });
}

/**
 * Pure: the Jobs of the data path, each with the pod that its controller makes of it: Pod Security, LimitRanges and most
 * quotas judge pods alone.
 * @param node of `<release>-0`, where it runs
 */
export function plannedJobs(
  statefulSet: V1StatefulSet,
  config: Settings & Pick<MigrationConfig, "carry" | "snapshot">,
  node: string | undefined,
): PlannedObject[] {
  const { backup, cutover } = jobsOf(dataPath(config), config, node);
  return [
    ...backup.flatMap((job) => planned(statefulSet, "backup-job", job, config)),
    ...cutover.flatMap((job) => planned(statefulSet, "cutover-job", job, config)),
  ];
}

/**
 * Pure: the Jobs of step services on the servers' volumes, each with its pod; they run at the same time.
 * @param nodeOf the node of the pod with that ordinal
 */
export function plannedVolumeJobs(
  statefulSet: V1StatefulSet,
  config: Settings & Pick<MigrationConfig, "replicas">,
  nodeOf: (ordinal: number) => string | undefined,
): PlannedObject[] {
  const volumes = sharedVolumes(statefulSet);
  if (volumes.length === 0) return [];
  return Array.from({ length: config.replicas }, (_, ordinal) =>
    planned(
      statefulSet,
      "verify-job",
      jobs.auditVolumeJob(config, ordinal, volumes, { node: nodeOf(ordinal) }),
      config,
    ),
  ).flat();
}

function planned(
  statefulSet: V1StatefulSet,
  use: PlannedObject["use"],
  job: NodeJob,
  settings: Settings,
): PlannedObject[] {
  const manifest = buildJob(statefulSet, job, settings);
  return [manifest, podOf(manifest)].map((one) => ({ use, manifest: one }));
}

function jobsOf({ fromFileStorage, finalSnapshot, startsEmpty }: DataPath, config: Settings, node?: string) {
  if (fromFileStorage) {
    return {
      backup: [jobs.fileCopyJob(config, node), jobs.keyProofJob(config, 0, node), plannedTrial(config, node)],
      cutover: [jobs.carryJob(config, { node })],
    };
  }
  const cutover = [
    ...(finalSnapshot ? [jobs.finalSnapshotJob(config, { node })] : []),
    ...(startsEmpty ? [jobs.oldRaftAsideJob(config, { node })] : []),
  ];
  return { backup: [], cutover };
}

/** As any seal has it. The step adds what an auto-unseal needs, and what the server's config names. */
function plannedTrial(config: Settings, node: string | undefined): NodeJob {
  const trial = { autoUnseal: false, containers: config.trial?.containers };
  return jobs.trialJob({ ...config, unsealTimeoutSeconds: 0 }, { node, unsealMethod: "secret", trial });
}

function podOf({ metadata, spec }: V1Job): V1Pod {
  const name = metadata?.name ?? "";
  const labels = { ...spec?.template.metadata?.labels, "batch.kubernetes.io/job-name": name };
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { ...spec?.template.metadata, generateName: `${name}-`, labels },
    ...(spec?.template.spec && { spec: spec.template.spec }),
  };
}
