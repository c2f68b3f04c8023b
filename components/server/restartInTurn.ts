// Performs a rolling restart of the Raft nodes: one at a time, the leader last, and only while all other
// nodes are healthy. Clients notice at most a leader election. With a single node the restart is an outage,
// and its duration is measured.
import { health, raftPeers } from "../openbao/openBaoStatus.ts";
import { logProgress, Refused, type Facts, type StepContext } from "../run/step.ts";
import { until } from "../run/until.ts";
import { refuseUnwatchedOutage } from "../run/unwatched.ts";
import { untilCaughtUp } from "./catchUp.ts";
import { stepDown } from "./stepDown.ts";
import { joinPod } from "./joining.ts";
import { routesToReadyStandbys, untilReady, waitForServices } from "./endpoints.ts";
import { protectLeaderMemory } from "./leaderMemory.ts";
import { withLeaderOnly } from "./leaderOnly.ts";
import { serverPods, podUids } from "./serverPods.ts";
import { leaderPod, requireLeader } from "./leader.ts";
import { waitUntilActive, waitForPod, waitForRunning } from "./serverWaits.ts";
import { refuseFailedTakeover } from "./watchSetup.ts";
import { proveSuccessors } from "./successor/prove.ts";
import { kubectl } from "../config/commands.ts";
import { endBackOff, replacePod } from "./podControl.ts";
import type { NextPodFields } from "../run/stepInput.ts";

/**
 * How long to wait for all nodes to be healthy voters. Autopilot needs ten seconds to consider a node stable
 * again, and the rest is a safety margin.
 */
const SETTLED_SECONDS = 120;
/** How many times the leader is asked to step down before it is restarted while still being the leader. */
const MAX_STEP_DOWNS = 3;
/** The HTTP status codes of sys/health for a healthy node: 200 for the active node, and 429 for a standby. */
const HEALTHY_CODES = [200, 429];

type PendingPods = (pods: ReadonlyMap<string, string>) => readonly string[] | Promise<readonly string[]>;
/** Waits for the new pod, and unseals it. */
type BringUp = () => Promise<void>;

/**
 * Restarts each node that needs it once, and waits until the node is unsealed before restarting the next.
 * @param pendingPods receives the current pods with their uids and restart counts, and returns the pods that
 * still need a restart
 * @param bringUp by default, the new pod gets the key that the migration has tested
 * @returns the duration of the outage, if there is only one node
 * @throws Refused if a node still needs a restart after it was restarted
 */
export async function rollingRestart(
  ctx: StepContext<NextPodFields>,
  pendingPods: PendingPods,
  bringUp?: BringUp,
): Promise<Facts<"restart-nodes">> {
  // Do not narrow the Service for a single node. There is no other node to send clients to, and they would
  // only reach the restarted node later.
  const isAlone = (await podUids(ctx)).size === 1;
  const work = (): Promise<Facts<"restart-nodes">> => restartAll(ctx, pendingPods, bringUp);
  // The clients of each restarted standby connect to the leader, where its step-down cannot fail their requests. That
  // also keeps them from a standby with a newer version than the leader, which may redirect their writes.
  return isAlone ? work() : withLeaderOnly(ctx, work);
}

async function restartAll(
  ctx: StepContext<NextPodFields>,
  pendingPods: PendingPods,
  bringUp?: BringUp,
): Promise<Facts<"restart-nodes">> {
  // First bring every node up. An interrupted run may have left a node sealed, and a node may be in a crash
  // loop because its auto-unseal key was temporarily unreachable.
  for (const pod of (await podUids(ctx)).keys()) {
    await endBackOff(ctx, pod);
    await joinPod(ctx, pod, hookSeconds(ctx));
  }
  const restarted = new Set<string>();
  let stepDowns = 0;
  for (;;) {
    const now = await podUids(ctx);
    const waiting = await pendingPods(now);
    if (waiting.length === 0) return {};
    const again = waiting.find((pod) => restarted.has(pod));
    if (again !== undefined) throw unchangedPodRefusal(again);
    // A restart that cannot be finished is not begun, because it would leave the servers with different settings.
    if (restarted.size + stepDowns === 0) {
      await proveSuccessors(ctx, waiting);
      if (waiting.length > 1) await protectLeaderMemory(ctx, waiting);
    }
    await untilSettled(ctx, [...now.keys()]);
    const leader = await requireLeader(ctx);
    const next = waiting.find((pod) => pod !== leader) ?? leader;
    if (now.size === 1) return restartAlone(ctx, leader, await readPodUid(ctx, leader), bringUp);
    // The leader steps down first, and is restarted once another node has taken over. If it keeps being
    // re-elected, it is restarted anyway.
    const shouldStepDown = next === leader && stepDowns++ < MAX_STEP_DOWNS;
    if (shouldStepDown) {
      logProgress(ctx, `asking the leader ${leader} to step down`);
      const election = await stepDown(ctx, [...now.keys()], leader);
      // The server that is about to be restarted may be the only one that can lead.
      await refuseFailedTakeover(ctx, election.leader, election.seconds);
      if (election.leader !== leader) continue;
    }
    await restart(ctx, next, bringUp);
    restarted.add(next);
  }
}

function unchangedPodRefusal(pod: string): Refused {
  return new Refused(
    `${pod} was restarted, but still runs with its previous settings. No other server was restarted after it`,
    "I45",
    ["Find out why the pod does not use the new Helm values:", kubectl(["logs", pod])],
  );
}

async function restart(ctx: StepContext<NextPodFields>, pod: string, bringUp?: BringUp): Promise<void> {
  await replacePod(ctx, pod, await readPodUid(ctx, pod), () => logProgress(ctx, `restarting ${pod}`));
  if (bringUp !== undefined) return bringUp();
  await waitForRunning(ctx, pod);
  await joinPod(ctx, pod);
}

/**
 * Restarts the only node, and measures the outage. No other node can take over, so OpenBao is unavailable
 * until this node is active again.
 */
export async function restartAlone(
  ctx: StepContext<NextPodFields>,
  pod: string,
  uid: string,
  bringUp?: BringUp,
): Promise<Facts<"restart-nodes">> {
  let started = 0;
  await replacePod(ctx, pod, uid, async () => {
    await refuseUnwatchedOutage(() => Promise.resolve(true));
    ctx.log(`OpenBao is NOT available while ${pod}, the only node, restarts.`);
    started = performance.now();
  });
  if (bringUp !== undefined) await bringUp();
  else {
    await waitForPod(ctx, pod);
    await joinPod(ctx, pod, hookSeconds(ctx));
  }
  await waitUntilActive(ctx, pod);
  const notRouted = await waitForServices(ctx, "raft");
  const outageSeconds = Number(((performance.now() - started) / 1000).toFixed(1));
  ctx.log(
    notRouted === undefined
      ? `OpenBao is available again, after an outage of ${outageSeconds} s.`
      : `${pod} is active, but clients may not reach it yet: ${notRouted}`,
  );
  return { outageSeconds };
}

/**
 * Returns how long to wait for the postStart hook to unseal a node, or undefined for the default. A single
 * node does not wait, because waiting would prolong the outage, and sending it the key twice is harmless.
 */
function hookSeconds({ input }: StepContext): number | undefined {
  return input.replicas === 1 ? 0 : undefined;
}

async function readPodUid(ctx: StepContext, pod: string): Promise<string> {
  const found = (await serverPods(ctx)).find(({ metadata }) => metadata?.name === pod);
  return found?.metadata?.uid ?? "";
}

/**
 * Waits until all pods are ready, healthy voters, and have caught up. The Services may list only ready pods, so a
 * node that is unsealed does not get clients until its next readiness probe.
 */
export async function untilSettled(ctx: StepContext, pods: readonly string[]): Promise<void> {
  await untilAllHealthy(ctx, pods.length);
  await untilCaughtUp(ctx, pods);
  if (pods.length > 1 && (await routesToReadyStandbys(ctx)))
    await untilReady(ctx, pods, ctx.input.podTimeoutSeconds);
}

/** Waits until every node is a healthy Raft voter, so that the next restart cannot cause a loss of quorum. */
export async function untilAllHealthy(ctx: StepContext, nodes: number): Promise<void> {
  const rootToken = await ctx.token();
  await until("all nodes to be unsealed Raft voters", SETTLED_SECONDS, async () => {
    const pods = [...(await podUids(ctx)).keys()];
    const leader = await leaderPod(ctx, pods);
    if (leader === undefined) return { seen: "no active node" };
    const voters = (await raftPeers(ctx.bao(leader), rootToken)).filter(({ voter }) => voter).length;
    const codes = await Promise.all(pods.map((pod) => health(ctx.bao(pod))));
    const serving = codes.filter((code) => HEALTHY_CODES.includes(code)).length;
    const seen = `${voters} voters, ${serving} of ${nodes} nodes healthy`;
    return voters === nodes && serving === nodes ? { value: true } : { seen };
  });
}
