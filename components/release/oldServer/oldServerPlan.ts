// The Helm values from before the migration may leave the server's config and image to the chart. A newer chart then
// brings another storage, and an OpenBao that cannot open the files. This module decides, before anything is applied,
// which of the two have to be set explicitly so that the release starts the server on its old store.
import { VALUES } from "../../chart/values.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { podsPath } from "../../cluster/paths.ts";
import { standaloneConfig } from "../../openbao/config/targetValues.ts";
import { clean } from "../../text/text.ts";
import { isSameBuild } from "../../text/version.ts";
import { deliveryInfo } from "../deliveryInfo.ts";
import { storageTypeIn } from "../liveRelease.ts";
import { effectiveValues, type Release, type ReleaseName } from "../release.ts";
import { formerServers, type FormerServer } from "./formerServers.ts";
import { serverTag, tagInValues } from "./imageTags.ts";
import { readLiveServer } from "./liveServer.ts";
import { pinsOf, type Pins } from "./pins.ts";
import type { SourceKind, ChartId } from "../../sources/sourceKind.ts";

export interface OldServerPlan {
  readonly kind: SourceKind;
  /** Names the chart that the next apply uses, for a message. */
  readonly chart: string;
  /** The values that have to be set. An entry is undefined if the value that the server ran with is not known. */
  readonly pins: Pins;
}

/**
 * Reads what the release needs for the old storage. Its values may still select Raft.
 * @param forAnyChart true to rely on none of the chart's defaults
 */
export async function planOldServer(
  kube: KubeReader,
  name: ReleaseName,
  release: Release,
  forAnyChart = false,
): Promise<OldServerPlan> {
  const delivery = deliveryInfo(name);
  const pendingLive = readLiveServer(kube, name);
  const [next, former, live, pod0] = await Promise.all([
    delivery.nextChart(kube, name, release),
    pendingLive.then(({ kind }) => formerServers(kube, name, release, kind)),
    pendingLive,
    kube.find<KubeObject>(`${podsPath(name.namespace)}/${name.release}-0`),
  ]);
  const { kind } = live;
  // What the chart has really rendered counts more than what is known about it.
  const hasFailed = ![undefined, "raft"].includes(live.storage) && live.fault !== undefined;
  const hasGoodDefault = (value: keyof Pins): boolean => {
    if (forAnyChart || hasFailed || next === undefined || value in pinsOf(release)) return false;
    return next === "unchanged" || kind.isDefaultOf(next) || hasRunWithDefault(next, former, value);
  };

  const values = effectiveValues(release);
  const [config, tag] = [standaloneConfig(values), tagInValues(values)];
  // Stage land removes the user's own config in Git, and somebody may have applied that commit.
  const isRemoved =
    live.storage === "raft" && former[0]?.defaults?.includes(VALUES.standaloneConfig) === false;
  // A config for Raft is never replaced, because it may be that of a server whose data is on Raft.
  const needsConfig =
    config === undefined
      ? isRemoved || !hasGoodDefault(VALUES.standaloneConfig)
      : ![kind.type, "raft"].includes(storageTypeIn(config) ?? "raft");
  const needsTag = tag === undefined ? !hasGoodDefault(VALUES.imageTag) : kind.isMissingIn(tag);
  const knownTags = [live.tag, serverTag(pod0), ...former.map((one) => one.tag)];
  return {
    kind,
    chart: describeChart(next),
    pins: {
      ...(needsConfig && {
        [VALUES.standaloneConfig]: former.find((one) => one.config)?.config ?? live.fileConfig,
      }),
      ...(needsTag && { [VALUES.imageTag]: knownTags.find((one) => one && !kind.isMissingIn(one)) }),
    },
  };
}

function describeChart(next: ChartId | "unchanged" | undefined): string {
  if (next === undefined) return "a newer chart";
  return next === "unchanged" ? "the chart from before" : clean(`chart ${next.name} ${next.version}`);
}

/** Returns true if this chart has already served the old store with its own default for this value. */
function hasRunWithDefault(next: ChartId, former: readonly FormerServer[], value: keyof Pins): boolean {
  const isSame = ({ name, version }: ChartId): boolean =>
    name === next.name && isSameBuild(version, next.version);
  return former.some(({ chart, defaults }) => chart && isSame(chart) && defaults?.includes(value));
}
