import { itemsOf, type KubeReader } from "../../../cluster/kubeClient";
import type { KubeObject } from "../../../cluster/kubeObject";
import { at, labelsAt, listAt, nameOf, textAt } from "../../../cluster/fields";
import {
  snapshotClaims,
  snapshotsView,
  startOf,
  includesNamespace,
  type SnapshotsView,
} from "./veleroSnapshots";
import { commandLine, takesSnapshot } from "../workloads/readJobs";

/** The newest Velero backup that includes OpenBao's namespace. */
export interface VeleroView {
  readonly name: string;
  readonly phase: string;
  /** The time at which the backup completed (RFC 3339). Empty while the backup is running. */
  readonly completedAt: string;
  /** The name of the backup's storage location, if Velero reports that location as unavailable. */
  readonly lostLocation: string | undefined;
  /**
   * The volumes in OpenBao's namespace that the backup is known to contain, as pod/volume or as the name of a
   * PersistentVolumeClaim.
   */
  readonly volumes: readonly string[];
  /**
   * The counts of the backup's volume snapshots. Velero's counts do not say which PersistentVolumeClaims they
   * cover.
   */
  readonly snapshots: SnapshotsView;
  /** The label selectors of the backup's hooks in OpenBao's namespace, except those that take a Raft snapshot. */
  readonly hookSelectors: readonly unknown[];
}

const CORE = "/apis/velero.io/v1";

/**
 * Reads the newest Velero backup that includes the namespace. Returns undefined if Velero is not installed.
 * `newest` is undefined if no backup includes the namespace.
 */
export async function readVelero(
  kube: KubeReader,
  namespace: string,
): Promise<{ readonly newest: VeleroView | undefined } | undefined> {
  const answer = await kube.find<KubeObject>(`${CORE}/backups`);
  if (answer === undefined) return undefined;
  const mine = itemsOf(`${CORE}/backups`, answer)
    .filter((backup) => includesNamespace(backup, namespace))
    .sort((a, b) => (startOf(a) < startOf(b) ? 1 : -1));
  const newest = mine[0];
  if (newest === undefined) return { newest: undefined };
  const name = nameOf(newest);
  const [files, uploads, snapshots, claims, locations] = await Promise.all([
    kube.find<KubeObject>(`${CORE}/podvolumebackups`),
    kube.find<KubeObject>("/apis/velero.io/v2alpha1/datauploads"),
    snapshotsView(kube, newest, namespace),
    snapshotClaims(kube, name, namespace),
    // If the user may not list the storage locations, the backup's location is assumed to be available.
    kube.find<KubeObject>(`${CORE}/backupstoragelocations`).catch(() => undefined),
  ]);
  const lost = listAt(locations, "items").find(
    (one) =>
      nameOf(one) === textAt(newest, "spec", "storageLocation") &&
      textAt(one, "metadata", "namespace") === textAt(newest, "metadata", "namespace") &&
      textAt(one, "status", "phase") === "Unavailable",
  );
  const ofIt = (list: unknown) =>
    listAt(list, "items").filter(
      (one) =>
        labelsAt(one, "metadata", "labels")["velero.io/backup-name"] === name &&
        textAt(one, "status", "phase") === "Completed",
    );
  return {
    newest: {
      name,
      phase: textAt(newest, "status", "phase") ?? "New",
      completedAt: textAt(newest, "status", "completionTimestamp") ?? "",
      lostLocation: lost === undefined ? undefined : nameOf(lost),
      snapshots,
      hookSelectors: listAt(newest, "spec", "hooks", "resources")
        .filter((hook) => includesNamespace({ spec: hook }, namespace))
        .filter((hook) => !listAt(hook, "pre").some((one) => takesSnapshot(commandLine(at(one, "exec")))))
        .map((hook) => at(hook, "labelSelector") ?? {}),
      volumes: [
        ...claims,
        ...ofIt(files)
          .filter((one) => textAt(one, "spec", "pod", "namespace") === namespace)
          .map((one) => `${textAt(one, "spec", "pod", "name")}/${textAt(one, "spec", "volume")}`),
        ...ofIt(uploads)
          .filter((one) => textAt(one, "spec", "sourceNamespace") === namespace)
          .map((one) => textAt(one, "spec", "sourcePVC") ?? "?"),
      ],
    },
  };
}
