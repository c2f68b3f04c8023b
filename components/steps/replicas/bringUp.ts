import type { V1Pod, V1PodSpec, V1StatefulSet } from "@kubernetes/client-node";
import { unfinishedHooks } from "../../cluster/postStartHook.ts";
import { runsOwnCode, serverContainer } from "../../cluster/serverContainer.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { sealStatusIfUp } from "../../openbao/openBaoStatus.ts";
import { assertNotStuck, explainingStuck } from "../../server/stuckFollower.ts";
import { joinPod } from "../../server/joining.ts";
import { describePodTrouble } from "../../server/crashLog.ts";
import { wasUnsealedTwice } from "../../server/unseal/doubleUnseal.ts";
import { assertProven, readUnsealMethod } from "../../server/unseal/unseal.ts";
import { readServerState } from "../../server/serverState.ts";
import { serverRestartCount, isServerRunning, findPod } from "../../server/serverPods.ts";
import { waitForRunning } from "../../server/serverWaits.ts";
import { makeLogFolders } from "../auditVolumes.ts";
import { assertSameCluster, catchUp } from "./probation.ts";
import { clearVolume } from "./removeFollowers.ts";
import { hasVote, withholdVote, readMembership } from "./votes.ts";
import { kubectl } from "../../config/commands.ts";
import { endBackOff, replaceFollower, scale } from "../../server/podControl.ts";
import { resultOf } from "../../run/state/readState.ts";

/**
 * The number of restarts that counts as a crash loop. Fewer are normal, because a postStart hook may fail
 * while the follower has not reached the leader yet.
 */
const MAX_RESTARTS = 3;

/**
 * Starts a follower if it is not running.
 * @returns true if an earlier step has added the follower, and it still runs on the same store
 */
export async function startFollower(ctx: StepContext, ordinal: number): Promise<boolean> {
  const pod = `${ctx.input.release}-${ordinal}`;
  const { statefulSet } = await readServerState(ctx);
  const isNew = (statefulSet.spec?.replicas ?? 0) <= ordinal;
  if (isNew) await start(ctx, pod, ordinal);
  else await startAgain(ctx, pod, statefulSet);
  return !isNew && (await resultOf(ctx, `follower-${ordinal}`)) !== undefined;
}

/**
 * Waits until a running follower is an unsealed member of the cluster with all data. It does not make the
 * follower a voter.
 * @param wasAddedBefore the result of `startFollower`
 * @returns true if the follower has to pass a test restart before it becomes a voter
 */
export async function joinFollower(
  ctx: StepContext,
  ordinal: number,
  wasAddedBefore: boolean,
): Promise<boolean> {
  const pod = `${ctx.input.release}-${ordinal}`;
  if (!wasAddedBefore) await makeLogFolders(ctx, pod, ordinal);
  await joinPod(ctx, pod);
  await assertSameCluster(ctx, pod);
  const needsRestart =
    (await withholdVote(ctx, pod)) &&
    mayStartDifferently((await readServerState(ctx)).statefulSet.spec?.template.spec) &&
    (await readUnsealMethod(ctx)) !== "people";
  if (needsRestart || !wasAddedBefore) await catchUp(ctx, pod);
  if (!needsRestart && !wasAddedBefore) await replaceIfUnsealedTwice(ctx, pod);
  return needsRestart;
}

/** A startup probe may pass only because a new follower is not initialised yet, whereas it later meets a standby. */
function mayStartDifferently(spec: V1PodSpec | undefined): boolean {
  return runsOwnCode(spec) || serverContainer(spec?.containers)?.startupProbe !== undefined;
}

async function start(ctx: StepContext, pod: string, ordinal: number): Promise<void> {
  const { namespace, release } = ctx.input;
  // The pod's postStart hook unseals it with the key in the Secret. A wrong key leaves a joining node stuck
  // (F26).
  await assertProven(ctx, [
    `Start ${pod} by hand, and then unseal it:`,
    kubectl(["scale", "statefulset", release, `--replicas=${ordinal + 1}`]),
  ]);
  await clearVolume(ctx, ordinal);
  await withholdVote(ctx, pod);
  await scale(ctx.kube, namespace, release, ordinal + 1);
}

/**
 * Restarts a follower that the StatefulSet already includes. If the user has fixed the pod template since the
 * follower failed, the pod is replaced, because with update strategy OnDelete only a new pod gets the fix. So is a
 * pod whose hook has outlasted an earlier wait, because a running hook does not read its corrected script again.
 */
async function startAgain(ctx: StepContext, pod: string, { status }: V1StatefulSet): Promise<void> {
  const isMarkedNonVoter = await withholdVote(ctx, pod);
  const object = await findPod(ctx, pod);
  const revision = object?.metadata?.labels?.["controller-revision-hash"];
  const isOutdated = revision !== undefined && revision !== status?.updateRevision;
  if (!isMarkedNonVoter || !(isOutdated || hasOverdueHook(ctx, object))) return endBackOff(ctx, pod);
  // Let an unsealed server catch up before it is replaced. A server that is sealed, down or in its hook
  // receives no data, so there is nothing to wait for.
  if (isServerRunning(object) && (await sealStatusIfUp(ctx.bao(pod)))?.sealed === false) {
    await assertSameCluster(ctx, pod);
    await catchUp(ctx, pod);
  }
  await replace(ctx, pod);
}

function hasOverdueHook({ input }: StepContext, pod: V1Pod | undefined): boolean {
  const age = Date.now() - new Date(pod?.metadata?.creationTimestamp ?? Date.now()).getTime();
  return pod !== undefined && unfinishedHooks(pod).length > 0 && age >= input.podTimeoutSeconds * 1000;
}

/**
 * Waits until the pod's server container is running.
 * @throws Refused if it is in a crash loop (F42)
 */
export async function untilRunning(ctx: StepContext, pod: string): Promise<void> {
  const observedPod = await explainingStuck(ctx, pod, () => waitForRunning(ctx, pod, MAX_RESTARTS));
  if (isServerRunning(observedPod)) return;
  await assertNotStuck(ctx, pod);
  const trouble = (await describePodTrouble(ctx, pod)) ?? "Kubernetes reports no reason";
  throw new Refused(`${pod} was restarted ${serverRestartCount(observedPod)} times. ${trouble}`, "F42");
}

/**
 * Begins the test restart of a follower, and returns when its old pod is gone. A follower is restarted before
 * it becomes a voter, because a voter that cannot start a second time could later cost the quorum. The restart
 * also repairs a server that was unsealed twice (see doubleUnseal.ts).
 */
export async function beginTestRestart(ctx: StepContext, pod: string): Promise<void> {
  ctx.log(`${pod} has joined. Before it becomes a voter, it is restarted once to check that it starts again`);
  await replace(ctx, pod);
}

/** Waits until a follower is unsealed again after `beginTestRestart`. */
export async function finishTestRestart(ctx: StepContext, pod: string): Promise<void> {
  await untilRunning(ctx, pod);
  if (!(await joinPod(ctx, pod))) return;
  ctx.log(
    `after its restart nothing in ${pod} unsealed it, so this program did. If a hook or a sidecar should unseal it, find out why that failed: after the migration, this program will no longer unseal it`,
  );
}

/**
 * Replaces a follower that was unsealed twice (see doubleUnseal.ts). If it is already a voter, this only logs
 * a warning.
 */
async function replaceIfUnsealedTwice(ctx: StepContext, pod: string): Promise<void> {
  if (!(await wasUnsealedTwice(ctx, pod))) return;
  const twice = `${pod} got the unseal key twice, and cannot hand over its leadership`;
  if (hasVote(await readMembership(ctx), pod))
    return ctx.log(`${twice}. Restart it when all nodes are voters`);
  ctx.log(`${twice}. The pod is replaced now, before it becomes a voter`);
  await replace(ctx, pod);
  await untilRunning(ctx, pod);
  await joinPod(ctx, pod);
}

async function replace(ctx: StepContext, pod: string): Promise<void> {
  const object = await findPod(ctx, pod);
  if (object !== undefined) await replaceFollower(ctx, object);
}
