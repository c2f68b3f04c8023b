// What only plain Helm adds to the dry runs of the Helm values for Raft.
import type { KubeReader } from "../../../cluster/kubeClient.ts";
import { readSetNodeId } from "../../../release/values/raftLayer.ts";
import { migrationMethod } from "../../../config/migrationMethod.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import type { ServerConfig } from "../../../openbao/config/configBlocks.ts";
import type { PlannedWrite } from "../../../cluster/dryRun.ts";
import { deliveryOf } from "../../../release/deliveryOf.ts";
import { deployedOf, helmRevisions, helmRecord } from "../../../release/record/helmRecord.ts";
import { subcharts } from "../../../release/helm/helmChart.ts";
import { renderedWrites } from "../../../release/values/raftObjects.ts";
import { HelmError } from "../../../release/helm/runHelm.ts";
import { collectionPath } from "../../../cluster/paths.ts";
import { nameOf } from "../../../cluster/fields.ts";
import { helmOwnerOf } from "../../../release/record/helmName.ts";

/**
 * Renders the changes for Raft with the chart that Helm has recorded. Returns no writes with another delivery, or if
 * the record lacks subcharts. `unrendered` is Helm's error, if rendering has failed.
 * @param pendingConfig the server config for Raft, or "" if none can be built
 */
export async function renderWithHelm(
  kube: KubeReader,
  config: MigrationConfig,
  pendingConfig: Promise<ServerConfig>,
  timeoutMs: number,
): Promise<{ readonly writes?: readonly PlannedWrite[]; readonly unrendered?: string }> {
  const place = deliveryOf(config).upgradedRelease?.(config);
  const revision = place && deployedOf(await helmRevisions(kube, place));
  const raftConfig = await pendingConfig;
  const recorded = revision && raftConfig !== "" ? helmRecord(revision) : undefined;
  if (recorded === undefined || subcharts(recorded).length > 0) return {};
  const source = { raftConfig, setNodeId: await readSetNodeId(kube, config, migrationMethod(config)) };
  try {
    return { writes: await renderedWrites(config, recorded, source, timeoutMs) };
  } catch (error) {
    if (!(error instanceof HelmError)) throw error;
    return { unrendered: error.summary };
  }
}

/**
 * Returns why an existing object with the same name blocks the change, or undefined if it does not. Helm refuses to
 * adopt an object that it did not create, whereas Flux and Argo CD adopt it.
 */
export async function whyHelmCannotAdopt(
  kube: KubeReader,
  config: MigrationConfig,
  { object }: PlannedWrite,
): Promise<string | undefined> {
  const place = deliveryOf(config).upgradedRelease?.(config);
  if (place === undefined) return undefined;
  const live = await kube.find(`${collectionPath(object, config.namespace)}/${nameOf(object)}`);
  return live === undefined || helmOwnerOf(live) === place.name
    ? undefined
    : "the object already exists, and Helm does not adopt an object that does not belong to its release";
}
