// Shrinks the Raft cluster to openbao-0, once that is the only voter.
import { removeIfExists } from "../../cluster/kubeClient.ts";
import { applyRelease, pauseIfLeftResumed } from "../../release/applyRelease.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { showValues } from "../../release/values/valuesToApply.ts";
import { wantedReplicas } from "../../release/release.ts";
import { Refused, type Facts, type StepContext } from "../../run/step.ts";
import { until, keepWaiting } from "../../run/until.ts";
import { isOnLostNode, serverPods, waitUntilGone } from "../../server/serverPods.ts";
import { readServerState } from "../../server/serverState.ts";
import { removeRaftPeers } from "../replicas/removeFollowers.ts";
import { readMembership, type Membership } from "../replicas/votes.ts";
import { layerPath } from "../../release/values/layers.ts";
import { addedServiceValues, serviceLayer } from "../../release/values/serviceValues.ts";
import { mergedChanges } from "../../release/values/mergeValues.ts";
import { stopFollowerPods, scale } from "../../server/podControl.ts";
import { refuseLosingEdits } from "../editGuard.ts";
import { replicaValues } from "../../chart/modes.ts";
import { VALUES } from "../../chart/values.ts";
import { readState } from "../../run/state/readState.ts";

const ONE_REPLICA = replicaValues(1);

/** Has the release applied with one replica, and without the values of step service-values. */
export function returnToOneReplica(ctx: StepContext<"discardEdits" | "valuesFile">): Promise<void> {
  return deliveryOf(ctx.input).userAppliesValues ? askForOneReplica(ctx) : applyOneReplica(ctx);
}

/** Stops the followers' pods, and removes their nodes from the cluster. The StatefulSet must have one replica. */
export async function removeFollowers(ctx: StepContext, nodeCount: number): Promise<void> {
  await stopFollowers(ctx);
  const raft = await soleVoter(ctx);
  const length = Math.max(nodeCount, raft.peers.length) - 1;
  const followers = Array.from({ length }, (_, at) => `${ctx.input.release}-${at + 1}`);
  if (followers.length > 0) await removeRaftPeers(ctx, raft, followers);
}

/** @throws Refused unless Raft has one member, and the StatefulSet one replica (I35) */
export async function verifyOneNode(ctx: StepContext): Promise<Facts<"rollback-one-node">> {
  const [{ peers }, replicas] = await Promise.all([soleVoter(ctx), replicasNow(ctx)]);
  if (peers.length === 1 && replicas === 1) return { replicas, peers: peers.length };
  throw new Refused(
    `Raft has ${peers.length} members and the StatefulSet ${replicas} replicas, expected one of each. OpenBao is available`,
    "I35",
  );
}

/**
 * Returns the Raft membership.
 * @throws Refused unless openbao-0 is the leader and the only voter, so that the followers can be removed
 * without losing the quorum
 */
export async function soleVoter(ctx: StepContext): Promise<Membership> {
  const first = `${ctx.input.release}-0`;
  const raft = await readMembership(ctx);
  if (raft?.leader === first && raft.peers.filter(({ voter }) => voter).length === 1) return raft;
  throw new Refused(
    `${first} is not both the leader and the only voter, so no node was stopped. Unseal it if it is sealed`,
    "F70",
  );
}

export async function replicasNow(ctx: StepContext): Promise<number> {
  return (await readServerState(ctx)).statefulSet.spec?.replicas ?? 0;
}

async function applyOneReplica(ctx: StepContext<"discardEdits">): Promise<void> {
  const { namespace, release } = ctx.input;
  const delivery = deliveryOf(ctx.input);
  await pauseIfLeftResumed(ctx);
  const current = await readServerState(ctx);
  const added = addedServiceValues(await readState(ctx));
  if (added.length > 0 || wantedReplicas(current.release) !== 1 || !delivery.isApplied(current.release)) {
    await refuseLosingEdits(ctx);
    // If the layers of Helm values are ConfigMaps, the layer with the replica count would override the value
    // that is set below, so it is removed.
    if (delivery.patched === undefined) await removeIfExists(ctx.kube, layerPath(namespace, "replicas"));
    await delivery.patchValues(ctx, mergedChanges(ONE_REPLICA, serviceLayer(added, null)));
    await applyRelease(ctx, () => Promise.resolve(undefined));
  }
  // Scale explicitly: the followers were started before the Helm values had their count, and Helm may not
  // reset a count that is unchanged in the values.
  if ((await replicasNow(ctx)) !== 1) await scale(ctx.kube, namespace, release, 1);
}

async function askForOneReplica(ctx: StepContext<"valuesFile">): Promise<void> {
  if ((await replicasNow(ctx)) === 1) return;
  const added = addedServiceValues(await readState(ctx));
  await showValues(
    ctx,
    `${ctx.input.release}-0 is available, and no longer needs the other nodes.`,
    "set",
    ONE_REPLICA,
    ctx.input.valuesFile,
  );
  if (added.length > 0)
    ctx.log(`in the same change, remove ${added.join(" and ")}, which a single server does not need`);
  const what = `your deployment tool to apply ${VALUES.replicas}: 1`;
  await until(what, ctx.input.podTimeoutSeconds, async () => {
    const now = await replicasNow(ctx);
    return now === 1 ? { value: true } : { seen: `the StatefulSet has ${now} replicas` };
  }).catch(keepWaiting("OpenBao keeps running. Apply the value that is shown above."));
}

/**
 * Stops the follower pods and waits until they are gone. It does not wait for a pod on a lost node, because
 * Kubernetes cannot remove that pod and Raft no longer hears from it.
 */
async function stopFollowers(ctx: StepContext): Promise<void> {
  const followers = (await serverPods(ctx)).filter(
    ({ metadata }) => metadata?.name !== `${ctx.input.release}-0`,
  );
  await stopFollowerPods(ctx, followers);
  const lost = await Promise.all(followers.map((pod) => isOnLostNode(ctx, pod)));
  await waitUntilGone(
    ctx,
    followers.flatMap(({ metadata }, at) => (lost[at] ? [] : (metadata?.name ?? []))),
  );
}
