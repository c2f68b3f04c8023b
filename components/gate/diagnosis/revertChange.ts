// Builds the instructions for reverting a change of the chart or its values that prevents the server from
// opening its store. The instructions depend on the tool that applies the chart.
import { clean } from "../../text/text";
import { helm, own } from "../../config/commands";
import type { MigrationConfig } from "../../config/configSchema";
import type { RemedyPart } from "../../config/remedy";
import { hasFileStorage } from "../../openbao/lacksFileStorage";
import { tagOf } from "../../openbao/imageTag";
import { valueOr } from "../read/observed";
import type { ServerRevision } from "../read/server/readRevisions";
import type { StatusFacts } from "../read/readStatusFacts";
import { nextStartOf } from "./nextStart";
import { deliveryOf } from "../../release/deliveryOf";
import { undoWhilePaused } from "../deliveries/argocd/pausedApplication";
import { VALUES } from "../../chart/values";

/**
 * Returns the remedy that reverts the change. The remedy restarts no pod: the next diagnosis decides on that,
 * once it sees the reverted state.
 * @param facts undefined to get the general form of the remedy, which the manual prints
 */
export function revertChange(facts: StatusFacts | undefined, config: MigrationConfig): RemedyPart[] {
  const next = facts && nextStartOf(facts);
  const isUpdate = next?.opensStore === false && next.isUpdate;
  return [
    ...(undoWhilePaused(facts) ??
      (facts !== undefined && next?.opensStore === false
        ? revertTo(facts, config, next)
        : deliveryOf(config).advice.revertLast(config))),
    ...(isUpdate
      ? ["Keep automatic updates, such as Renovate's, away from OpenBao until it is migrated."]
      : []),
    "Then check again. The status says whether the pod has to be replaced and unsealed:",
    own("status"),
  ];
}

function revertTo(
  facts: StatusFacts,
  config: MigrationConfig,
  { store, isUpdate }: { readonly store: string; readonly isUpdate: boolean },
): RemedyPart[] {
  const target = lastWorking(facts, store);
  const place = deliveryOf(config).upgradedRelease?.(config);
  if (place === undefined)
    return isUpdate ? [pinVersions(facts, config, target)] : deliveryOf(config).advice.revertLast(config);
  if (target?.storage !== undefined)
    return [
      `Go back to Helm revision ${target.number}, which has storage "${clean(target.storage)}" and the image ${clean(target.image)}. This undoes every later change of the release:`,
      helm(["rollback", place.name, String(target.number)]),
    ];
  const hasReadHistory = valueOr(facts.revisions, []).some(({ storage }) => storage !== undefined);
  if (!hasReadHistory) return deliveryOf(config).advice.revertLast(config);
  return [
    "Helm's history has no revision that is known to open the store, so a Helm rollback does not help.",
    isUpdate
      ? pinVersions(facts, config, undefined)
      : `In your Helm values, set the storage of the server config back to "${clean(store)}", and upgrade the release.`,
  ];
}

/**
 * Returns the newest revision that can open the store. A revision with the image of the running server is preferred,
 * because going back to it does not upgrade that server.
 */
function lastWorking({ revisions, pods, servers }: StatusFacts, store: string): ServerRevision | undefined {
  const serving = valueOr(pods, []).find(({ name }) => {
    const answer = servers[name];
    return answer?.known === true && answer.value.seal.initialized && answer.value.seal.storageType === store;
  });
  const fitting = valueOr(revisions, []).filter(
    ({ image, storage = store }) => storage === store && (store !== "file" || hasFileStorage(tagOf(image))),
  );
  return fitting.findLast(({ image }) => image === serving?.image) ?? fitting.at(-1);
}

function pinVersions(
  facts: StatusFacts,
  config: MigrationConfig,
  target: ServerRevision | undefined,
): string {
  // Without the permission to list revisions, a pod from before the update still shows what it was started with.
  const oldPod = valueOr(facts.pods, []).find(({ image }) => hasFileStorage(tagOf(image)));
  const last = target ?? (oldPod && { image: oldPod.image, chart: oldPod.labels["helm.sh/chart"] });
  // In the label helm.sh/chart, "_" replaces the "+" before build metadata, which Flux may have added. That
  // metadata is cut off.
  const chartVersion = /-(v?\d+\.[^_]*)/.exec(last?.chart ?? "")?.[1];
  const tag = /:([^:/@]+(?:@.*)?)$/.exec(last?.image ?? "")?.[1];
  const dependency = config.helmRelease?.dependency;
  const key = `${dependency === undefined ? "" : `${dependency}.`}${VALUES.imageTag}`;
  const pins =
    chartVersion === undefined || tag === undefined
      ? `OpenBao's chart and the value ${key} to the exact versions that ran last (OpenBao 2.6 at most)`
      : `OpenBao's chart to version ${clean(chartVersion)}, and the value ${key} to "${clean(tag)}"`;
  const isOnFiles = valueOr(facts.renderedStorage, undefined) === "file";
  const storage = isOnFiles ? "" : ' If your values have a server config, it needs storage "file" again.';
  return deliveryOf(config).advice.pin(config, pins, storage);
}
