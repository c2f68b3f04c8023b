// Builds the Pods and Jobs that later stages will create, so that the preflight gate can check in advance
// that the cluster admits them.
import type { V1Job, V1Node, V1Pod, V1StatefulSet } from "@kubernetes/client-node";
import type { MigrationConfig } from "../config/configSchema.ts";
import { sharedVolumes } from "./auditVolumes.ts";
import { migrationMethod, type MigrationMethod } from "../config/migrationMethod.ts";
import { namedServer } from "./network/probeRun.ts";
import { buildJob, type NodeJob } from "../jobs/nodeJob.ts";
import { probeClient, probePods, type Resources } from "../jobs/probePods.ts";
import * as jobs from "../jobs/stepJobs.ts";

/**
 * A Pod or Job that a later stage will create. The preflight gate sends it to the API server as a dry run.
 */
export interface PlannedObject {
  /** The purpose of the object. */
  readonly use: "probe" | "backup-job" | "cutover-job" | "verify-job" | "follower";
  readonly manifest: V1Pod | V1Job;
}

type Settings = Pick<MigrationConfig, "release" | "podTimeoutSeconds" | "copyTimeoutSeconds"> &
  Partial<Pick<MigrationConfig, "tls" | "jobImage" | "jobResources" | "trial">>;

/**
 * Returns the probe pods that stage network will create, both servers and clients. They all run at the same
 * time.
 */
export function plannedProbes(
  statefulSet: V1StatefulSet,
  nodes: readonly V1Node[],
  config: Settings & Pick<MigrationConfig, "replicas">,
  resources?: Resources,
): PlannedObject[] {
  return probePods(statefulSet, nodes, config.replicas, resources).flatMap(({ pod, node }, ordinal) => {
    const client = probeClient(
      statefulSet,
      ordinal,
      node,
      { targets: [], server: namedServer(config) },
      resources,
    );
    return [pod, client].map((manifest) => ({ use: "probe" as const, manifest }));
  });
}

/**
 * Returns the Jobs that the migration method will create, each with the pod that the Job controller would create for
 * it. The pods are included because Pod Security, LimitRanges and most quotas apply only to pods.
 * @param node the node on which `<release>-0` runs
 */
export function plannedJobs(
  statefulSet: V1StatefulSet,
  config: Settings & Pick<MigrationConfig, "carry" | "snapshot">,
  node: string | undefined,
): PlannedObject[] {
  const { backup, cutover } = jobsOf(statefulSet, migrationMethod(config), config, node);
  return [
    ...backup.flatMap((job) => jobWithPod(statefulSet, "backup-job", job, config)),
    ...cutover.flatMap((job) => jobWithPod(statefulSet, "cutover-job", job, config)),
  ];
}

/**
 * Returns the Jobs with which step services will test the servers' volumes, each with its pod. They all run
 * at the same time.
 * @param nodeOf returns the node of the server pod with the given ordinal
 */
export function plannedVolumeJobs(
  statefulSet: V1StatefulSet,
  config: Settings & Pick<MigrationConfig, "replicas">,
  nodeOf: (ordinal: number) => string | undefined,
): PlannedObject[] {
  const volumes = sharedVolumes(statefulSet);
  if (volumes.length === 0) return [];
  return Array.from({ length: config.replicas }, (_, ordinal) =>
    jobWithPod(
      statefulSet,
      "verify-job",
      jobs.auditVolumeJob(config, ordinal, volumes, { node: nodeOf(ordinal) }),
      config,
    ),
  ).flat();
}

function jobWithPod(
  statefulSet: V1StatefulSet,
  use: PlannedObject["use"],
  job: NodeJob,
  settings: Settings,
): PlannedObject[] {
  const manifest = buildJob(statefulSet, job, settings);
  return [manifest, podOf(manifest)].map((one) => ({ use, manifest: one }));
}

function jobsOf(
  statefulSet: V1StatefulSet,
  { copiesEntries, finalSnapshot, startsEmpty, keepsStore }: MigrationMethod,
  config: Settings,
  node?: string,
) {
  if (copiesEntries) {
    const mountsAudit = sharedVolumes(statefulSet).includes("audit");
    return {
      backup: [
        jobs.fileCopyJob(config, node, { mountsAudit }),
        jobs.keyProofJob(config, 0, node),
        plannedTrial(config, node),
      ],
      cutover: [jobs.carryJob(config, { node })],
    };
  }
  const cutover = [
    ...(finalSnapshot ? [jobs.finalSnapshotJob(config, { node })] : []),
    ...(startsEmpty ? [jobs.oldRaftAsideJob(config, { node })] : []),
    ...(keepsStore ? [jobs.nodeIdJob(config, { node })] : []),
  ];
  return { backup: [], cutover };
}

/**
 * Returns the Job of the trial migration in its basic form, which is the same for every seal. The real step
 * adds what auto-unseal and the server's config require.
 */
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
