// Finds out how the server was set up while it ran on the old storage. If the release's values can be read, Helm's history
// and the record of the pause show that. Otherwise step stop has kept a copy of the server's config, or the user supplies it.
import { configMapName } from "../../chart/objects.ts";
import { nameOf, textAt } from "../../cluster/fields.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { ServerConfig } from "../../openbao/config/configBlocks.ts";
import { configValue } from "../../openbao/config/configValue.ts";
import { standaloneConfig } from "../../openbao/config/targetValues.ts";
import { deliveryInfo } from "../deliveryInfo.ts";
import { ifForbidden } from "../ifForbidden.ts";
import { renderedConfig, renderedStorage } from "../liveRelease.ts";
import { keptFileConfig } from "../pause/fileConfig.ts";
import { recordedRelease } from "../record/helmName.ts";
import { helmRecord, helmRevisions, type HelmRecord } from "../record/helmRecord.ts";
import { objectsOf } from "../record/manifestObjects.ts";
import { chartValues, wantsRaft, type Release, type ReleaseName } from "../release.ts";
import { serverAtPause } from "./oldServerRecord.ts";
import { serverTag } from "./imageTags.ts";
import { leftToChart } from "./pins.ts";
import { suppliedServer } from "./suppliedServer.ts";
import type { SourceKind, ChartId } from "../../sources/sourceKind.ts";

export interface FormerServer {
  /** The Helm value from which the chart renders the server's config. */
  readonly config?: ServerConfig | undefined;
  readonly tag?: string | undefined;
  /** The chart, and the names of the values that were left to its defaults, if those are known. */
  readonly chart?: ChartId;
  readonly defaults?: readonly string[];
}

/** Returns what is known about the server on the old storage, the most reliable first. */
export async function formerServers(
  kube: KubeReader,
  name: ReleaseName,
  release: Release,
  kind: SourceKind,
): Promise<FormerServer[]> {
  return deliveryInfo(name).readsValues
    ? [...(await recordedServers(kube, name, release, kind)), ...serverAtPause(release)]
    : [...(await copiedServers(kube, name)), await suppliedServer(kube, name, kind)];
}

/** Each revision has to be parsed, and Helm can be told to keep all of them. */
const MOST_REVISIONS = 5;

/** Returns the revisions of the release that could run on the old storage, newest first. */
async function recordedServers(
  kube: KubeReader,
  name: ReleaseName,
  release: Release,
  kind: SourceKind,
): Promise<FormerServer[]> {
  const revisions = await helmRevisions(kube, recordedRelease(name, release), true).catch(ifForbidden([]));
  return revisions
    .toReversed()
    .values()
    .filter(({ status }) => ["deployed", "superseded"].includes(status))
    .flatMap((revision) => {
      try {
        return serverIn(name, helmRecord(revision), kind);
      } catch {
        // A damaged record of an old revision must not keep a rollback from ending the outage.
        return [];
      }
    })
    .take(MOST_REVISIONS)
    .toArray();
}

function serverIn(name: ReleaseName, recorded: HelmRecord, kind: SourceKind): FormerServer[] {
  const values = chartValues(name, recorded.config);
  if (wantsRaft({ values })) return [];
  const objects = objectsOf(recorded.manifest);
  const configMap = objects.find(
    (one) => one.kind === "ConfigMap" && nameOf(one) === configMapName(name.release),
  );
  const tag = serverTag(objects.find((one) => one.kind === "StatefulSet" && nameOf(one) === name.release));
  if (configMap === undefined || renderedStorage(configMap) !== kind.type || kind.isMissingIn(tag)) return [];
  const chart = {
    name: textAt(recorded.chart, "metadata", "name") ?? "",
    version: textAt(recorded.chart, "metadata", "version") ?? "",
  };
  const config = standaloneConfig(values) ?? configValue(renderedConfig(configMap));
  return [{ config, tag, chart, defaults: leftToChart(values) }];
}

/** Returns the server whose config was copied into the pause Secret, if there is such a copy. */
async function copiedServers(kube: KubeReader, name: ReleaseName): Promise<FormerServer[]> {
  const configMap = await keptFileConfig(kube, name);
  return configMap === undefined ? [] : [{ config: configValue(renderedConfig(configMap)) }];
}
