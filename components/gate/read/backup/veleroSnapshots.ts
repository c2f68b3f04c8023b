// Finds out whether a Velero Backup has a volume snapshot of the server's data volume. Velero 1.18 deletes its
// VolumeSnapshots when the backup ends, and native snapshots never have an object, so often only the Backup's
// count of snapshots is left.
import { itemsOf, type KubeReader } from "../../../cluster/kubeClient.ts";
import type { KubeObject } from "../../../cluster/kubeObject.ts";
import { at, booleanAt, labelsAt, nameOf, numberAt, textAt } from "../../../cluster/fields.ts";
import { exclusionsOf, includesNamespace } from "./veleroFilters.ts";
import { existedAtStart, groupByBackup, isCopyOf, type ObjectsOf } from "./veleroObjects.ts";

/** The volume snapshots of one Backup, both Velero-native and CSI. */
export interface SnapshotsView {
  readonly attempted: number;
  readonly completed: number;
  readonly errors: number;
  /** True if a ready VolumeSnapshot or VolumeSnapshotContent has the name of the data volume's claim. */
  readonly namesClaim: boolean;
  /** The number of claims of which Velero should have taken a snapshot. Undefined if they could not be listed. */
  readonly claims: number | undefined;
  /** The reasons, other than the claim's exclusion, why Velero may have taken no snapshot of the data volume. */
  readonly doubts: readonly string[];
}

/** The server's first pod and the claim of its data volume. Each is undefined if it does not exist. */
export interface BackedUpServer {
  readonly namespace: string;
  readonly pod: unknown;
  readonly claim: unknown;
}

const SNAPSHOTS = "/apis/snapshot.storage.k8s.io/v1";
/** Kubernetes cuts a `generateName` to this length before it appends five random characters. */
const MAX_NAME_PREFIX = 58;
/** The types of PersistentVolume that have no snapshots. */
const PLAIN_VOLUMES = ["local", "hostPath", "nfs"];

/**
 * Reads what is needed to describe the snapshots of these Backups, and returns the function that describes them.
 * @param copiesOf returns a Backup's PodVolumeBackups, which Velero makes in place of snapshots
 */
export async function readSnapshots(
  kube: KubeReader,
  backups: readonly unknown[],
  server: BackedUpServer,
  copiesOf: ObjectsOf,
): Promise<(backup: unknown) => SnapshotsView> {
  const { namespace, claim } = server;
  const isCounted = backups.some((backup) => countOf(backup, "Completed") > 0);
  const volumeName = textAt(claim, "spec", "volumeName") ?? "";
  // If the user may not read one of these lists, the snapshots count as unproven, and the read does not fail.
  const find = (path: string): Promise<KubeObject | undefined> =>
    kube.find<KubeObject>(path).catch(() => undefined);
  const listClaims = async (path: string): Promise<KubeObject[] | undefined> =>
    isCounted ? kube.list<KubeObject>(`${path}/persistentvolumeclaims`).catch(() => undefined) : undefined;
  const [objects, contents, ownClaims, allClaims, volume] = await Promise.all([
    find(`${SNAPSHOTS}/namespaces/${namespace}/volumesnapshots`),
    find(`${SNAPSHOTS}/volumesnapshotcontents`),
    listClaims(`/api/v1/namespaces/${namespace}`),
    listClaims("/api/v1"),
    isCounted && volumeName !== ""
      ? find(`/api/v1/persistentvolumes/${encodeURIComponent(volumeName)}`)
      : undefined,
  ]);
  const namedOf = groupByBackup(
    [...itemsOf("volumesnapshots", objects), ...itemsOf("volumesnapshotcontents", contents)].filter(
      (one) => booleanAt(one, "status", "readyToUse") === true && namesClaim(one, server),
    ),
  );
  return (backup) => {
    const spec = at(backup, "spec");
    const completed = countOf(backup, "Completed");
    const isAlone = JSON.stringify(at(spec, "includedNamespaces")) === JSON.stringify([namespace]);
    const claims = completed === 0 ? [] : isAlone ? ownClaims : allClaims;
    const copies = copiesOf(backup);
    return {
      attempted: countOf(backup, "Attempted"),
      completed,
      errors: numberAt(backup, "status", "errors") ?? 0,
      namesClaim: namedOf(backup).length > 0,
      claims: claims?.filter(
        (one) => isIncluded(one, backup, namespace) && !copies.some((copy) => isCopyOf(copy, one)),
      ).length,
      doubts: doubtsAbout(spec, server.pod, volume),
    };
  };
}

function countOf(backup: unknown, state: "Attempted" | "Completed"): number {
  const count = (kind: string): number => numberAt(backup, "status", `${kind}${state}`) ?? 0;
  return count("volumeSnapshots") + count("csiVolumeSnapshots");
}

function namesClaim(snapshot: unknown, { namespace, claim }: BackedUpServer): boolean {
  const reference = at(snapshot, "spec", "volumeSnapshotRef");
  if (reference === undefined)
    return textAt(snapshot, "spec", "source", "persistentVolumeClaimName") === nameOf(claim);
  // A VolumeSnapshotContent only has the name of its VolumeSnapshot, which Velero derives from the claim's.
  return (
    textAt(reference, "namespace") === namespace &&
    textAt(reference, "name")?.slice(0, -5) === `velero-${nameOf(claim)}-`.slice(0, MAX_NAME_PREFIX)
  );
}

function isIncluded(claim: unknown, backup: unknown, defaultNamespace: string): boolean {
  const spec = at(backup, "spec");
  return (
    textAt(claim, "status", "phase") === "Bound" &&
    existedAtStart(claim, backup) &&
    includesNamespace(spec, textAt(claim, "metadata", "namespace") ?? defaultNamespace) &&
    exclusionsOf(spec, "persistentvolumeclaims", labelsAt(claim, "metadata", "labels"), "").length === 0
  );
}

/**
 * A count also includes the snapshots of claims that have been deleted since. So it proves something only if
 * Velero had no reason to skip the data volume.
 */
function doubtsAbout(spec: unknown, pod: unknown, volume: unknown): string[] {
  const listsData = (annotation: string): boolean =>
    (textAt(pod, "metadata", "annotations", `backup.velero.io/${annotation}`) ?? "")
      .split(",")
      .includes("data");
  const isCopiedAsFiles =
    booleanAt(spec, "defaultVolumesToFsBackup") === true
      ? !listsData("backup-volumes-excludes")
      : listsData("backup-volumes");
  const name = "the data volume's PersistentVolume";
  return [
    ...exclusionsOf(spec, "persistentvolumes", labelsAt(volume, "metadata", "labels"), name),
    ...PLAIN_VOLUMES.filter((type) => at(volume, "spec", type) !== undefined).map(
      (type) => `${name} is of type ${type}, which has no snapshots`,
    ),
    ...(isCopiedAsFiles ? ["the data volume is set up for a file system backup, which is missing"] : []),
    ...(textAt(spec, "resourcePolicy", "name") === undefined
      ? []
      : ["its spec.resourcePolicy may skip the data volume"]),
  ];
}
