// Step rollback-former-values returns a server that was one Raft node to that node, and to its former Helm values.
// Before: openbao-0 is the only voter. It is the leader, unless it is down and no other node has ever had a vote.
// After: the former Helm values are applied, and the release is paused again. openbao-0 is active, and is the only Raft
// member and the only pod. A server that was working has kept running, and reads its former config at its next start.
import { isRenderedFrom } from "../../openbao/config/configValue.ts";
import { haRaftConfig } from "../../openbao/config/targetValues.ts";
import { applyRelease, pauseIfLeftResumed } from "../../release/applyRelease.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { originalValues } from "../../release/values/originalValues.ts";
import { addedServiceValues, replicasLayer } from "../../release/values/serviceValues.ts";
import { layerOf, layerPath } from "../../release/values/layers.ts";
import { merged } from "../../release/values/mergeValues.ts";
import { showValues } from "../../release/values/valuesToApply.ts";
import { firstHasEveryWrite } from "../../run/state/rollbackProgress.ts";
import type { Observation, Step, StepContext } from "../../run/step.ts";
import { keepWaiting, until } from "../../run/until.ts";
import { currentLeader } from "../../server/leader.ts";
import { scale } from "../../server/podControl.ts";
import { renderedText, rendersRaft } from "../../server/renderedConfig.ts";
import { readServerState } from "../../server/serverState.ts";
import { restartsWithConfig } from "../../cluster/restartMarkers.ts";
import { settleNode } from "../../server/soleNode.ts";
import { protectLeaderMemory } from "../../server/leaderMemory.ts";
import { proveSuccessors } from "../../server/successor/prove.ts";
import { outdatedPods } from "../../server/outdatedPods.ts";
import { refuseLosingEdits } from "../editGuard.ts";
import { VALUES } from "../../chart/values.ts";
import {
  removeFollowers,
  replicasNow,
  returnToOneReplica,
  soleVoter,
  verifyOneNode,
} from "./shrinkToOneNode.ts";
import { readState } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "rollback-former-values": { file: "rollbackFormerValues"; facts: { replicas: number; peers: number } };
  }
}

const READS = ["nextPodWaived", "nextStartWaived", "discardEdits", "valuesFile"] as const;

export const rollbackFormerValues: Step<"rollback-former-values", typeof READS> = {
  id: "rollback-former-values",
  reads: READS,
  needsPause: true,

  async observe(ctx): Promise<Observation<"rollback-former-values">> {
    const migration = await readState(ctx);
    if (!migration.rollback.isUnderWay)
      return { state: "done", observed: { note: "no rollback is under way" } };
    // The former values have one replica, which would take the quorum from a cluster with other voters.
    if (!firstHasEveryWrite(migration) || (await currentLeader(ctx)) !== undefined) await soleVoter(ctx);
    return { state: "todo", observed: { replicas: await replicasNow(ctx) } };
  },

  async act(ctx) {
    const first = `${ctx.input.release}-0`;
    const before = await readServerState(ctx);
    const nodeCount = Math.max(ctx.input.replicas, before.statefulSet.spec?.replicas ?? 1);
    if (restartsWithConfig(before.statefulSet)) {
      await proveSuccessors(ctx, [first]);
      await protectLeaderMemory(ctx, [first]);
    }
    // With the former values, the Services may route to the followers even while those are stopping.
    const mayScale = !deliveryOf(ctx.input).userAppliesValues;
    if (mayScale && (await currentLeader(ctx)) !== undefined) await dropFollowers(ctx, nodeCount);
    await undoValues(ctx);
    // A server that cannot start with the config for a cluster keeps that config until its pod is replaced.
    const { status0, pod0 } = await readServerState(ctx);
    const isStuck = status0 === undefined && (await outdatedPods(ctx)).includes(first);
    await settleNode(ctx, isStuck ? pod0?.metadata?.uid : undefined);
    await dropFollowers(ctx, nodeCount);
  },

  verify: verifyOneNode,
};

async function dropFollowers(ctx: StepContext, nodeCount: number): Promise<void> {
  const { namespace, release } = ctx.input;
  if ((await replicasNow(ctx)) !== 1) await scale(ctx.kube, namespace, release, 1);
  await removeFollowers(ctx, nodeCount);
}

async function undoValues(ctx: StepContext<"discardEdits" | "valuesFile">): Promise<void> {
  const migration = await readState(ctx);
  // Without any entry of the migration, the journal may have been lost, and proves nothing.
  if (migration.step(["prepare-node", "raft-values"]).hasStarted || !migration.hasAnyStep)
    return deliveryOf(ctx.input).userAppliesValues ? askForFormerValues(ctx) : applyFormerValues(ctx);
  // Releases up to 1.5.0 changed only the replica count and the Services of such a server.
  if (migration.step("inventory-cutover").hasRun) await returnToOneReplica(ctx);
}

async function applyFormerValues(ctx: StepContext<"discardEdits">): Promise<void> {
  await pauseIfLeftResumed(ctx);
  await refuseLosingEdits(ctx);
  await deliveryOf(ctx.input).restoreValues(ctx, (await readServerState(ctx)).release);
  await applyRelease(ctx, () => Promise.resolve(undefined));
}

async function askForFormerValues(ctx: StepContext): Promise<void> {
  const { kube, input, journal } = ctx;
  const { release } = await readServerState(ctx);
  const layer = layerOf(await kube.find(layerPath(input.namespace, "raft")));
  const [ours, former] = [haRaftConfig(layer), originalValues(release)?.[VALUES.raftConfig] as string];
  const describeProblem = async (): Promise<string | undefined> => {
    const [replicas, rendered] = await Promise.all([replicasNow(ctx), renderedText(ctx)]);
    if (!(await rendersRaft(ctx)))
      return "the server config no longer selects Raft. DO NOT RESTART THE SERVER, and apply its former config";
    if (replicas !== 1) return `the StatefulSet has ${replicas} replicas`;
    const isOurs = ours !== undefined && isRenderedFrom(rendered, ours);
    return isOurs && !isRenderedFrom(rendered, former ?? "")
      ? "the server's ConfigMap still has the config for a cluster"
      : undefined;
  };
  if ((await describeProblem()) !== undefined) {
    const later = replicasLayer(await replicasNow(ctx), addedServiceValues(await readState({ journal })));
    await showValues(
      ctx,
      `${input.release}-0 no longer needs the other nodes.`,
      "undo",
      merged(layer, later),
    );
    await until(
      "your deployment tool to apply your former Helm values",
      input.podTimeoutSeconds,
      async () => {
        const problem = await describeProblem();
        return problem === undefined ? { value: true } : { seen: problem };
      },
    ).catch(keepWaiting("There is no hurry. Apply the Helm values that you had before the migration."));
  }
  await deliveryOf(input).restoreValues(ctx, release);
}
