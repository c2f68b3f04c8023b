import { labelsAt, nameOf, numberAt, textAt } from "../../../cluster/fields.ts";
import type { JournalEntry } from "../../../cluster/journal.ts";
import type { KubeReader } from "../../../cluster/kubeClient.ts";
import type { KubeObject } from "../../../cluster/kubeObject.ts";
import { statefulSetsPath } from "../../../cluster/paths.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import { ownVolumes } from "../../../openbao/config/volumePaths.ts";
import { remainingCopies, type RemainingCopy } from "../../../run/state/remainingCopies.ts";

/**
 * Reads the claims and the data volume's mount path, and lists the copies of the secrets on the volumes. If the claims
 * cannot be read, no copy is taken to be gone.
 * @param history all journal entries, including those from before a rollback
 */
export async function readRemainingCopies(
  kube: KubeReader,
  config: MigrationConfig,
  history: readonly JournalEntry[],
): Promise<RemainingCopy[]> {
  const { namespace, release } = config;
  const [objects, set] = await Promise.all([
    kube.list<KubeObject>(`/api/v1/namespaces/${namespace}/persistentvolumeclaims`).catch(() => undefined),
    kube.find<KubeObject>(`${statefulSetsPath(namespace)}/${release}`).catch(() => undefined),
  ]);
  const claims = objects?.map((claim) => ({
    name: nameOf(claim),
    uid: textAt(claim, "metadata", "uid") ?? "",
    createdAt: textAt(claim, "metadata", "creationTimestamp"),
    annotations: labelsAt(claim, "metadata", "annotations"),
  }));
  return remainingCopies(history, config, claims, {
    replicas: numberAt(set, "spec", "replicas"),
    dataAt: ownVolumes(set).find(({ name }) => name === "data")?.at,
  });
}
