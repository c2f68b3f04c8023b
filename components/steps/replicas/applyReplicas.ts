// Before: all nodes are voters. The Helm values specify that number of replicas, and the release is paused.
// After: the chart has been applied with the new replica count and its PodDisruptionBudget, and no pod was
// restarted. With one node there is nothing to apply, because step flip has already set that count, and no
// PodDisruptionBudget is required.
import type { V1PodDisruptionBudget, V1StatefulSet } from "@kubernetes/client-node";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { raftPeers } from "../../openbao/openBaoStatus.ts";
import { allowedDisruptions, budgetView } from "../../cluster/budget.ts";
import { selectorMatchesLabels } from "../../cluster/selector.ts";
import { applyRelease } from "../../release/applyRelease.ts";
import { hasResumed, isPaused } from "../../release/pause/pauseRecord.ts";
import { Refused, type Step, type StepContext, type Facts, type Observation } from "../../run/step.ts";
import { leaderAfterElection, noActiveNode } from "../../server/leader.ts";
import { readServerState, podNames } from "../../server/serverState.ts";
import { wantedReplicas } from "../../release/release.ts";
import { hasRun } from "../../run/setAside.ts";
import { readMembership, clearNonVoterMarks } from "./votes.ts";
import { refuseSealedVoters } from "./sealedVoters.ts";
import { endLeaderOnly } from "../../server/leaderOnly.ts";
import { podUids, restartedPods } from "../../server/serverPods.ts";
import { amount } from "../../text/text.ts";
import { docsPath } from "../../config/commands.ts";
import { NOTE } from "../../run/stepEvents.ts";
import { refuseLosingEdits } from "../editGuard.ts";
import { resultOf, readState } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "apply-replicas": {
      file: "applyReplicas";
      facts: {
        replicas: number;
        peers: readonly object[];
        leader: string;
        podDisruptionBudget: string;
      };
    };
  }
}

const MAX_NODES = 7;

const READS = ["discardEdits"] as const;

export const applyReplicas: Step<"apply-replicas", typeof READS> = {
  id: "apply-replicas",
  reads: READS,
  needsPause: true,

  async observe(ctx): Promise<Observation<"apply-replicas">> {
    const current = await readServerState(ctx);
    const { replicas } = ctx.input;
    if (wantedReplicas(current.release) !== replicas) {
      return {
        state: "refuse",
        hazard: "I35",
        why: `the HelmRelease specifies ${wantedReplicas(current.release)} replicas, expected ${replicas}`,
      };
    }
    if ((current.statefulSet.spec?.replicas ?? 0) !== replicas) {
      return {
        state: "refuse",
        hazard: "I35",
        why: `the StatefulSet has ${current.statefulSet.spec?.replicas} replicas, expected ${replicas}`,
      };
    }
    const done = await resultOf(ctx, "apply-replicas");
    const peers = done?.observed.peers;
    // The user may have raised `replicas` since this step was done.
    const raised = Array.isArray(peers) && peers.length !== replicas;
    if (done !== undefined && !raised && (isPaused(current.release) || (await hasResumed(ctx)))) {
      return { state: "done", observed: done.observed };
    }
    return { state: "todo", observed: { replicas } };
  },

  async act(ctx) {
    await clearUnusedMarks(ctx);
    await endLeaderOnly(ctx);
    if (ctx.input.replicas === 1) {
      ctx.log(
        `one node was requested, and it runs, so no follower is added. ${docsPath("migrating.md#one-node")} describes how to add followers later`,
        [],
        NOTE,
      );
      return;
    }
    // Once the migration is permanent (stage land), the tool that applies the chart has already applied the
    // new count.
    if (await hasResumed(ctx)) return;
    await refuseLosingEdits(ctx);
    const before = await podUids(ctx);
    await applyRelease(ctx, async () => {
      const { statefulSet } = await readServerState(ctx);
      const live = statefulSet.spec?.replicas;
      return live === ctx.input.replicas ? undefined : `the StatefulSet has ${live} replicas`;
    });
    const restarted = restartedPods(before, await podUids(ctx));
    if (restarted.length > 0) {
      throw new Refused(
        `applying the replica count restarted ${restarted.join(", ")}, expected no restart`,
        "F40",
      );
    }
  },

  async verify(ctx): Promise<Facts<"apply-replicas">> {
    const { statefulSet } = await readServerState(ctx);
    const leader = await leaderAfterElection(ctx, podNames(statefulSet));
    if (leader === undefined) throw noActiveNode(ctx, podNames(statefulSet));
    const peers = await raftPeers(ctx.bao(leader), await ctx.token());
    const voters = peers.filter((peer) => peer.voter).length;
    const leaders = peers.filter((peer) => peer.leader).length;
    if (voters !== ctx.input.replicas || peers.length !== voters || leaders !== 1) {
      throw new Refused(
        `${voters} voters of ${peers.length} peers and ${leaders} leaders were found, expected ${ctx.input.replicas} voters and one leader`,
        "I28",
      );
    }
    if (voters === 1) return { peers, leader };
    await refuseSealedVoters(ctx);
    return { peers, leader, podDisruptionBudget: await checkDisruptionBudget(ctx, statefulSet) };
  },
};

/**
 * Removes the non-voter marks of followers beyond the configured replica count. An interrupted run with a
 * higher count may have left such marks, which would keep a follower that is added later from voting.
 */
async function clearUnusedMarks(ctx: StepContext): Promise<void> {
  const { release: name, replicas } = ctx.input;
  const migration = await readState(ctx);
  // Step ask-replicas marks all followers as non-voters at once, including those that never ran.
  const wasAsked = migration.step("ask-replicas").hasStarted;
  const ordinals = Array.from({ length: MAX_NODES - replicas }, (_, at) => replicas + at);
  const unwanted = ordinals.filter((ordinal) => wasAsked || hasRun(migration, ordinal));
  const raft = unwanted.length === 0 ? undefined : await readMembership(ctx);
  if (raft !== undefined)
    await clearNonVoterMarks(
      raft,
      unwanted.map((ordinal) => `${name}-${ordinal}`),
    );
}

/**
 * Checks the PodDisruptionBudget of the server's pods, and returns a description of it.
 * @throws Refused unless exactly one selects the pods (I37), and it allows at least one disruption without
 * risking the quorum (I36)
 */
async function checkDisruptionBudget(ctx: StepContext, statefulSet: V1StatefulSet): Promise<string> {
  const labels = statefulSet.spec?.template.metadata?.labels ?? {};
  const budgets = await ctx.kube.list<V1PodDisruptionBudget & KubeObject>(
    `/apis/policy/v1/namespaces/${ctx.input.namespace}/poddisruptionbudgets`,
  );
  const selecting = budgets.filter((budget) => selectorMatchesLabels(budget.spec?.selector, labels));
  const allowed = (ctx.input.replicas - 1) / 2;
  const [only] = selecting;
  if (selecting.length !== 1 || only === undefined) {
    throw new Refused(
      `${selecting.length} PodDisruptionBudgets select the server's pods (${selecting.map((b) => b.metadata?.name).join(", ")}), expected one`,
      "I37",
    );
  }
  const disruptions = allowedDisruptions(budgetView(only, labels), ctx.input.replicas);
  if (!(disruptions >= 1 && disruptions <= allowed)) {
    const found = Number.isNaN(disruptions)
      ? "does not specify how many servers may be unavailable"
      : `allows ${amount(disruptions, "server")} to be unavailable at once`;
    throw new Refused(
      `PodDisruptionBudget "${only.metadata?.name}" ${found}, expected 1 to ${allowed}`,
      "I36",
    );
  }
  return `${only.metadata?.name}: maxUnavailable ${only.spec?.maxUnavailable ?? "unset"}`;
}
