// Decides before the stop whether a rollback can start the server on its old store. The preflight check and the steps
// share this code.
import { VALUES } from "../../chart/values.ts";
import { nameOf } from "../../cluster/fields.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import { ordinalOf } from "../../cluster/readWorkload.ts";
import { podsPath } from "../../cluster/paths.ts";
import { serverContainer } from "../../cluster/serverContainer.ts";
import { rollback, setConfig } from "../../config/commands.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import type { RollbackMode } from "../../config/rollbackMode.ts";
import { standaloneConfig } from "../../openbao/config/targetValues.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { planOldServer, type OldServerPlan } from "../../release/oldServer/oldServerPlan.ts";
import { serverTag } from "../../release/oldServer/imageTags.ts";
import { pinValues, setTemplateImage } from "../../release/oldServer/pinValues.ts";
import { hasPins, namePins, showPins, type Pins } from "../../release/oldServer/pins.ts";
import { howToSupply } from "../../release/oldServer/suppliedServer.ts";
import { storageTypeIn } from "../../release/liveRelease.ts";
import { effectiveValues, type Release, type ReleaseName } from "../../release/release.ts";
import { Refused, type Obstacle, type StepContext } from "../../run/step.ts";
import type { ServerPod } from "../../server/serverPods.ts";
import { hasNodeId, readServerState } from "../../server/serverState.ts";
import { clean } from "../../text/text.ts";
import { mayReplacePods } from "../../cluster/updateStrategy.ts";
import type { SourceKind } from "../../sources/sourceKind.ts";
import { oldStoreOf } from "../../run/state/readState.ts";

export interface WayBack extends OldServerPlan {
  readonly obstacle: Obstacle | undefined;
  /** True if the obstacle is known to fail the rollback, so that no waiver removes it. */
  readonly isCertain: boolean;
}

export async function findWayBack(
  kube: KubeReader,
  name: ReleaseName,
  release: Release,
  mode: RollbackMode,
): Promise<WayBack> {
  const plan = await planOldServer(kube, name, release);
  const upgraded = mode === "keep-writes" ? await upgradedRaftPod(kube, name, plan.kind) : undefined;
  const certain = upgraded ? noDowngrade(upgraded, plan.kind) : raftConfigObstacle(name, release, plan.kind);
  return {
    ...plan,
    obstacle: certain ?? unknownValues(name, release, plan),
    isCertain: certain !== undefined,
  };
}

/** @throws Refused if the server would not start on its old store after the stop (I12) */
export async function refuseUnlessWayBack(ctx: StepContext<"rollbackMode" | "wayBackWaived">): Promise<void> {
  const { kube, input } = ctx;
  const { release } = await readServerState(ctx);
  const { obstacle, isCertain } = await findWayBack(
    kube,
    input,
    release,
    input.rollbackMode ?? "discard-writes",
  );
  if (obstacle !== undefined && (isCertain || input.wayBackWaived !== true))
    throw new Refused(`${obstacle.why}. Nothing was stopped`, "I12", obstacle.remedy);
}

/**
 * Gives the pod template the image of the running servers again, if a newer chart has put OpenBao 2.7 there and no
 * server has started with it. The rollback's Jobs take their image from the template, and have to open file storage.
 */
export async function keepRunningImage(ctx: StepContext): Promise<void> {
  const { release, statefulSet, pod0 } = await readServerState(ctx);
  const [image, tag] = [serverContainer(pod0?.spec?.containers)?.image ?? "", serverTag(pod0)];
  const { kind } = await oldStoreOf(ctx);
  const isAhead = kind.isMissingIn(serverTag(statefulSet)) && tag !== undefined && !kind.isMissingIn(tag);
  if (!isAhead || mayReplacePods(statefulSet) || (await upgradedRaftPod(ctx.kube, ctx.input, kind))) return;
  ctx.log(`the StatefulSet has an OpenBao without ${kind.name}, so it gets the running version ${tag} again`);
  await pinValues(ctx, release, { [VALUES.imageTag]: tag });
  await setTemplateImage(ctx, statefulSet, image);
}

/** Returns a pod that runs on Raft with an OpenBao that lacks the old storage. */
async function upgradedRaftPod(
  kube: KubeReader,
  name: ReleaseName,
  kind: SourceKind,
): Promise<ServerPod | undefined> {
  const pods = await kube.list<ServerPod>(podsPath(name.namespace));
  return pods.find(
    (pod) =>
      ordinalOf(nameOf(pod), name.release) !== undefined &&
      hasNodeId(pod) &&
      kind.isMissingIn(serverTag(pod)),
  );
}

function noDowngrade(pod: ServerPod, kind: SourceKind): Obstacle {
  return {
    why: `${nameOf(pod)} runs OpenBao ${clean(serverTag(pod) ?? "")} on Raft. That version has no ${kind.name}, and an older one cannot use data that it has served`,
    remedy: [
      "Do not downgrade the servers. To keep the writes, stay on Raft, and turn the rollback off:",
      setConfig({ rollback: "false" }),
      "Or return to the old store as it was at the cutover, WITHOUT any later writes:",
      rollback("discard-writes"),
    ],
  };
}

function raftConfigObstacle(name: ReleaseName, release: Release, kind: SourceKind): Obstacle | undefined {
  const config = standaloneConfig(effectiveValues(release));
  if (config === undefined || storageTypeIn(config) !== "raft") return undefined;
  return {
    why: `the server would not start on its old store, because ${VALUES.standaloneConfig} has storage "raft"`,
    remedy: howToSet(name, release, { [VALUES.standaloneConfig]: undefined }, kind),
  };
}

/** The user's own tool applies the values before the stop, and step rollback-ask-values checks what it has rendered. */
function unknownValues(
  name: ReleaseName,
  release: Release,
  { chart, pins, kind }: OldServerPlan,
): Obstacle | undefined {
  const unknown = Object.fromEntries(Object.entries(pins).filter(([, value]) => value === undefined));
  const { readsValues, userAppliesValues } = deliveryOf(name);
  if (userAppliesValues || !hasPins(unknown)) return undefined;
  const lack = readsValues ? "Helm's history no longer shows" : "this program has no record of";
  return {
    why: `${chart} may not start the server on its old store, and ${lack} ${namePins(unknown)} from before the migration`,
    remedy: readsValues ? howToSet(name, release, unknown, kind) : howToSupply(unknown, kind),
  };
}

function howToSet(name: ReleaseName, release: Release, values: Pins, kind: SourceKind): RemedyPart[] {
  const delivery = deliveryOf(name);
  return [
    ...showPins(name, values, kind),
    ...(delivery.howToEditRelease?.(name, release) ?? delivery.howToAddValues?.(name, release, {}) ?? []),
  ];
}
