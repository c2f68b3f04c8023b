// The checks that a follower must pass before it becomes a voter: it belongs to this cluster, has the
// leader's log, stays up, and outlives its probes.
import { peerOf, sealStatusIfUp } from "../../openbao/openBaoStatus.ts";
import { memberHealth } from "../../openbao/raftVotes.ts";
import { logProgress, Refused, type StepContext } from "../../run/step.ts";
import { untilCaughtUp } from "../../server/catchUp.ts";
import { describePodTrouble, untilServer } from "../../server/crashLog.ts";
import { waitForUnsealedStatus } from "../../server/serverWaits.ts";
import { serverRestartCount, isServerRunning, findPod } from "../../server/serverPods.ts";
import { probedContainers, ProbeWatch } from "./probeWatch.ts";
import { readMembership } from "./votes.ts";

/** How long a follower must stay up at least. Its probes may need longer (probeWatch.ts). */
const STAY_SECONDS = 20;
/**
 * How long the leader must have reported every follower as healthy. This is autopilot's stabilisation time,
 * so autopilot then promotes both followers of a pair in the same round.
 */
const HEALTHY_SECONDS = 10;
const POLL_MS = 500;

/** A server process, and the time (`performance.now()`) at which it was first seen unsealed. */
export interface Uptime {
  readonly identity: string | undefined;
  readonly since: number;
}

/**
 * Checks that a pod has the same cluster id as the first server, and returns that id.
 * @throws Refused if the pod has initialised a separate store (I28)
 */
export async function assertSameCluster(ctx: StepContext, pod: string): Promise<string | undefined> {
  const first = `${ctx.input.release}-0`;
  const [ours, own] = await Promise.all([waitForUnsealedStatus(ctx, first), waitForUnsealedStatus(ctx, pod)]);
  if (own.clusterId === ours.clusterId) return own.clusterId;
  throw new Refused(
    `${pod} is in cluster ${own.clusterId}, ${first} in ${ours.clusterId}: something has initialised ${pod} before it could join. Look for a command that initialises OpenBao in its hook, its sidecars and your Jobs`,
    "I28",
  );
}

/**
 * Waits until an unsealed follower has the leader's data.
 * @throws Refused if the follower stops or is sealed in the meantime (F42)
 * @throws KubeError with reason Timeout
 */
export async function catchUp(ctx: StepContext, pod: string): Promise<void> {
  const initialIdentity = await readProcessIdentity(ctx, pod);
  await untilCaughtUp(ctx, [pod], () => assertStillUp(ctx, pod, initialIdentity));
}

/** Starts to count the time for which an unsealed follower stays up. */
export async function readUptime(ctx: StepContext, pod: string): Promise<Uptime> {
  return { identity: await readProcessIdentity(ctx, pod), since: performance.now() };
}

/**
 * Waits until the leader reports unsealed followers as healthy.
 * @throws Refused if one of them stops or is sealed in the meantime (F42)
 * @throws KubeError with reason Timeout
 */
export async function untilHealthy(ctx: StepContext, pods: readonly string[]): Promise<void> {
  const identities = await Promise.all(pods.map((pod) => readProcessIdentity(ctx, pod)));
  const what = `${pods.join(" and ")} to keep up with the leader`;
  await untilServer(ctx, pods.at(-1)!, what, ctx.input.podTimeoutSeconds, async () => {
    for (const [at, pod] of pods.entries()) await assertStillUp(ctx, pod, identities[at]);
    const reason = await whyCannotVote(ctx, pods);
    return reason === undefined ? { value: true } : { seen: reason };
  });
}

/**
 * Waits until unsealed followers have stayed up for `STAY_SECONDS`, and the leader has reported them as
 * healthy for `HEALTHY_SECONDS`. The last of several followers needs only the latter, because the others form
 * a quorum without it, unless the pods have a probe that can kill a container. Each must also have outlived
 * such probes as a standby.
 * @param earlier the uptimes that have been counted so far. One counts only if the same process still runs
 * @throws Refused if one of them stops or is sealed in the meantime (F42)
 * @throws KubeError with reason Timeout
 */
export async function untilSteady(
  ctx: StepContext,
  pods: readonly string[],
  earlier: ReadonlyMap<string, Uptime>,
): Promise<void> {
  const { podTimeoutSeconds } = ctx.input;
  const seconds = Math.min(STAY_SECONDS, podTimeoutSeconds / 4);
  const healthyMs = (seconds / STAY_SECONDS) * HEALTHY_SECONDS * 1000;
  const uptimes = await Promise.all(
    pods.map(async (pod) => {
      const [before, now] = [earlier.get(pod), await readUptime(ctx, pod)];
      return before !== undefined && before.identity === now.identity ? before : now;
    }),
  );
  // The pods are read and not their template, because a webhook may have injected a sidecar.
  const specs = await Promise.all(pods.map(async (pod) => (await findPod(ctx, pod))?.spec));
  const watches = uptimes.map(({ since }, at) => new ProbeWatch(specs[at], since));
  const probeSeconds = Math.max(...watches.map((watch) => watch.seconds));
  const needsAll = pods.length === 1 || specs.some((spec) => probedContainers(spec).length > 0);
  const counted = needsAll ? uptimes : uptimes.slice(0, -1);
  const end = Math.max(...counted.map(({ since }) => since)) + seconds * 1000;
  let healthySince: number | undefined;
  const poll = async () => {
    for (const [at, pod] of pods.entries()) await assertStillUp(ctx, pod, uptimes[at]?.identity);
    const pending = await Promise.all(watches.map((watch, at) => pendingProbe(ctx, pods[at]!, watch)));
    const probe = pending.find((one) => one !== undefined);
    const reason = await whyCannotVote(ctx, pods);
    const now = performance.now();
    healthySince = reason === undefined ? (healthySince ?? now) : undefined;
    const isSteady = healthySince !== undefined && now >= Math.max(end, healthySince + healthyMs);
    return isSteady && probe === undefined ? { value: true } : { seen: reason ?? probe ?? "up so far" };
  };
  const what = `${pods.join(" and ")} to stay up and healthy`;
  if (probeSeconds > seconds)
    ctx.log(
      `${pods.join(" and ")} must first outlive the liveness and startup probes as a standby. With the timing of these probes, that takes up to ${probeSeconds} s. OpenBao stays available`,
    );
  logProgress(ctx, `waiting for ${what}`);
  await untilServer(
    ctx,
    pods.at(-1)!,
    what,
    Math.max(seconds, probeSeconds) + podTimeoutSeconds,
    poll,
    Math.min(POLL_MS, seconds * 125),
  );
}

/**
 * Returns the probe that a follower has not outlived yet, as a description.
 * @throws Refused if a container with a probe has stopped (F42)
 */
async function pendingProbe(ctx: StepContext, pod: string, watch: ProbeWatch): Promise<string | undefined> {
  if (watch.seconds === 0) return undefined;
  const { stopped, pending } = watch.look(await findPod(ctx, pod));
  if (stopped === undefined) return pending && `in ${pod}, ${pending}`;
  const why = `${pod} joined, but its container ${stopped} did not stay up`;
  throw new Refused([why, await describePodTrouble(ctx, pod)].filter(Boolean).join(". "), "F42");
}

async function assertStillUp(
  ctx: StepContext,
  pod: string,
  initialIdentity: string | undefined,
): Promise<void> {
  const [identity, status] = await Promise.all([readProcessIdentity(ctx, pod), sealStatusIfUp(ctx.bao(pod))]);
  if (identity !== undefined && identity === initialIdentity && status?.sealed !== true) return;
  const trouble =
    (await describePodTrouble(ctx, pod)) ?? "The pod was deleted, or its OpenBao server was sealed";
  throw new Refused(`${pod} joined, but did not stay up. ${trouble}`, "F42");
}

/**
 * Returns the pod's UID and restart count, which together identify the running server process. Returns
 * undefined if the server has stopped or is terminating.
 */
async function readProcessIdentity(ctx: StepContext, name: string): Promise<string | undefined> {
  const pod = await findPod(ctx, name);
  return isServerRunning(pod) ? `${pod?.metadata?.uid} ${serverRestartCount(pod)}` : undefined;
}

/** Returns the reason why one of the pods cannot become a voter yet, or undefined if all can. */
async function whyCannotVote(ctx: StepContext, pods: readonly string[]): Promise<string | undefined> {
  const raft = await readMembership(ctx);
  if (raft === undefined) return "there is no leader";
  const health = await memberHealth(raft.bao, raft.token);
  for (const pod of pods) {
    const peer = peerOf(raft.peers, pod);
    if ((await sealStatusIfUp(ctx.bao(pod))) === undefined) return `${pod} does not respond`;
    if (peer === undefined) return `${pod} is not a member of the Raft cluster`;
    if (health !== undefined && health.get(peer.nodeId) !== true)
      return `${pod} does not keep up with ${raft.leader}. Check that port 8201 is open in both directions, at ${peer.address}`;
  }
  return undefined;
}
