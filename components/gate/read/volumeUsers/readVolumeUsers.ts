// Reads the workloads and backups that name a claim of the first server.
import { podUse } from "../../../cluster/claimUse.ts";
import { listAt, nameOf, textAt } from "../../../cluster/fields.ts";
import type { KubeObject } from "../../../cluster/kubeObject.ts";
import { clean } from "../../../text/text.ts";
import { readVelero, type VeleroView } from "../backup/readVelero.ts";
import { mapObserved, notKnown, valueOr, type Observed } from "../observed.ts";
import type { Reader } from "../reader.ts";
import { dataIn, type ReadData } from "../workloads/readScripts.ts";
import { backupTools } from "./backupTools.ts";
import { veleroUsers } from "./veleroUsers.ts";
import { claimName, type VolumeUser } from "./volumeUser.ts";
import { workloadUsers } from "./workloadUsers.ts";

export interface VolumeUsersView {
  readonly users: readonly VolumeUser[];
  /**
   * The pods that can keep writing to the first data volume during the migration.
   * The pods of Jobs do not count, because they end, and the migration suspends CronJobs.
   */
  readonly writingPods: readonly string[];
  /** Why a read has failed, whose users are missing from the list. Reads that the Role forbids do not count. */
  readonly unread: readonly string[];
}

type Pending<T> = Promise<Observed<T>>;

/** The reads that the caller has already started. */
interface Started {
  readonly set?: Pending<unknown>;
  readonly podObjects?: Pending<readonly unknown[]>;
  readonly cronJobs?: Pending<readonly unknown[]>;
  readonly claims?: Pending<readonly unknown[]>;
  readonly velero?: Pending<readonly VeleroView[] | undefined>;
}

/** A read that fails is noted in `unread`, and a kind that the cluster does not have counts as empty. */
export async function readVolumeUsers(reader: Reader, started: Started = {}): Promise<VolumeUsersView> {
  const { config } = reader;
  const { namespace, release } = config;
  const unread = new Set<string>();
  const near = (api: string, rest: string): string => `${api}/namespaces/${namespace}/${rest}`;
  const get = (what: string, path: string): Pending<unknown> =>
    reader.read(what, (kube) => kube.find<KubeObject>(path));
  const note = async <T>(read: Pending<T>): Promise<T | undefined> => {
    const seen = await read;
    if (!seen.known && seen.failure !== "forbidden") unread.add(seen.why);
    return valueOr(seen, undefined);
  };
  const list = async (what: string, path: string, read?: Pending<readonly unknown[]>) =>
    (await note(read ?? mapObserved(get(what, path), what, (all) => listAt(all, "items")))) ?? [];

  const noKeySecret = Promise.resolve(notKnown("not asked"));
  const backups = note(
    started.velero ?? reader.read("Velero's Backups", (kube) => readVelero(kube, config, noKeySecret)),
  );
  const [set, pods, cronJobs, claims, k8upSchedules, replicationSources, veleroSchedules] = await Promise.all(
    [
      note(started.set ?? get("the StatefulSet", near("/apis/apps/v1", `statefulsets/${release}`))),
      list("the pods", near("/api/v1", "pods"), started.podObjects),
      list("the CronJobs", near("/apis/batch/v1", "cronjobs"), started.cronJobs),
      list("the PersistentVolumeClaims", near("/api/v1", "persistentvolumeclaims"), started.claims),
      list("K8up's Schedules", near("/apis/k8up.io/v1", "schedules")),
      list("VolSync's ReplicationSources", near("/apis/volsync.backube/v1alpha1", "replicationsources")),
      list("Velero's Schedules", "/apis/velero.io/v1/schedules"),
    ],
  );
  const configMaps = new Map<string, Promise<unknown>>();
  const readData: ReadData = async (kind, name) => {
    if (kind !== "configmaps") return {};
    const what = `the ConfigMap ${clean(name)}`;
    const path = near("/api/v1", `configmaps/${encodeURIComponent(name)}`);
    if (!configMaps.has(name)) configMaps.set(name, note(get(what, path)));
    return dataIn(kind, await configMaps.get(name));
  };
  const objects = { set, pods, cronJobs, claims };
  const users = [
    ...(await workloadUsers(config, objects, readData)),
    ...backupTools(config, { ...objects, k8upSchedules, replicationSources, veleroSchedules }),
    ...veleroUsers(namespace, set, veleroSchedules, (await backups) ?? []),
  ];
  // Without this claim template, the other servers get no audit claim. Their containers still have logs.
  const hasAuditClaims = listAt(set, "spec", "volumeClaimTemplates").some((one) => nameOf(one) === "audit");
  return {
    users: users.filter(
      ({ volume, source }) =>
        volume === "data" || hasAuditClaims || (source.type === "workload" && source.access !== "mount"),
    ),
    writingPods: pods.filter((pod) => staysWriting(pod, release)).map((pod) => clean(nameOf(pod))),
    unread: [...unread].sort(),
  };
}

function staysWriting(pod: unknown, release: string): boolean {
  const isOfJob = listAt(pod, "metadata", "ownerReferences").some((one) => textAt(one, "kind") === "Job");
  return (
    nameOf(pod) !== `${release}-0` && !isOfJob && podUse(pod, claimName("data", release, 0)) === "writes"
  );
}
