// Reads what may still be to do after stage land. It writes nothing, and needs no OpenBao token.
import { textAt } from "../../cluster/fields";
import { type JournalEntry } from "../../cluster/journal";
import type { KubeReader } from "../../cluster/kubeClient";
import type { KubeObject } from "../../cluster/kubeObject";
import { statefulSetsPath } from "../../cluster/paths";
import { findKeySecret } from "../../openbao/keys/keySecret";
import type { SyncOwner } from "../../release/argocd/argoApplications";
import { readSyncOwners } from "../deliveries/argocd/readApplication";
import { readMonitoring, type MonitoringView } from "./monitoring/readMonitoring";
import { type Observed } from "./observed";
import type { Reader } from "./reader";
import { readVolumeUsers, type VolumeUsersView } from "./volumeUsers/readVolumeUsers";
import { readUnsealers, type UnsealersView } from "./workloads/readUnsealers";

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
  const names = new Set(history.flatMap(({ observed }) => textAt(observed, "keyCopy") ?? []));
  const copies = await Promise.all([...names].map((name) => findKeySecret(kube, namespace, name)));
  return copies.filter((one) => one !== undefined).length;
}
