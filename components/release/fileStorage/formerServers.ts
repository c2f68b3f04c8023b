// Finds out how the server was set up while it ran on file storage. Helm's history shows that if the release's values
// can be read. Otherwise step stop has kept a copy of the server's config.
import type { ChartId } from "../../chart/defaults";
import { configMapName } from "../../chart/objects";
import { nameOf, textAt } from "../../cluster/fields";
import type { KubeReader } from "../../cluster/kubeClient";
import type { ServerConfig } from "../../openbao/config/configBlocks";
import { configValue } from "../../openbao/config/configValue";
import { standaloneConfig } from "../../openbao/config/targetValues";
import { ifForbidden } from "../ifForbidden";
import { renderedConfig, renderedStorage } from "../liveRelease";
import { keptFileConfig } from "../pause/fileConfig";
import { recordedRelease } from "../record/helmName";
import { helmRecord, helmRevisions, type HelmRecord } from "../record/helmRecord";
import { objectsOf } from "../record/manifestObjects";
import { chartValues, wantsRaft, type Release, type ReleaseName } from "../release";
import { isAfterFileStorage, serverTag } from "./imageTags";

export interface FormerServer {
  /** The Helm value from which the chart renders the server's config. */
  readonly config: ServerConfig;
  readonly tag?: string | undefined;
  /** The chart and the user's values for it, if Helm has recorded them. */
  readonly chart?: ChartId;
  readonly values?: Readonly<Record<string, unknown>>;
}

/** Each revision has to be parsed, and Helm can be told to keep all of them. */
const MOST_REVISIONS = 5;

/** Returns the revisions of the release that could run on file storage, newest first. */
export async function recordedServers(
  kube: KubeReader,
  name: ReleaseName,
  release: Release,
): Promise<FormerServer[]> {
  const revisions = await helmRevisions(kube, recordedRelease(name, release), true).catch(ifForbidden([]));
  return revisions
    .toReversed()
    .values()
    .filter(({ status }) => ["deployed", "superseded"].includes(status))
    .flatMap((revision) => {
      try {
        return serverIn(name, helmRecord(revision));
      } catch {
        // A damaged record of an old revision must not keep a rollback from ending the outage.
        return [];
      }
    })
    .take(MOST_REVISIONS)
    .toArray();
}

function serverIn(name: ReleaseName, recorded: HelmRecord): FormerServer[] {
  const values = chartValues(name, recorded.config);
  if (wantsRaft({ values })) return [];
  const objects = objectsOf(recorded.manifest);
  const configMap = objects.find(
    (one) => one.kind === "ConfigMap" && nameOf(one) === configMapName(name.release),
  );
  const tag = serverTag(objects.find((one) => one.kind === "StatefulSet" && nameOf(one) === name.release));
  if (configMap === undefined || renderedStorage(configMap) !== "file" || isAfterFileStorage(tag)) return [];
  const chart = {
    name: textAt(recorded.chart, "metadata", "name") ?? "",
    version: textAt(recorded.chart, "metadata", "version") ?? "",
  };
  return [{ config: standaloneConfig(values) ?? configValue(renderedConfig(configMap)), tag, chart, values }];
}

/** Returns the server whose config was copied into the pause Secret, if there is such a copy. */
export async function copiedServers(kube: KubeReader, name: ReleaseName): Promise<FormerServer[]> {
  const configMap = await keptFileConfig(kube, name);
  return configMap === undefined ? [] : [{ config: configValue(renderedConfig(configMap)) }];
}
