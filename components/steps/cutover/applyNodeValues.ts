// Step raft-values gives a single Raft node the Helm values for a cluster.
// Before: step prepare-node is done, and Pulumi has stored the values that the preview showed.
// After: those values are applied, with one replica, and openbao-0 is active with its id. It reads the new config at its
// next start, in the failover test. It has only been restarted if Kubernetes has replaced its pod because of the new
// config, or if the other nodes could not have reached it.
import { replicaValues } from "../../chart/modes.ts";
import { VALUES } from "../../chart/values.ts";
import { peerOf } from "../../openbao/openBaoStatus.ts";
import { applyRelease } from "../../release/applyRelease.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { rememberObjects } from "../../release/edits/objectsBefore.ts";
import { areValuesAhead } from "../../run/raftSource.ts";
import { Refused, type Facts, type Observation, type Step } from "../../run/step.ts";
import { labelActive } from "../../server/activeLabel.ts";
import { checkFirstPeer } from "../../server/firstPeer.ts";
import { readServerState } from "../../server/serverState.ts";
import { losesNodeId, settleNode } from "../../server/soleNode.ts";
import { protectLeaderMemory } from "../../server/leaderMemory.ts";
import { proveSuccessors } from "../../server/successor/prove.ts";
import { refuseLosingEdits, refuseUnplannedChanges } from "../editGuard.ts";
import { askForRaftValues } from "./awaitRaftValues.ts";
import { rollback } from "../../config/commands.ts";
import { readState, resultOf } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "raft-values": { file: "applyNodeValues"; facts: Restart & { nodeId: string } };
  }
}

const READS = ["nextPodWaived", "nextStartWaived", "discardEdits", "valuesFile"] as const;

export const applyNodeValues: Step<"raft-values", typeof READS, Facts<"raft-values">> = {
  id: "raft-values",
  reads: READS,
  needsPause: true,

  async observe(ctx): Promise<Observation<"raft-values">> {
    if (areValuesAhead(ctx.input.method, await readState(ctx))) return { state: "todo", observed: {} };
    return { state: "done", observed: (await resultOf(ctx, "raft-values"))?.observed ?? {} };
  },

  async act(ctx): Promise<Facts<"raft-values">> {
    const delivery = deliveryOf(ctx.input);
    const { unfitPod } = (await resultOf(ctx, "prepare-node"))?.observed ?? {};
    const current = await readServerState(ctx);
    // Kubernetes may replace such a pod as soon as the values are applied.
    if (unfitPod !== undefined) {
      await proveSuccessors(ctx, [`${ctx.input.release}-0`]);
      await protectLeaderMemory(ctx, [`${ctx.input.release}-0`]);
    }
    await labelActive(ctx, current, true);
    await refuseLosingEdits(ctx);
    await rememberObjects(ctx);
    if (delivery.userAppliesValues) await askForRaftValues(ctx);
    else {
      // The chart's default is 3, which would start two followers at once (H5).
      await delivery.patchValues(ctx, replicaValues(1));
      await applyRelease(ctx, () => Promise.resolve(undefined));
    }
    if (await losesNodeId(ctx))
      throw new Refused(
        `the pod template now gives ${ctx.input.release}-0 another node id, with which it could never lead. Do not restart it`,
        "I35",
        [
          `Find out what overrides ${VALUES.setNodeId}. To return to your former values:`,
          rollback("one-node"),
        ],
      );
    const restart = await settleNode(ctx, unfitPod);
    await refuseUnplannedChanges(ctx);
    return restart;
  },

  async verify(ctx, restart): Promise<Facts<"raft-values">> {
    const [{ statefulSet }, peers] = await Promise.all([readServerState(ctx), checkFirstPeer(ctx)]);
    const replicas = statefulSet.spec?.replicas;
    if (replicas === 1) return { ...restart, nodeId: peerOf(peers, `${ctx.input.release}-0`)?.nodeId };
    throw new Refused(
      `the StatefulSet has ${replicas} replicas after the Helm values for a cluster were applied, expected 1`,
      "I35",
      ["Find out what overrides the replica count. To return to your former values:", rollback("one-node")],
    );
  },
};
