// Reads what may still be to do after stage land. It writes nothing, and needs no OpenBao token.
import type { JournalEntry } from "../../cluster/journal.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { statefulSetsPath } from "../../cluster/paths.ts";
import { findKeySecret } from "../../openbao/keys/keySecret.ts";
import type { SyncOwner } from "../../release/argocd/argoApplications.ts";
import { readSyncOwners } from "../deliveries/argocd/readApplication.ts";
import { readMonitoring, type MonitoringView } from "./monitoring/readMonitoring.ts";
import type { Observed } from "./observed.ts";
import type { Reader } from "./reader.ts";
import { readVolumeUsers, type VolumeUsersView } from "./volumeUsers/readVolumeUsers.ts";
import { readUnsealers, type UnsealersView } from "./workloads/readUnsealers.ts";
import { keyCopyNames } from "../../run/state/history.ts";

export interface TaskFacts {
  readonly monitoring: Observed<MonitoringView | undefined>;
  readonly volumeUsers: VolumeUsersView;
  readonly workloads: Observed<UnsealersView>;
  /** The ApplicationSets and parent Applications of the server's Argo CD Application. */
  readonly syncOwners: Observed<readonly SyncOwner[]>;
  /** How many of the copies of the key Secret that the journal names still exist. */
  readonly keyCopies: Observed<number>;
}

/** @param history all journal entries, including those from before a rollback */
export async function readTaskFacts(reader: Reader, history: readonly JournalEntry[]): Promise<TaskFacts> {
  const { config } = reader;
  const { namespace, release } = config;
  const set = reader.read("the StatefulSet", (kube) =>
    kube.find<KubeObject>(`${statefulSetsPath(namespace)}/${release}`),
  );
  const [monitoring, volumeUsers, workloads, syncOwners, keyCopies] = await Promise.all([
    readMonitoring(reader),
    readVolumeUsers(reader, { set }),
    readUnsealers(reader, set),
    reader.read("the owner of the Argo CD Application", (kube) => readSyncOwners(kube, config)),
    reader.read("the copies of the key Secret", (kube) => countKeyCopies(kube, namespace, history)),
  ]);
  return { monitoring, volumeUsers, workloads, syncOwners, keyCopies };
}

async function countKeyCopies(
  kube: KubeReader,
  namespace: string,
  history: readonly JournalEntry[],
): Promise<number> {
  const copies = await Promise.all(
    [...keyCopyNames(history)].map((name) => findKeySecret(kube, namespace, name)),
  );
  return copies.filter((one) => one !== undefined).length;
}
