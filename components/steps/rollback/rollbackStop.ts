// Step rollback-stop stops all servers. The outage of the rollback begins here.
// Before: a rollback is under way, and the release is paused, so nothing restarts the server.
// After: no server pod exists, except possibly the pod of one follower whose node is lost.
import { hasOtherKey, testKeyAfterKeyHolders } from "../../server/unseal/provenKey.ts";
import { renewLogin } from "../../run/renewLogin.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { isPaused } from "../../release/pause/pauseRecord.ts";
import { type Step, type StepContext, type Facts, type Observation, runByHand } from "../../run/step.ts";
import {
  isOnLostNode,
  lostNodeRemedy,
  remainingServerPods,
  waitUntilStopped,
} from "../../server/serverPods.ts";
import { readServerState, type ServerState } from "../../server/serverState.ts";
import { runsOnOldStore } from "./runsOnOldStore.ts";
import { refuseLosingEdits } from "../editGuard.ts";
import { assertReadyToKeepWrites } from "./rollbackTrial.ts";
import { recordRaftIssuers } from "../issuer/recordIssuers.ts";
import { isLeader } from "../../openbao/openBaoStatus.ts";
import { loadStep } from "../loadStep.ts";
import { rollbackOutageSteps } from "../../run/plan.ts";
import { setConfig } from "../../config/commands.ts";
import { announceOutage } from "../../run/outageNotice.ts";
import { keyPlace } from "../../openbao/keys/keySource.ts";
import { refuseUnwatchedOutage } from "../../run/unwatched.ts";
import { stopAllServers } from "../../server/podControl.ts";
import { proveSoleSuccessor } from "../../server/successor/prove.ts";
import { refuseUnlessWayBack } from "./wayBack.ts";
import { OTHER_KEY } from "../../run/rollbackRefusals.ts";
import { readState } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "rollback-stop": {
      file: "rollbackStop";
      facts: OnNode & { pods: readonly (string | undefined)[]; replicas: number };
    };
  }
}

const READS = [
  "volatile",
  "accepted",
  "strict",
  "namesFile",
  "trial",
  "nextPodWaived",
  "nextStartWaived",
  "wayBackWaived",
  "discardEdits",
  "rollbackMode",
] as const;

export const rollbackStop: Step<"rollback-stop", typeof READS> = {
  id: "rollback-stop",
  reads: READS,
  needsPause: true,

  async observe(ctx): Promise<Observation<"rollback-stop">> {
    const [current, pods] = await Promise.all([readServerState(ctx), remainingServerPods(ctx)]);
    if (await runsOnOldStore(ctx, current))
      return { state: "done", observed: { note: "it runs on the old storage" } };
    if (current.statefulSet.spec?.replicas === 0 && pods.length === 0) {
      return { state: "done", observed: { replicas: 0 } };
    }
    if (!isPaused(current.release) || !(await readState(ctx)).rollback.isUnderWay) {
      return {
        state: "refuse",
        hazard: "F72",
        why: "no rollback has paused the release, so the server could be started again while its data is moved",
        remedy: runByHand("rollback-begin"),
      };
    }
    const pod0 = `${ctx.input.release}-0`;
    if ((current.statefulSet.spec?.replicas ?? 0) > 0 && (await isOutOfReach(ctx, current))) {
      return {
        state: "refuse",
        hazard: "F41",
        why: `the node of ${pod0} is not ready, and the old store is on the volume of that pod. Nothing was stopped`,
        remedy: [
          `The rollback can continue when ${pod0} runs.`,
          ...lostNodeRemedy([pod0]),
          "To stay on Raft instead, cancel the rollback:",
          setConfig({ rollback: "false" }),
        ],
      };
    }
    const obstacle = current.status0?.sealed === false && (await deliveryOf(ctx.input).obstacle(ctx));
    if (obstacle) return { state: "refuse", hazard: "F54", ...obstacle };
    // The old store can only be unsealed with the key that was tested before the migration, so the key
    // Secret must still contain that key. The check does not apply to the other migration methods, where step
    // rollback-init restores the old key, or to the mode keep-writes, which copies Raft's keyring back with
    // the data.
    if (ctx.input.method.copiesEntries && ctx.input.rollbackMode === undefined && (await hasOtherKey(ctx))) {
      return { state: "refuse", hazard: "F24", why: `${keyPlace(ctx.input)} ${OTHER_KEY}` };
    }
    return {
      state: "todo",
      observed: { node: current.pod0?.spec?.nodeName, pods: pods.map((pod) => pod.metadata?.name) },
    };
  },

  async act(ctx) {
    await refuseUnlessWayBack(ctx);
    // The old values are applied during the outage, unless the user has applied them already.
    if (!deliveryOf(ctx.input).userAppliesValues) await refuseLosingEdits(ctx);
    if (ctx.input.rollbackMode === "keep-writes") await assertReadyToKeepWrites(ctx);
    else await testKeyAfterKeyHolders(ctx);
    const isAvailable = async (): Promise<boolean> => (await readServerState(ctx)).status0?.sealed === false;
    // The test pod can take minutes, so it runs before the login is renewed. stopAllServers reuses its result.
    await proveSoleSuccessor(ctx, "rollback");
    await renewLogin(ctx, isAvailable);
    const beforeStop = async (): Promise<void> => {
      await ctx.lease.assertHeld();
      if (ctx.input.rollbackMode === "keep-writes" && (await firstServerLeadsRaft(ctx)))
        await recordRaftIssuers(ctx);
      await refuseUnwatchedOutage(isAvailable);
      announceOutage(ctx);
    };
    await stopAllServers(ctx, "rollback", beforeStop, ctx.input.rollbackMode !== "keep-writes");
  },

  async verify(ctx): Promise<Facts<"rollback-stop">> {
    await waitUntilStopped(ctx);
    return { replicas: 0 };
  },

  next: (method) => rollbackOutageSteps(method).map(({ script }) => loadStep(script)),
};

async function firstServerLeadsRaft(ctx: StepContext): Promise<boolean> {
  const { isMigrated, status0 } = await readServerState(ctx);
  return isMigrated && status0?.sealed === false && isLeader(ctx.bao(`${ctx.input.release}-0`));
}

/**
 * Returns true if the volume of openbao-0 cannot be reached. The rollback needs that volume, so it would stop
 * the working servers for nothing (F41).
 */
async function isOutOfReach(ctx: StepContext, { pod0, statefulSet }: ServerState): Promise<boolean> {
  if (await isOnLostNode(ctx, pod0)) return true;
  // Only a scheduling failure that mentions a volume counts. Other causes, such as anti-affinity, disappear
  // when the other pods are stopped.
  const unplaced = pod0?.status?.conditions?.some(
    ({ type, status, message = "" }) =>
      type === "PodScheduled" && status === "False" && /volume/.test(message),
  );
  return unplaced === true && (statefulSet.status?.readyReplicas ?? 0) > 0;
}
