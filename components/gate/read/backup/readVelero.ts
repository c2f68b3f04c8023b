import { itemsOf, type KubeReader } from "../../../cluster/kubeClient.ts";
import type { KubeObject } from "../../../cluster/kubeObject.ts";
import { at, labelsAt, listAt, nameOf, numberAt, textAt, timeOf } from "../../../cluster/fields.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import type { KeySecretView } from "../../../openbao/keys/keySecretView.ts";
import { valueOr, type Observed } from "../observed.ts";
import { commandLine, takesSnapshot } from "../workloads/readJobs.ts";
import { exclusionsOf, includesNamespace } from "./veleroFilters.ts";
import { existedAtStart, groupByBackup, isCopyOf, startOf } from "./veleroObjects.ts";
import { readSnapshots, type SnapshotsView } from "./veleroSnapshots.ts";

/** A Velero Backup that includes OpenBao's namespace. "The claim" is that of the first server's data volume. */
export interface VeleroView {
  readonly name: string;
  readonly phase: string;
  /** The time at which the backup completed (RFC 3339). Empty while the backup is running. */
  readonly completedAt: string;
  /** The time after which Velero deletes the backup (RFC 3339). */
  readonly expiresAt: string | undefined;
  /** The name of the backup's storage location, if Velero reports that location as unavailable. */
  readonly lostLocation: string | undefined;
  /** The backup's PodVolumeBackups and DataUploads of the claim, or of another claim of the same name. */
  readonly copies: readonly VolumeCopy[];
  readonly snapshots: SnapshotsView;
  /** True if the claim was created after the backup began, or does not exist. */
  readonly predatesClaim: boolean;
  /** The reasons why the backup leaves out the claim. */
  readonly claimExclusions: readonly string[];
  /** The reasons why the backup lacks the key Secret. */
  readonly keySecretExclusions: readonly string[];
  /** The label selectors of the backup's hooks in OpenBao's namespace, except those that take a Raft snapshot. */
  readonly hookSelectors: readonly unknown[];
}

export interface VolumeCopy {
  readonly kind: "PodVolumeBackup" | "DataUpload";
  readonly phase: string;
  /** False if the copy was made from another claim of the same name. */
  readonly isOfClaim: boolean;
  /** True if the copy has stored nothing, which does not keep it from being Completed. */
  readonly isEmpty: boolean;
}

const CORE = "/apis/velero.io/v1";

/**
 * Reads the Velero Backups that include the namespace, and returns them with the newest first. Returns undefined
 * if Velero is not installed.
 */
export async function readVelero(
  kube: KubeReader,
  config: MigrationConfig,
  keySecret: Promise<Observed<KeySecretView>>,
): Promise<readonly VeleroView[] | undefined> {
  const { namespace, release } = config;
  const answer = await kube.find<KubeObject>(`${CORE}/backups`);
  if (answer === undefined) return undefined;
  const backups = itemsOf(`${CORE}/backups`, answer)
    .filter((backup) => includesNamespace(at(backup, "spec"), namespace))
    .sort((a, b) => startOf(b) - startOf(a));
  if (backups.length === 0) return [];
  const list = async (path: string): Promise<KubeObject[]> =>
    itemsOf(path, await kube.find<KubeObject>(path));
  const [podName, claimName] = [`${release}-0`, `data-${release}-0`];
  const [files, uploads, locations, pod, claim] = await Promise.all([
    list(`${CORE}/podvolumebackups`),
    list("/apis/velero.io/v2alpha1/datauploads"),
    // If the user may not list the storage locations, each backup's location is assumed to be available.
    list(`${CORE}/backupstoragelocations`).catch(() => []),
    kube.find<KubeObject>(`/api/v1/namespaces/${namespace}/pods/${podName}`),
    kube.find<KubeObject>(`/api/v1/namespaces/${namespace}/persistentvolumeclaims/${claimName}`),
  ]);
  const [filesOf, uploadsOf] = [groupByBackup(files), groupByBackup(uploads)];
  const snapshotsOf = await readSnapshots(kube, backups, { namespace, pod, claim }, filesOf);
  const secret = valueOr(await keySecret, undefined);
  const namesVolume = (spec: unknown): boolean =>
    (textAt(spec, "sourceNamespace") === namespace && textAt(spec, "sourcePVC") === claimName) ||
    (textAt(spec, "pod", "namespace") === namespace &&
      textAt(spec, "pod", "name") === podName &&
      textAt(spec, "volume") === "data");
  const describeCopies = (kind: VolumeCopy["kind"], copies: readonly unknown[]): VolumeCopy[] =>
    copies
      .filter((copy) => isCopyOf(copy, claim) || namesVolume(at(copy, "spec")))
      .map((copy) => ({
        kind,
        phase: phaseOf(copy),
        isOfClaim: isCopyOf(copy, claim),
        isEmpty: isEmpty(copy),
      }));
  return backups.map((backup) => ({
    name: nameOf(backup),
    phase: phaseOf(backup),
    completedAt: textAt(backup, "status", "completionTimestamp") ?? "",
    expiresAt: textAt(backup, "status", "expiration"),
    lostLocation: lostLocationOf(backup, locations),
    copies: [
      ...describeCopies("PodVolumeBackup", filesOf(backup)),
      ...describeCopies("DataUpload", uploadsOf(backup)),
    ],
    snapshots: snapshotsOf(backup),
    predatesClaim: claim === undefined || !existedAtStart(claim, backup),
    claimExclusions: exclusionsOf(
      at(backup, "spec"),
      "persistentvolumeclaims",
      labelsAt(claim, "metadata", "labels"),
      `the claim ${claimName}`,
    ),
    keySecretExclusions: secretExclusions(backup, secret),
    hookSelectors: hookSelectorsOf(at(backup, "spec"), namespace),
  }));
}

/** Returns the label selectors of the hooks that a Backup's spec has for the namespace, except those that take a Raft snapshot. */
export function hookSelectorsOf(spec: unknown, namespace: string): unknown[] {
  return listAt(spec, "hooks", "resources")
    .filter((hook) => includesNamespace(hook, namespace))
    .filter((hook) => !listAt(hook, "pre").some((one) => takesSnapshot(commandLine(at(one, "exec")))))
    .map((hook) => at(hook, "labelSelector") ?? {});
}

function phaseOf(object: unknown): string {
  return textAt(object, "status", "phase") ?? "New";
}

/** For an empty volume, Restic stores no snapshot, and Kopia stores one whose progress has no size. */
function isEmpty(copy: unknown): boolean {
  const progress = at(copy, "status", "progress");
  const isKopia = textAt(copy, "spec", "uploaderType") === "kopia";
  return (
    (textAt(copy, "status", "snapshotID") ?? "") === "" ||
    (isKopia && progress !== undefined && (numberAt(progress, "totalBytes") ?? 0) === 0)
  );
}

function lostLocationOf(backup: unknown, locations: readonly unknown[]): string | undefined {
  const name = textAt(backup, "spec", "storageLocation");
  const isLost = locations.some(
    (one) =>
      nameOf(one) === name &&
      textAt(one, "metadata", "namespace") === textAt(backup, "metadata", "namespace") &&
      phaseOf(one) === "Unavailable",
  );
  return isLost ? name : undefined;
}

function secretExclusions(backup: unknown, secret: KeySecretView | undefined): string[] {
  const isNewer = (timeOf(secret?.createdAt) ?? 0) > startOf(backup);
  return [
    ...exclusionsOf(at(backup, "spec"), "secrets", secret?.labels ?? {}, "the Secret"),
    ...(isNewer ? ["the Secret was created after the backup began"] : []),
  ];
}
