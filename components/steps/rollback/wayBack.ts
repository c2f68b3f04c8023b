// Decides before the stop whether a rollback can start the server on its file storage. The preflight check and the steps
// share this code.
import { VALUES } from "../../chart/values";
import { nameOf } from "../../cluster/fields";
import type { KubeReader } from "../../cluster/kubeClient";
import { ordinalOf } from "../../cluster/readWorkload";
import { podsPath } from "../../cluster/paths";
import { serverContainer } from "../../cluster/serverContainer";
import { rollback, setConfig } from "../../config/commands";
import type { RollbackMode } from "../../config/rollbackMode";
import { standaloneConfig } from "../../openbao/config/targetValues";
import { deliveryOf } from "../../release/deliveryOf";
import { planFileStorage, type FileStoragePlan } from "../../release/fileStorage/fileStoragePlan";
import { isAfterFileStorage, serverTag } from "../../release/fileStorage/imageTags";
import { pinValues, setTemplateImage } from "../../release/fileStorage/pinValues";
import { hasPins, namePins, showPins } from "../../release/fileStorage/pins";
import { storageTypeIn } from "../../release/liveRelease";
import { effectiveValues, type Release, type ReleaseName } from "../../release/release";
import { Refused, type Obstacle, type StepContext } from "../../run/step";
import type { ServerPod } from "../../server/serverPods";
import { hasNodeId, readServerState } from "../../server/serverState";
import { clean } from "../../text/text";
import { mayReplacePods } from "../../cluster/updateStrategy";

export interface WayBack extends FileStoragePlan {
  readonly obstacle: Obstacle | undefined;
}

export async function findWayBack(
  kube: KubeReader,
  name: ReleaseName,
  release: Release,
  mode: RollbackMode,
): Promise<WayBack> {
  const [plan, upgraded] = await Promise.all([
    planFileStorage(kube, name, release),
    mode === "keep-writes" ? upgradedRaftPod(kube, name) : undefined,
  ]);
  return { ...plan, obstacle: upgraded ? noDowngrade(upgraded) : valuesObstacle(name, release, plan) };
}

/** @throws Refused if the server would not start on its file storage after the stop (I12) */
export async function refuseUnlessWayBack(ctx: StepContext<"rollbackMode">): Promise<void> {
  const { kube, input } = ctx;
  const { release } = await readServerState(ctx);
  const { obstacle } = await findWayBack(kube, input, release, input.rollbackMode ?? "discard-writes");
  if (obstacle !== undefined)
    throw new Refused(`${obstacle.why}. Nothing was stopped`, "I12", obstacle.remedy);
}

/**
 * Gives the pod template the image of the running servers again, if a newer chart has put OpenBao 2.7 there and no
 * server has started with it. The rollback's Jobs take their image from the template, and have to open file storage.
 */
export async function keepRunningImage(ctx: StepContext): Promise<void> {
  const { release, statefulSet, pod0 } = await readServerState(ctx);
  const [image, tag] = [serverContainer(pod0?.spec?.containers)?.image ?? "", serverTag(pod0)];
  const isAhead = isAfterFileStorage(serverTag(statefulSet)) && tag !== undefined && !isAfterFileStorage(tag);
  if (!isAhead || mayReplacePods(statefulSet) || (await upgradedRaftPod(ctx.kube, ctx.input))) return;
  ctx.log(`the StatefulSet has an OpenBao without file storage, so it gets the running version ${tag} again`);
  await pinValues(ctx, release, { [VALUES.imageTag]: tag });
  await setTemplateImage(ctx, statefulSet, image);
}

/** Returns a pod that runs on Raft with an OpenBao that has no file storage. */
async function upgradedRaftPod(kube: KubeReader, name: ReleaseName): Promise<ServerPod | undefined> {
  const pods = await kube.list<ServerPod>(podsPath(name.namespace));
  return pods.find(
    (pod) =>
      ordinalOf(nameOf(pod), name.release) !== undefined &&
      hasNodeId(pod) &&
      isAfterFileStorage(serverTag(pod)),
  );
}

function noDowngrade(pod: ServerPod): Obstacle {
  return {
    why: `${nameOf(pod)} runs OpenBao ${clean(serverTag(pod) ?? "")} on Raft. That version has no file storage, and an older one cannot use data that it has served`,
    remedy: [
      "Do not downgrade the servers. To keep the writes, stay on Raft, and turn the rollback off:",
      setConfig({ rollback: "false" }),
      "Or return to the file storage as it was at the cutover, WITHOUT any later writes:",
      rollback("discard-writes"),
    ],
  };
}

/** With Argo CD, and with the user's own tool, values that this program cannot read may have what the plan lacks. */
function valuesObstacle(
  name: ReleaseName,
  release: Release,
  { chart, pins }: FileStoragePlan,
): Obstacle | undefined {
  const delivery = deliveryOf(name);
  if (!delivery.readsValues) return undefined;
  const config = standaloneConfig(effectiveValues(release));
  const selectsRaft = config !== undefined && storageTypeIn(config) === "raft";
  const unknown = selectsRaft
    ? { [VALUES.standaloneConfig]: undefined }
    : Object.fromEntries(Object.entries(pins).filter(([, value]) => value === undefined));
  if (!hasPins(unknown)) return undefined;
  return {
    why: selectsRaft
      ? `the server would not start on its file storage, because ${VALUES.standaloneConfig} has storage "raft"`
      : `${chart} may not start the server on its file storage, and Helm's history no longer shows ${namePins(unknown)} from before the migration`,
    remedy: [
      ...showPins(name, unknown),
      ...(delivery.howToEditRelease?.(name, release) ?? delivery.howToAddValues?.(name, release, {}) ?? []),
    ],
  };
}
