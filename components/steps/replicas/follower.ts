// Before: the pods with lower ordinals have joined the cluster.
// After: the pod with this ordinal has joined the same cluster, is unsealed, and has caught up with the leader.
// If the ordinal is even, this pod and the previous one have stayed up, and all pods up to this one are voters.
// Before they vote, they have outlived their liveness and startup probes as standbys. Pods with a hook, a sidecar,
// an init container or a startup probe are also restarted once, which takes longer if the hook waits.
// If a follower fails, the followers that are not voters yet are removed again. Before the
// first follower is unsealed, the step checks that no Service routes to it.
import type { V1StatefulSet } from "@kubernetes/client-node";
import { KubeError, podEventsHint } from "../../cluster/kubeClient.ts";
import { docsPath, kubectl, bao as baoCommand } from "../../config/commands.ts";
import { remedyOf, withRemedy } from "../../config/remedy.ts";
import { sealStatusIfUp } from "../../openbao/openBaoStatus.ts";
import { VOTE_PATHS } from "../../openbao/raftVotes.ts";
import { Refused, type Step, type StepContext, type Facts, type Observation } from "../../run/step.ts";
import { hasRun, isSetAside } from "../../run/setAside.ts";
import { endHookByHand } from "../../server/hangingHook.ts";
import { joinPod } from "../../server/joining.ts";
import { withoutSealedServers } from "../../server/leaderOnly.ts";
import { describePodTrouble, untilServer } from "../../server/crashLog.ts";
import { StuckFollower } from "../../server/stuckFollower.ts";
import { readUnsealMethod } from "../../server/unseal/unseal.ts";
import { WRONG_KEY } from "../../server/unseal/giveKey.ts";
import { leaderAfterElection } from "../../server/leader.ts";
import { readServerState, podNames } from "../../server/serverState.ts";
import { podUids, findDataClaim, findPod } from "../../server/serverPods.ts";
import { findFollowerCause } from "./followerCause.ts";
import { bringUpInPairs, endsPair, type BroughtUp } from "./pair.ts";
import type { SealedFollower } from "./sealedFollower.ts";
import { assertSameCluster, untilHealthy, untilSteady } from "./probation.ts";
import { isScaledByUser, removeNonVoters } from "./removeFollowers.ts";
import {
  controlsVotes,
  hasVote,
  whileMarkingNewMembers,
  readMembership,
  clearNonVoterMarks,
  type Membership,
} from "./votes.ts";
import { adviseOnTimeout } from "../../run/until.ts";
import { ordinalOf } from "../../cluster/stepIds.ts";
import { resultOf, readState } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "follower-N": {
      file: "follower";
      facts: {
        replicas: number;
        voter: string | true;
        member: string;
        clusterId: string;
        /** The pods that run since a test restart. */
        restartedPods: PodIdentities;
        /** Whether the Services routed to the first follower while it was sealed. */
        sealedFollower: SealedFollower;
        /** The claim on which the Raft store of an earlier start was set aside. */
        setAsideOn: string;
      };
    };
  }
}

/**
 * The timeout for followers to become voters. Autopilot promotes them within 10 s, and the rest is a safety
 * margin.
 */
const VOTER_SECONDS = 120;
/**
 * The codes of the refusals that are caused by the follower itself. They include a wrong key, because a
 * follower that has initialised its own store rejects the cluster's tested key.
 */
const OWN_FAULTS = ["F42", "I28", WRONG_KEY];

export const follower: Step<`follower-${number}`, [], Facts<`follower-${number}`>> = {
  id: "follower",
  reads: [],
  needsPause: true,

  async observe(ctx): Promise<Observation<`follower-${number}`>> {
    const { pod, ordinal } = target(ctx);
    const current = await readServerState(ctx);
    if (!current.isMigrated) {
      return {
        state: "refuse",
        hazard: "H2",
        why: `${ctx.input.release}-0 does not run on Raft, so a follower has nothing to join`,
      };
    }
    const replicas = current.statefulSet.spec?.replicas ?? 0;
    // A lower replica count is fine if this follower has run before: the previous follower may have been
    // removed together with this one.
    if (replicas < ordinal && !hasRun(await readState(ctx), ordinal)) {
      return {
        state: "refuse",
        hazard: "F72",
        why: `the StatefulSet has ${replicas} replicas, but ${pod} can be added only when it has ${ordinal}`,
      };
    }
    if (replicas > ordinal && (await isVoter(ctx, pod))) {
      const status = await sealStatusIfUp(ctx.bao(pod));
      // A follower that the user's tool started (with delivery external, or after stage land) is still checked
      // once, even if it is already a voter.
      const isNew = (await isScaledByUser(ctx)) && (await resultOf(ctx, ctx.input.step)) === undefined;
      if (status !== undefined && !status.sealed && !isNew)
        return { state: "done", observed: { voter: true } };
    }
    if (replicas === ordinal) await refuseLeftovers(ctx, pod, ordinal);
    return { state: "todo", observed: { replicas } };
  },

  async act(ctx): Promise<Facts<`follower-${number}`>> {
    const { ordinal } = target(ctx);
    const { restarted, sealedFollower } = await addFollowers(ctx);
    const restartedPods = [...(await podUids(ctx))].filter(([pod]) => restarted.includes(pod));
    const raft = await readMembership(ctx);
    if (endsPair(ordinal) && raft !== undefined) await clearNonVoterMarks(raft, followersUpTo(ctx, ordinal));
    return { restartedPods: Object.fromEntries(restartedPods), sealedFollower };
  },

  async verify(ctx, { restartedPods, sealedFollower }): Promise<Facts<`follower-${number}`>> {
    const { pod, ordinal } = target(ctx);
    if (endsPair(ordinal)) await untilVoters(ctx, followersUpTo(ctx, ordinal));
    const clusterId = await assertSameCluster(ctx, pod);
    return endsPair(ordinal)
      ? { voter: pod, clusterId, restartedPods }
      : { member: pod, clusterId, sealedFollower };
  },
};

/**
 * Brings up this step's follower, and any lower follower that is not a voter yet. If one of them fails,
 * removes the non-voters again.
 * @param mayRetry whether a follower that is stuck with an incomplete store is added a second time
 */
async function addFollowers(ctx: StepContext, mayRetry = true): Promise<BroughtUp> {
  const { pod, ordinal } = target(ctx);
  const { statefulSet } = await readServerState(ctx);
  await unsealVoters(ctx, podNames(statefulSet), ordinal);
  const before = await readMembership(ctx);
  const ordinals = toBringUp(ctx, statefulSet, before, ordinal);
  const pods = ordinals.map((one) => podOf(ctx, one));
  const newcomers = pods.filter((one) => !hasVote(before, one));
  const holdsVotes = before !== undefined && newcomers.length > 0 && (await controlsVotes(before));
  if (before !== undefined && newcomers.length > 0 && !holdsVotes) {
    ctx.log(
      `OpenBao will make ${pod} a voter ten seconds after it has joined, even if it then crashes. To prevent that, autopilot must be on, and the token needs "update" on ${VOTE_PATHS.join(", ")}`,
    );
  }
  const outcome = await withoutSealedServers(ctx, async () => {
    let currentPod = pod;
    try {
      return await whileMarkingNewMembers(ctx, async () => {
        const broughtUp = await bringUpInPairs(ctx, ordinals, (one) => (currentPod = one));
        // The first follower of a pair gets no vote in its own step, and serves its probation in the next.
        if (holdsVotes && !endsPair(ordinal)) await untilHealthy(ctx, newcomers);
        else if (newcomers.length > 0) await untilSteady(ctx, newcomers, broughtUp.uptimes);
        return broughtUp;
      });
    } catch (error) {
      if (!(await hasFailed(ctx, currentPod, error))) throw error;
      const failure = await removeFollowersAndExplain(ctx, error as Error, pods);
      if (mayRetry && error instanceof StuckFollower && (await isRemoved(ctx, error.pod))) return error;
      throw failure;
    }
  });
  if (!(outcome instanceof StuckFollower)) return outcome;
  ctx.log(`${outcome.why}. It was removed from the cluster, and now joins again with an empty store`);
  return addFollowers(ctx, false);
}

async function isRemoved(ctx: StepContext, pod: string): Promise<boolean> {
  return !podNames((await readServerState(ctx)).statefulSet).includes(pod);
}

/**
 * Returns the ordinals of the followers to bring up: this one, and the lower ones that are not running or are
 * not voters.
 */
function toBringUp(
  ctx: StepContext,
  { spec }: V1StatefulSet,
  raft: Membership | undefined,
  ordinal: number,
): number[] {
  const isDue = (one: number) =>
    one >= (spec?.replicas ?? 0) || (raft !== undefined && !hasVote(raft, podOf(ctx, one)));
  return Array.from({ length: ordinal }, (_, at) => at + 1).filter((one) => one === ordinal || isDue(one));
}

async function untilVoters(ctx: StepContext, pods: readonly string[]): Promise<void> {
  let waiting: string | undefined;
  await untilServer(ctx, pods.at(-1)!, `${pods.join(" and ")} to be voters`, VOTER_SECONDS, async () => {
    const raft = await readMembership(ctx);
    waiting = raft && pods.find((pod) => !hasVote(raft, pod));
    if (raft === undefined) return { seen: "there is no leader" };
    return waiting === undefined ? { value: true } : { seen: `${waiting} is not a voter` };
  }).catch((error: unknown) =>
    adviseOnTimeout(
      waiting === undefined
        ? []
        : [
            "If a run with another token has made it a non-voter, promote it:",
            baoCommand("operator", "raft", "promote", waiting),
          ],
    )(error),
  );
}

/**
 * Returns true if the error shows that the follower has failed. Returns false for other errors, such as a
 * changed key Secret, or key holders who did not unseal in time.
 */
async function hasFailed(ctx: StepContext, pod: string, error: unknown): Promise<boolean> {
  if (error instanceof Refused) return OWN_FAULTS.includes(error.hazard);
  if (!(error instanceof KubeError) || error.reason !== "Timeout") return false;
  if ((await readUnsealMethod(ctx)) !== "people") return true;
  const status = await sealStatusIfUp(ctx.bao(pod));
  return !(status?.initialized === true && status.sealed);
}

/**
 * Removes the followers that are not voters, and returns an error of the same class as `error`. Its message
 * first describes the cluster's state, and then the original cause.
 */
async function removeFollowersAndExplain(
  ctx: StepContext,
  error: Error,
  pods: readonly string[],
): Promise<Error> {
  // One pod may fail to start because the pod before it has failed. Read the other pods' events and logs now,
  // because they disappear with the pods.
  const others = pods.filter((pod) => !error.message.includes(pod));
  const troubles = await Promise.all(
    others.map((pod) => describePodTrouble(ctx, pod).catch(() => undefined)),
  );
  // The pod that the error is about comes first, because the other one may just be in its test restart.
  const suspects = [...pods.filter((pod) => !others.includes(pod)), ...others];
  const causes = await Promise.all(suspects.map((pod) => findFollowerCause(ctx, pod).catch(() => undefined)));
  const found = error instanceof Refused && error.hazard !== "F42" ? undefined : causes.find(Boolean);
  // Drop the hint to read the pod's events: its warnings are already in the message, and the pod is about to
  // be removed.
  const why = error instanceof Refused ? error.why : error.message;
  const originalCause = pods.reduce((text, pod) => text.replace(podEventsHint(pod), ""), why);
  const details = [...troubles, originalCause].filter(Boolean).join(". ");
  const cause = found === undefined ? details : `${found.why}. Details: ${details}`;
  const message = `a follower has failed. ${await removeNonVoters(ctx)}. The cause: ${cause}`;
  // If the follower was removed, the next run moves its store aside, so the user does not have to delete
  // anything.
  const isSolved = error instanceof StuckFollower && (await isRemoved(ctx, error.pod));
  const left = await Promise.all(pods.map((pod) => findPod(ctx, pod).catch(() => undefined)));
  const byHand = left.flatMap(endHookByHand);
  const remedy = [
    ...byHand,
    ...(isSolved || byHand.length > 0 ? [] : remedyOf(error)),
    ...(found?.remedy ?? [
      `${docsPath("troubleshooting.md#a-follower-fails")} explains how to fix the cause.`,
    ]),
  ];
  return error instanceof Refused
    ? new Refused(message, error.hazard, remedy)
    : withRemedy(new KubeError(message, 0, "Timeout", { cause: error }), remedy);
}

/**
 * If there is no leader, unseals the lower pods before another node is added. They may have been restarted
 * since stage cutover or since they joined, and may have no hook that unseals them. With two voters, one
 * alone cannot elect a leader.
 */
async function unsealVoters(ctx: StepContext, pods: readonly string[], ordinal: number): Promise<void> {
  if ((await leaderAfterElection(ctx, pods)) !== undefined) return;
  for (const voter of pods.slice(0, ordinal)) {
    if ((await sealStatusIfUp(ctx.bao(voter)))?.sealed === true) await joinPod(ctx, voter);
  }
}

/**
 * Returns the follower that this step adds. The step's id ends with the ordinal, so step follower-1 adds
 * openbao-1.
 */
function target(ctx: StepContext): { pod: string; ordinal: number } {
  const ordinal = ordinalOf(ctx.input.step);
  if (ordinal === 0) throw new Error(`step "${ctx.input.step}" names no follower; this is a bug`);
  return { pod: podOf(ctx, ordinal), ordinal };
}

function podOf({ input }: StepContext, ordinal: number): string {
  return `${input.release}-${ordinal}`;
}

function followersUpTo(ctx: StepContext, ordinal: number): string[] {
  return Array.from({ length: ordinal }, (_, at) => podOf(ctx, at + 1));
}

async function isVoter(ctx: StepContext, pod: string): Promise<boolean> {
  return hasVote(await readMembership(ctx), pod);
}

/**
 * Throws `Refused` if the follower's PersistentVolumeClaim is left over from before this migration, because
 * it may contain another cluster's Raft data (I33).
 */
export async function refuseLeftovers(ctx: StepContext, pod: string, ordinal: number): Promise<void> {
  const claim = await findDataClaim(ctx, pod);
  if (claim === undefined) return;
  const migration = await readState(ctx);
  // The follower's PersistentVolumeClaim is safe if a rollback has cleared it, or if it belongs to this
  // migration. A follower that was scaled down may be needed for the quorum.
  if (hasRun(migration, ordinal) || isSetAside(migration, ordinal, claim.metadata?.uid ?? "")) return;
  // The journal may have been lost, so check whether the node is a member of the cluster. Only a leader can
  // answer that.
  const { release: name, replicas } = ctx.input;
  const { statefulSet } = await readServerState(ctx);
  if ((await leaderAfterElection(ctx, podNames(statefulSet))) === undefined) {
    throw new Refused(
      `there is no leader, and the election may need the node on volume "data-${pod}"`,
      "I33",
      [
        "Do not delete a volume. Start all nodes of the cluster again:",
        kubectl(["scale", "statefulset", name, `--replicas=${replicas}`]),
      ],
    );
  }
  if (await isVoter(ctx, pod)) return;
  throw new Refused(
    `PersistentVolumeClaim "data-${pod}" is from before this migration. With its old data, ${pod} could never join`,
    "I33",
    ["If you need nothing on it, delete it:", kubectl(["delete", "pvc", `data-${pod}`])],
  );
}
