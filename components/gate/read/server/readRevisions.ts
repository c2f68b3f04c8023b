// Reads the earlier revisions of the server, so that the diagnosis can suggest one to revert to.
import { parseAllDocuments } from "yaml";
import { labelsAt, listAt, nameOf, numberAt, textAt } from "../../../cluster/fields.ts";
import type { KubeReader } from "../../../cluster/kubeClient.ts";
import type { KubeObject } from "../../../cluster/kubeObject.ts";
import { creationTime } from "../../../cluster/readWorkload.ts";
import { serverContainer } from "../../../cluster/serverContainer.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import { renderedStorage } from "../../../release/liveRelease.ts";
import type { HelmPlace } from "../../../release/record/helmName.ts";
import { helmRecord, helmRevisions } from "../../../release/record/helmRecord.ts";
import { deliveryOf } from "../../../release/deliveryOf.ts";
import { configMapName } from "../../../chart/objects.ts";

/** One revision of the Helm release, or of the StatefulSet where another tool applies the chart. */
export interface ServerRevision {
  readonly number: number;
  readonly image: string;
  /** When the revision was created, in milliseconds since 1970. */
  readonly createdAt: number;
  /** The label helm.sh/chart of the pod, such as "openbao-0.29.2". */
  readonly chart?: string | undefined;
  /** The storage type in the server config. A revision of the StatefulSet does not record it. */
  readonly storage?: string | undefined;
}

/**
 * The maximum number of Helm revisions to read, because each one has to be unpacked and parsed. Helm keeps
 * ten by default, but can be configured to keep all.
 */
const MOST_REVISIONS = 30;

/** Returns the revisions of the server, oldest first. */
export function readRevisions(kube: KubeReader, config: MigrationConfig): Promise<ServerRevision[]> {
  const place = deliveryOf(config).upgradedRelease?.(config);
  return place !== undefined ? ofHelm(kube, config, place) : ofStatefulSet(kube, config);
}

async function ofHelm(
  kube: KubeReader,
  config: MigrationConfig,
  place: HelmPlace,
): Promise<ServerRevision[]> {
  const applied = (await helmRevisions(kube, place, true)).filter(({ status }) =>
    ["deployed", "superseded"].includes(status),
  );
  return applied.slice(-MOST_REVISIONS).map((revision) => {
    const objects = parseAllDocuments(helmRecord(revision).manifest).map((one) => one.toJS() as KubeObject);
    const find = (kind: string, name: string): KubeObject | undefined =>
      objects.find((one) => textAt(one, "kind") === kind && nameOf(one) === name);
    const configMap = find("ConfigMap", configMapName(config.release));
    return {
      ...revisionOf(revision.revision, revision.secret, find("StatefulSet", config.release)),
      storage: configMap && renderedStorage(configMap),
    };
  });
}

async function ofStatefulSet(
  kube: KubeReader,
  { namespace, release }: MigrationConfig,
): Promise<ServerRevision[]> {
  const all = await kube.list<KubeObject & { data?: unknown }>(
    `/apis/apps/v1/namespaces/${namespace}/controllerrevisions`,
  );
  return all
    .filter((one) =>
      listAt(one, "metadata", "ownerReferences").some((owner) => textAt(owner, "name") === release),
    )
    .map((one) => revisionOf(numberAt(one, "revision") ?? 0, one, one.data))
    .sort((a, b) => a.number - b.number);
}

function revisionOf(number: number, record: KubeObject, statefulSet: unknown): ServerRevision {
  const server = serverContainer(listAt(statefulSet, "spec", "template", "spec", "containers"));
  const chart = labelsAt(statefulSet, "spec", "template", "metadata", "labels")["helm.sh/chart"];
  return { number, image: textAt(server, "image") ?? "", chart, createdAt: creationTime(record) };
}
