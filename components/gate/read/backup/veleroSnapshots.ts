import { itemsOf, type KubeReader } from "../../../cluster/kubeClient";
import type { KubeObject } from "../../../cluster/kubeObject";
import {
  at,
  booleanAt,
  labelsAt,
  listAt,
  nameOf,
  numberAt,
  textAt,
  textsAt,
  timeOf,
} from "../../../cluster/fields";

/**
 * The counts of one backup's volume snapshots, both Velero-native and CSI. Velero may have deleted the
 * snapshot objects since the backup.
 */
export interface SnapshotsView {
  readonly attempted: number;
  readonly completed: number;
  readonly errors: number;
  /** The fields of the backup's spec that may have excluded a volume. */
  readonly narrowed: readonly string[];
  /**
   * The number of bound PersistentVolumeClaims that the backup includes. Undefined if the claims could not be
   * listed.
   */
  readonly claims?: number;
  /** The names of the backup's PersistentVolumeClaims that are in OpenBao's namespace. */
  readonly own?: readonly string[];
}

const SNAPSHOTS = "/apis/snapshot.storage.k8s.io/v1";

/**
 * Returns true if the backup includes `namespace`. An empty list of included namespaces, or "*", means all
 * namespaces.
 */
export function includesNamespace(backup: unknown, namespace: string): boolean {
  const included = textsAt(backup, "spec", "includedNamespaces");
  const all = at(backup, "spec", "includedNamespaces") === undefined || included.length === 0;
  return (
    (all || included.includes("*") || included.includes(namespace)) &&
    !textsAt(backup, "spec", "excludedNamespaces").includes(namespace)
  );
}

export function startOf(backup: unknown): string {
  return textAt(backup, "status", "startTimestamp") ?? textAt(backup, "metadata", "creationTimestamp") ?? "";
}

export async function snapshotsView(
  kube: KubeReader,
  backup: unknown,
  namespace: string,
): Promise<SnapshotsView> {
  const status = (key: string) => numberAt(backup, "status", key) ?? 0;
  const base = {
    attempted: status("volumeSnapshotsAttempted") + status("csiVolumeSnapshotsAttempted"),
    completed: status("volumeSnapshotsCompleted") + status("csiVolumeSnapshotsCompleted"),
    errors: status("errors"),
    narrowed: backupFilters(backup),
  };
  if (base.completed === 0) return base;
  const included = textsAt(backup, "spec", "includedNamespaces");
  const alone = included.length === 1 && included[0] === namespace;
  const path = alone
    ? `/api/v1/namespaces/${namespace}/persistentvolumeclaims`
    : "/api/v1/persistentvolumeclaims";
  // If the user may not list the PersistentVolumeClaims, only their count stays unknown.
  const claims = await kube.list<KubeObject>(path).catch(() => undefined);
  if (claims === undefined) return base;
  const started = timeOf(startOf(backup)) ?? 0;
  const taken = claims.filter(
    (claim) =>
      textAt(claim, "status", "phase") === "Bound" &&
      includesNamespace(backup, textAt(claim, "metadata", "namespace") ?? namespace) &&
      (timeOf(textAt(claim, "metadata", "creationTimestamp")) ?? 0) <= started,
  );
  const own = taken.filter((claim) => (textAt(claim, "metadata", "namespace") ?? namespace) === namespace);
  return { ...base, claims: taken.length, own: own.map(nameOf) };
}

/**
 * Returns the PersistentVolumeClaims in `namespace` that have a ready snapshot in this backup. It checks the
 * VolumeSnapshots, and also the VolumeSnapshotContents, which outlive them.
 */
export async function snapshotClaims(kube: KubeReader, backup: string, namespace: string): Promise<string[]> {
  const list = (path: string) => kube.find<KubeObject>(path).catch(() => undefined);
  const [objects, contents] = await Promise.all([
    list(`${SNAPSHOTS}/namespaces/${namespace}/volumesnapshots`),
    list(`${SNAPSHOTS}/volumesnapshotcontents`),
  ]);
  const ready = (path: string, answer: KubeObject | undefined) =>
    itemsOf<KubeObject>(path, answer).filter(
      (one) =>
        labelsAt(one, "metadata", "labels")["velero.io/backup-name"] === backup &&
        booleanAt(one, "status", "readyToUse") === true,
    );
  return [
    ...ready("volumesnapshots", objects).map(
      (one) => textAt(one, "spec", "source", "persistentVolumeClaimName") ?? nameOf(one),
    ),
    // Velero names a snapshot velero-CLAIM-xxxxx, where CLAIM is the name of the PersistentVolumeClaim.
    ...ready("volumesnapshotcontents", contents)
      .filter((one) => textAt(one, "spec", "volumeSnapshotRef", "namespace") === namespace)
      .map((one) => textAt(one, "spec", "volumeSnapshotRef", "name") ?? "")
      .flatMap((name) => /^velero-(.+)-[a-z0-9]{5}$/.exec(name)?.[1] ?? []),
  ];
}

function backupFilters(backup: unknown): string[] {
  const kinds = /^(?:\*|persistentvolumeclaims?|persistentvolumes?|pvcs?|pvs?)$/i;
  const included = textsAt(backup, "spec", "includedResources");
  const has = (key: string) => {
    const value = at(backup, "spec", key);
    return value !== undefined && value !== null;
  };
  return [
    ...(included.length > 0 && !included.some((one) => kinds.test(one)) ? ["includedResources"] : []),
    ...(textsAt(backup, "spec", "excludedResources").some((one) => kinds.test(one))
      ? ["excludedResources"]
      : []),
    ...(has("labelSelector") ? ["labelSelector"] : []),
    ...(listAt(backup, "spec", "orLabelSelectors").length > 0 ? ["orLabelSelectors"] : []),
    ...(has("resourcePolicy") ? ["resourcePolicy"] : []),
  ];
}
