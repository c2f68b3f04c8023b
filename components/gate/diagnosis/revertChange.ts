// Builds the instructions for reverting a change of the chart or its values that prevents the server from
// opening its store. The instructions depend on the tool that applies the chart.
import { clean } from "../../text/text.ts";
import { isAtLeast, versionNumbers } from "../../text/version.ts";
import { helm, own, rollback } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import { hasFileStorage, isFileStorage, FILE_STORAGE } from "../../sources/fileStorage/fileStorage.ts";
import { tagOf } from "../../openbao/imageTag.ts";
import { valueOr } from "../read/observed.ts";
import type { ServerRevision } from "../read/server/readRevisions.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import { nextStartOf, type BrokenStart } from "./nextStart.ts";
import { moveFilesBack, selectStore } from "./selectStore.ts";
import { isTagOlder, oldestVersionFor, revisionsOn, servingVersion } from "./storeVersion.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { undoWhilePaused } from "../deliveries/argocd/pausedApplication.ts";
import { VALUES } from "../../chart/values.ts";
import { UNLESS_SHARED } from "../../release/deliveryAdvice.ts";
import { migrationIn, server0 } from "../derived/progress.ts";
import { keepOldStorage } from "./keepOldStorage.ts";
import { isSource } from "../../sources/sourceKinds.ts";
import { PEBBLEDB_CHART, isPebbleDb } from "../../sources/pebbleDb/pebbleDb.ts";

const NO_REVISION =
  "Helm's history has no revision that is known to open the store, so a Helm rollback does not help.";

/** Goes with any advice to revert a change that may have included an upgrade. */
export const KEEP_VERSION =
  "Never return to an older OpenBao than one that has served this store, because it may not open the store.";

const UNLESS_CONVERTED =
  'If you have converted the store to PebbleDB, do not go back: keep OpenBao 2.7 or later, and give the server config the block storage "pebbledb" with the folder of that copy. Otherwise do the following.';

/**
 * Returns the remedy that reverts the change. The remedy restarts no pod: the next diagnosis decides on that,
 * once it sees the reverted state.
 * @param facts undefined to get the general form of the remedy, which the manual prints
 * @param selectsRaft true if the release's values select Raft for a server on the old storage. The ConfigMap does not
 * show that after a failed upgrade.
 */
export function revertChange(
  facts: StatusFacts | undefined,
  config: MigrationConfig,
  selectsRaft = false,
): RemedyPart[] {
  const next = facts && nextStartOf(facts);
  const isUpdate = next?.opensStore === false && next.isUpdate;
  const mayBeConverted = next?.opensStore === false && isFileStorage(next.store) && next.isPresumed === true;
  return [
    ...(mayBeConverted && valueOr(facts!.renderedStorage, undefined) !== "raft" ? [UNLESS_CONVERTED] : []),
    ...(facts === undefined
      ? [UNLESS_SHARED, ...revertLast(config)]
      : (undoWhilePaused(facts) ?? undoOwnApply(facts, config) ?? undo(facts, config, selectsRaft))),
    ...(isUpdate
      ? ["Keep automatic updates, such as Renovate's, away from OpenBao until it is migrated."]
      : []),
    "Then check again. The status says whether the pod has to be replaced and unsealed:",
    own("status"),
  ];
}

/** Returns how to continue if this program's own return to the old values has brought the defaults of a newer chart. */
function undoOwnApply(facts: StatusFacts, config: MigrationConfig): RemedyPart[] | undefined {
  const migration = migrationIn(facts);
  const next = nextStartOf(facts);
  const isOffRaft = valueOr(facts.renderedStorage, "raft") !== "raft";
  if (next.opensStore !== false || !isSource(next.store) || !isOffRaft) return undefined;
  const restores = "gives the server the config and the image that it ran with";
  if (migration.rollback.isUnderWay && migration.step("rollback-swap").isDone)
    return [`Run the rollback again, which ${restores}:`, rollback(migration.rollback.mode)];
  const isWithdrawn = migration.phase.name === "switching" && !migration.step("stop").hasPassed;
  return isWithdrawn && !deliveryOf(config).userAppliesValues
    ? [`This command ${restores}:`, own("repair")]
    : undefined;
}

function undo(facts: StatusFacts, config: MigrationConfig, selectsRaft: boolean): RemedyPart[] {
  const next = nextStartOf(facts);
  const broken = next.opensStore === false ? next : undefined;
  const { upgradedRelease, userAppliesValues } = deliveryOf(config);
  const rendersRaft = isSource(broken?.store) && valueOr(facts.renderedStorage, undefined) === "raft";
  // From the pause on, the values for Raft are this program's own, unless the user applies them.
  const mayBeShared = userAppliesValues || migrationIn(facts).phase.name === "preparing";
  if (!(rendersRaft || selectsRaft) || !mayBeShared)
    return broken === undefined ? revertLast(config) : revertTo(facts, config, broken);
  const target = lastWorking(facts, broken?.store ?? server0(facts)?.seal.storageType ?? FILE_STORAGE.type);
  const pins = broken?.isUpdate === true ? versionsToPin(facts, config, target) : undefined;
  if (upgradedRelease === undefined) return keepOldStorage(config, [], pins);
  const withoutRevision = hasReadHistory(facts)
    ? [`${NO_REVISION} Upgrade the release now, with the file that is described next.`]
    : revertLast(config);
  return keepOldStorage(config, helmRollback(config, target) ?? withoutRevision, pins);
}

function revertLast(config: MigrationConfig): RemedyPart[] {
  return [KEEP_VERSION, ...deliveryOf(config).advice.revertLast(config)];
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

function revertTo(facts: StatusFacts, config: MigrationConfig, broken: BrokenStart): RemedyPart[] {
  const { store, path, isUpdate, isTooOld } = broken;
  const isOnlyPathWrong = !isUpdate && !isTooOld && valueOr(facts.renderedStorage, undefined) === store;
  if (isOnlyPathWrong)
    return moveFilesBack(facts, `${config.release}-0`, broken) ?? selectStore(facts, config, broken);
  const target = lastWorking(facts, store);
  const byHelm = helmRollback(config, target);
  if (byHelm !== undefined) return byHelm;
  if (isTooOld || (path !== undefined && !isFileStorage(store))) return selectStore(facts, config, broken);
  // A version range brings the chart's new default config without any change that could be reverted.
  const hasNewDefault = isFileStorage(store) && isPebbleDb(valueOr(facts.renderedStorage, undefined));
  if (deliveryOf(config).upgradedRelease === undefined)
    return isUpdate || hasNewDefault ? [pinVersions(facts, config, target)] : revertLast(config);
  if (!hasReadHistory(facts)) return revertLast(config);
  return [
    NO_REVISION,
    isUpdate
      ? pinVersions(facts, config, undefined)
      : `In your Helm values, set the storage of the server config back to "${clean(store)}", and upgrade the release.`,
  ];
}

/**
 * Returns a revision that can open the store, and whose OpenBao is not older than one that may have served it. A revision with the
 * image of the running server is preferred, because going back to it does not upgrade that server.
 */
function lastWorking(facts: StatusFacts, store: string): ServerRevision | undefined {
  const serving = valueOr(facts.pods, []).find(({ name }) => {
    const answer = facts.servers[name];
    return answer?.known === true && answer.value.seal.initialized && answer.value.seal.storageType === store;
  });
  const oldest = oldestVersionFor(facts, store);
  const revisions = revisionsOn(facts, store).filter(({ image }) => !isTagOlder(image, oldest));
  const fitting = revisions.filter(({ image }) => !isFileStorage(store) || hasFileStorage(tagOf(image)));
  const same = fitting.findLast(({ image }) => image === serving?.image);
  const newest = fitting.at(-1);
  if (same !== undefined || newest === undefined) return same;
  if (serving !== undefined)
    return isTagOlder(newest.image, servingVersion(facts, store)) ? undefined : newest;
  // A later revision with a tag such as "latest" may have served the store with any version.
  const isFloating = ({ image }: ServerRevision): boolean => versionNumbers(tagOf(image) ?? "").length < 2;
  return revisions.some((one) => one.number > newest.number && isFloating(one)) ? undefined : newest;
}

function pinVersions(
  facts: StatusFacts,
  config: MigrationConfig,
  target: ServerRevision | undefined,
): string {
  const isOnFiles = isFileStorage(valueOr(facts.renderedStorage, undefined));
  const storage = isOnFiles ? "" : ' If your values have a server config, it needs storage "file" again.';
  // A revision of the StatefulSet does not show the config, so one with the old image may already have the new chart.
  const hasOldChart = ({ chart }: ServerRevision): boolean =>
    !isAtLeast(chartVersionIn(chart) ?? "", PEBBLEDB_CHART);
  const revisions = valueOr(facts.revisions, []).filter(({ image }) => image === target?.image);
  const last = isOnFiles ? target : revisions.findLast(hasOldChart);
  return deliveryOf(config).advice.pin(config, versionsToPin(facts, config, last), storage);
}

function versionsToPin(
  facts: StatusFacts,
  config: MigrationConfig,
  target: ServerRevision | undefined,
): string {
  // Without the permission to list revisions, a pod from before the update still shows what it was started with.
  const oldPod = valueOr(facts.pods, []).find(({ image }) => hasFileStorage(tagOf(image)));
  const last = target ?? (oldPod && { image: oldPod.image, chart: oldPod.labels["helm.sh/chart"] });
  const chartVersion = chartVersionIn(last?.chart);
  const needsOlderChart =
    isPebbleDb(valueOr(facts.renderedStorage, undefined)) && isAtLeast(chartVersion ?? "", PEBBLEDB_CHART);
  const tag = /:([^:/@]+(?:@.*)?)$/.exec(last?.image ?? "")?.[1];
  const dependency = config.helmRelease?.dependency;
  const key = `${dependency === undefined ? "" : `${dependency}.`}${VALUES.imageTag}`;
  return chartVersion === undefined || tag === undefined || needsOlderChart
    ? `OpenBao's chart and the value ${key} to the exact versions that ran last (chart 0.29 and OpenBao 2.6 at most)`
    : `OpenBao's chart to version ${clean(chartVersion)}, and the value ${key} to "${clean(tag)}"`;
}

/** In the label helm.sh/chart, "_" replaces the "+" before build metadata, which Flux may have added. That is cut off. */
function chartVersionIn(label = ""): string | undefined {
  return /-(v?\d+\.[^_]*)/.exec(label)?.[1];
}
