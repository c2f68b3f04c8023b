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
import { UNLESS_SHARED } from "../../release/deliveryAdvice";
import { phaseIn } from "../derived/progress";
import { keepFileStorage } from "./keepFileStorage";

const NO_REVISION =
  "Helm's history has no revision that is known to open the store, so a Helm rollback does not help.";

/**
 * Returns the remedy that reverts the change. The remedy restarts no pod: the next diagnosis decides on that,
 * once it sees the reverted state.
 * @param facts undefined to get the general form of the remedy, which the manual prints
 * @param selectsRaft true if the release's values select Raft for a server on file storage. The ConfigMap does not
 * show that after a failed upgrade.
 */
export function revertChange(
  facts: StatusFacts | undefined,
  config: MigrationConfig,
  selectsRaft = false,
): RemedyPart[] {
  const next = facts && nextStartOf(facts);
  const isUpdate = next?.opensStore === false && next.isUpdate;
  return [
    ...(facts === undefined
      ? [UNLESS_SHARED, ...deliveryOf(config).advice.revertLast(config)]
      : (undoWhilePaused(facts) ?? undo(facts, config, selectsRaft))),
    ...(isUpdate
      ? ["Keep automatic updates, such as Renovate's, away from OpenBao until it is migrated."]
      : []),
    "Then check again. The status says whether the pod has to be replaced and unsealed:",
    own("status"),
  ];
}

function undo(facts: StatusFacts, config: MigrationConfig, selectsRaft: boolean): RemedyPart[] {
  const next = nextStartOf(facts);
  const broken = next.opensStore === false ? next : undefined;
  const { advice, upgradedRelease, userAppliesValues } = deliveryOf(config);
  const rendersRaft = broken?.store === "file" && valueOr(facts.renderedStorage, undefined) === "raft";
  // From the pause on, the values for Raft are this program's own, unless the user applies them.
  const mayBeShared = userAppliesValues || phaseIn(facts).name === "preparing";
  if (!(rendersRaft || selectsRaft) || !mayBeShared)
    return broken === undefined ? advice.revertLast(config) : revertTo(facts, config, broken);
  const target = lastWorking(facts, "file");
  const pins = broken?.isUpdate === true ? versionsToPin(facts, config, target) : undefined;
  if (upgradedRelease === undefined) return keepFileStorage(config, [], pins);
  const withoutRevision = hasReadHistory(facts)
    ? [`${NO_REVISION} Upgrade the release now, with the file that is described next.`]
    : advice.revertLast(config);
  return keepFileStorage(config, helmRollback(config, target) ?? withoutRevision, pins);
}

function hasReadHistory({ revisions }: StatusFacts): boolean {
  return valueOr(revisions, []).some(({ storage }) => storage !== undefined);
}

/** Returns undefined unless this program upgrades the release with Helm, and Helm's history has such a revision. */
function helmRollback(config: MigrationConfig, target: ServerRevision | undefined): RemedyPart[] | undefined {
  const place = deliveryOf(config).upgradedRelease?.(config);
  if (place === undefined || target?.storage === undefined) return undefined;
  return [
    `Go back to Helm revision ${target.number}, which has storage "${clean(target.storage)}" and the image ${clean(target.image)}. This undoes every later change of the release:`,
    helm(["rollback", place.name, String(target.number)]),
  ];
}

function revertTo(
  facts: StatusFacts,
  config: MigrationConfig,
  { store, isUpdate }: { readonly store: string; readonly isUpdate: boolean },
): RemedyPart[] {
  const target = lastWorking(facts, store);
  if (deliveryOf(config).upgradedRelease === undefined)
    return isUpdate ? [pinVersions(facts, config, target)] : deliveryOf(config).advice.revertLast(config);
  const rollback = helmRollback(config, target);
  if (rollback !== undefined) return rollback;
  if (!hasReadHistory(facts)) return deliveryOf(config).advice.revertLast(config);
  return [
    NO_REVISION,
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
  const isOnFiles = valueOr(facts.renderedStorage, undefined) === "file";
  const storage = isOnFiles ? "" : ' If your values have a server config, it needs storage "file" again.';
  return deliveryOf(config).advice.pin(config, versionsToPin(facts, config, target), storage);
}

function versionsToPin(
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
  return chartVersion === undefined || tag === undefined
    ? `OpenBao's chart and the value ${key} to the exact versions that ran last (OpenBao 2.6 at most)`
    : `OpenBao's chart to version ${clean(chartVersion)}, and the value ${key} to "${clean(tag)}"`;
}
