// Step prepare-node makes sure that a single Raft node can start with the config for a cluster.
// Before: openbao-0 is the only Raft node, and is active. The release is paused, and has its own Helm values.
// After: OpenBao has accepted the new config in a test pod. The node's id is on its volume, unless it
// follows from the pod's name. The pod has the label of the active server. The server has kept running.
import { restartsWithConfig } from "../../cluster/restartMarkers.ts";
import { unreachableClusterAddress } from "../../openbao/config/clusterAddress.ts";
import { MISSING_TOOL, throwUnlessSucceeded } from "../../jobs/jobResult.ts";
import { runJob } from "../../jobs/nodeJob.ts";
import { nodeIdJob } from "../../jobs/stepJobs.ts";
import { field, type ServerConfig } from "../../openbao/config/configBlocks.ts";
import { isFixedId, isGeneratedId } from "../../openbao/config/raftStorage.ts";
import { outdatedPods } from "../../server/outdatedPods.ts";
import { storageBlock } from "../../openbao/config/serverConfig.ts";
import { peerOf } from "../../openbao/openBaoStatus.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { hasValuesRecord } from "../../release/values/originalValues.ts";
import { expectedRendering } from "../../release/values/raftTarget.ts";
import { areValuesAhead } from "../../run/raftSource.ts";
import { VOLUME_FULL } from "../../run/setAside.ts";
import { verifiedByAct, type Facts, type Observation, type Step, type StepContext } from "../../run/step.ts";
import { storeFacts } from "../../run/storeFacts.ts";
import { labelActive } from "../../server/activeLabel.ts";
import { planConfigTrial } from "../../server/configTrial.ts";
import { checkFirstPeer } from "../../server/firstPeer.ts";
import { renderedText, serverConfig } from "../../server/renderedConfig.ts";
import { hasNodeId, readServerState, type ServerState } from "../../server/serverState.ts";
import { storeFolderEnv } from "../../server/storeFolder.ts";
import { runConfigTrial } from "../../server/testServer.ts";
import { readState, resultOf } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "prepare-node": {
      file: "prepareNode";
      facts: {
        nodeId: string;
        /** The uid of the pod, if it cannot keep running with the config for a cluster. */
        unfitPod: string;
      };
    };
  }
}

const READS = ["performanceMultiplier", "standbyReads", "keepCache"] as const;

export const prepareNode: Step<"prepare-node", typeof READS, Facts<"prepare-node">> = {
  id: "prepare-node",
  reads: READS,
  needsPause: true,

  async observe(ctx): Promise<Observation<"prepare-node">> {
    const migration = await readState(ctx);
    // Once the values may have been applied, the ConfigMap no longer shows what the node has started with.
    if (areValuesAhead(ctx.input.method, migration) && !migration.step("raft-values").hasStarted)
      return { state: "todo", observed: {} };
    return { state: "done", observed: (await resultOf(ctx, "prepare-node"))?.observed ?? {} };
  },

  async act(ctx): Promise<Facts<"prepare-node">> {
    const { kube, input, journal } = ctx;
    const [current, rendered, config, peers, migration] = await Promise.all([
      readServerState(ctx),
      renderedText(ctx),
      serverConfig(ctx),
      checkFirstPeer(ctx),
      readState({ journal }),
    ]);
    const { release, statefulSet, pod0 } = current;
    if (!hasValuesRecord(release)) await deliveryOf(input).pause(ctx, release);
    const store = { ...storeFacts(migration), keepsStore: true };
    const expected = await expectedRendering(kube, input, release, store, rendered);
    await runConfigTrial(ctx, await planConfigTrial(ctx, expected));
    const { nodeId } = peerOf(peers, `${input.release}-0`)!;
    if (await needsIdFile(ctx, nodeId, current, config)) await saveNodeId(ctx, nodeId, pod0?.spec?.nodeName);
    await labelActive(ctx, current, true);
    const restarts = restartsWithConfig(statefulSet) || unreachableClusterAddress(config) !== undefined;
    return { nodeId, unfitPod: restarts ? pod0?.metadata?.uid : undefined };
  },

  verify: verifiedByAct,
};

/** Returns true if the config for a cluster will not name the node, and its id may not be on its volume yet. */
async function needsIdFile(
  ctx: StepContext,
  nodeId: string,
  { statefulSet }: ServerState,
  config: ServerConfig,
): Promise<boolean> {
  if (hasNodeId(statefulSet.spec?.template)) return false;
  const named = field(storageBlock(config).fields, "node_id");
  if (named !== undefined) return isFixedId(named, ctx.input.release);
  // The node may have started with a config that named it.
  return !isGeneratedId(nodeId) && (await outdatedPods(ctx)).length > 0;
}

async function saveNodeId(ctx: StepContext, id: string, node: string | undefined): Promise<void> {
  const job = nodeIdJob(ctx.input, { id, node, env: await storeFolderEnv(ctx, 0) });
  throwUnlessSucceeded(await runJob(ctx, job), {
    22: ["the data volume has no Raft store in the folder that the server config names", "I18"],
    24: VOLUME_FULL,
    29: MISSING_TOOL,
  });
}
