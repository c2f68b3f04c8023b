import { peerOf } from "../../../openbao/openBaoStatus.ts";
import { restoreVoters, voterProblems } from "../../../openbao/raftVotes.ts";
import { diagnosePod } from "../../diagnosis/podDiagnosis.ts";
import {
  fail,
  failIfAny,
  notApplicable,
  pass,
  judgeObserved,
  judgeExisting,
  shortList,
  type Check,
} from "../check.ts";
import { valueOr } from "../../read/observed.ts";
import {
  cutoverIsUnderWay,
  isDataMigrated,
  replicasAreUnderWay,
  replicasWereAdded,
  hasLanded,
} from "../../derived/progress.ts";
import { amount } from "../../../text/text.ts";
import { bao, docsPath, setConfig } from "../../../config/commands.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import type { Remedy } from "../../../config/remedy.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { applyValues, runStage } from "../shared/remedyParts.ts";
import { VALUES } from "../../../chart/values.ts";

/**
 * Checks the health of the Raft cluster once it exists, and the settings that affect adding and restarting
 * its servers.
 */
export const raftChecks: readonly Check[] = [
  {
    id: "raft-leader",
    stage: "replicas",
    hazard: {
      ids: ["F42", "F43"],
      loss: "clients get errors until more than half of the voters are up and unsealed",
    },
    // This is only a warning, because the run has to continue so that the steps which add the followers can
    // unseal a restarted voter.
    severity: "warn",
    waivable: true,
    followersOnly: true,
    examines: "the status of each server while followers are being added",
    judge: (state) => {
      const expected = "a Raft leader";
      if (!replicasAreUnderWay(state)) return notApplicable("no follower is being added");
      const servers = Object.entries(state.servers).map(([pod, status]) => ({
        pod,
        status: valueOr(status, undefined),
      }));
      const leader = servers.find(({ status }) => status?.isLeader === true);
      if (leader !== undefined) return pass(leader.pod, expected);
      const unavailable = servers.filter(({ status }) => status?.seal.sealed !== false);
      const descriptions = unavailable.map(
        ({ pod, status }) => `${pod} ${status === undefined ? "does not answer" : "is sealed"}`,
      );
      return fail(
        ["the Raft cluster has no leader, so OpenBao is NOT available", ...descriptions].join("; "),
        expected,
      );
    },
    remedy: (config) => [
      `Run stage replicas. It unseals the voters, and reports why one does not stay up. To do that by hand, see ${docsPath("day-after.md#a-pod-has-restarted")}.`,
      ...runStage(config, "replicas"),
    ],
  },
  // The kubelet reports no pod address before the postStart hook has ended.
  {
    id: "hook-wait",
    stage: "replicas",
    hazard: {
      ids: ["F49", "I31"],
      loss: "stage replicas takes longer. While the hook waits, a follower has no DNS record, so the leader cannot reach it",
    },
    severity: "warn",
    waivable: true,
    followersOnly: true,
    examines:
      "the postStart hooks in the server's pod, with the scripts that they mount: how often they loop and how long they sleep",
    judge: ({ followerStart }, config) => {
      const expected = "no postStart hook, or one that ends immediately";
      return judgeObserved(followerStart, expected, ({ hooks }) => {
        const sleeping = hooks.flatMap(({ what, sleep }) => (sleep === undefined ? [] : { what, ...sleep }));
        if (sleeping.length === 0) return pass("no postStart hook that waits", expected);
        const unbounded = sleeping.find(({ seconds }) => seconds === undefined);
        if (unbounded !== undefined)
          return fail(
            `${unbounded.what} ${unbounded.how}`,
            expected,
            `The hook has to end within podTimeoutSeconds even if the server stays sealed. If it does not, limit its loop or lower the number of rounds in ${VALUES.postStart}.`,
          );
        const seconds = sleeping.reduce((sum, one) => sum + (one.seconds ?? 0), 0);
        const totalMinutes = Math.ceil((seconds * (config.replicas - 1)) / 60);
        return fail(
          `${sleeping.map(({ how }) => how).join(", and ")}: up to ${seconds} s for each follower, and ${totalMinutes} min for stage replicas. The run continues when the hook ends`,
          expected,
        );
      });
    },
    remedy: `You only have to wait. Keep the config key podTimeoutSeconds above the hook's waiting time. To shorten the wait, lower the number of rounds in ${VALUES.postStart}.`,
  },
  {
    id: "liveness-probe",
    stage: "cutover",
    hazard: { ids: ["I8"], loss: "a liveness probe kills a sealed server before it can be unsealed" },
    severity: "warn",
    waivable: true,
    examines: "liveness probe of the StatefulSet",
    judge: ({ statefulSet }) => {
      const expected = "no liveness probe during the migration";
      return judgeExisting(statefulSet, "the StatefulSet", expected, (set) =>
        set.hasLiveness ? fail("a liveness probe", expected) : pass("none", expected),
      );
    },
    remedy: (config) => [
      `Set ${VALUES.livenessEnabled} to false until the migration is done.`,
      applyValues(config),
    ],
  },
  {
    id: "raft-node-id",
    stage: "verify",
    hazard: { ids: ["I15"], loss: "a Raft node without a pod counts towards the quorum, but never votes" },
    severity: "block",
    waivable: true,
    examines: "the node ids and addresses in the Raft configuration, compared with the pod names",
    judge: (state, { release, replicas }) => {
      const expected = "each Raft node has the name of a pod as its id or in its address";
      if (!isDataMigrated(state)) return notApplicable("the data is not on Raft yet");
      if (cutoverIsUnderWay(state)) return notApplicable("the cutover is in progress");
      if (replicasAreUnderWay(state)) return notApplicable("the replicas are being added");
      return judgeObserved(state.token, expected, ({ peers }) =>
        judgeObserved(peers, expected, (list) => {
          // A non-voter without a pod is not a problem, because the step that adds this follower starts its
          // pod again.
          const nonVoters = list.filter((peer) => !peer.voter);
          const known = [
            ...Object.keys(state.servers).map((pod) => peerOf(list, pod)),
            ...Array.from({ length: replicas - 1 }, (_, at) => peerOf(nonVoters, `${release}-${at + 1}`)),
          ];
          const nodesWithoutPod = list.filter((peer) => !known.includes(peer)).map((peer) => peer.nodeId);
          if (nodesWithoutPod.length === 0) return pass(amount(list.length, "node"), expected);
          return fail(shortList(nodesWithoutPod), expected, [
            "If such a node has no pod and will not get one again, remove it from Raft:",
            ...nodesWithoutPod.map((id) => bao("operator", "raft", "remove-peer", id)),
          ]);
        }),
      );
    },
    remedy: [
      "Remove each Raft node that has no pod. This lists the nodes:",
      bao("operator", "raft", "list-peers"),
    ],
  },
  {
    id: "raft-voters",
    stage: "verify",
    hazard: {
      ids: ["F42", "F43"],
      loss: "a cluster without all its voters does not survive the loss of a node",
    },
    severity: "block",
    waivable: false,
    examines: "voters in the Raft configuration",
    judge: (state, config) => {
      const expected = `${config.replicas} voters and one leader`;
      if (!isDataMigrated(state)) return notApplicable("the data is not on Raft yet");
      if (!state.statefulSet.known || state.statefulSet.value === undefined) {
        return notApplicable("the StatefulSet is not known");
      }
      const isGrowing = state.statefulSet.value.replicas < config.replicas || replicasAreUnderWay(state);
      if (isGrowing && !replicasWereAdded(state, config.replicas)) {
        return notApplicable("stage replicas has not added all voters yet");
      }
      return judgeObserved(state.token, expected, ({ peers }) =>
        judgeObserved(peers, expected, (list) => {
          const voters = list.filter((peer) => peer.voter).length;
          const leaders = list.filter((peer) => peer.leader).length;
          const found = `${amount(voters, "voter")}, ${amount(leaders, "leader")}`;
          return voters === config.replicas && leaders === 1 ? pass(found, expected) : fail(found, expected);
        }),
      );
    },
    remedy: votersRemedy,
  },
  {
    id: "raft-healthy",
    stage: "land",
    hazard: {
      ids: ["F42", "F43"],
      loss: "the rollback is given up for a cluster that may not survive the loss of another server",
    },
    severity: "block",
    waivable: false,
    explains: ["raft-voters", "servers-unsealed"],
    examines:
      "the seal status of every server, and the voters in the Raft configuration. Step resume checks both again, and waits until every follower has caught up",
    judge: (state, config) => {
      const expected = amount(config.replicas, "unsealed voter");
      if (hasLanded(state)) return notApplicable("the migration is already permanent");
      if (!replicasWereAdded(state, config.replicas))
        return notApplicable("step resume checks this after stage replicas has added all voters");
      const pods = Array.from({ length: config.replicas }, (_, at) => `${config.release}-${at}`);
      return judgeObserved(state.pods, expected, () => {
        const findings = pods.flatMap((pod) => diagnosePod(state, config, pod) ?? []);
        const remedy = findings.flatMap((one) => [...one.evidence, ...one.remedy]);
        if (findings.length > 0)
          return fail(
            shortList(findings.map(({ cause }) => cause)),
            expected,
            remedy.length > 0 ? remedy : undefined,
          );
        return judgeObserved(state.token, expected, ({ peers }) =>
          judgeObserved(peers, expected, (list) => failIfAny(voterProblems(list, pods), expected, expected)),
        );
      });
    },
    remedy: votersRemedy,
  },
  // See openbao-helm _helpers.tpl openbao.pdb.maxUnavailable.
  {
    id: "one-node",
    stage: "replicas",
    hazard: {
      ids: ["I36"],
      loss: "each drain of the server's node hangs",
    },
    severity: "warn",
    waivable: true,
    examines: "the config key replicas, and whether the Helm values disable the chart's disruption budget",
    judge: ({ release }, { replicas }) => {
      if (replicas > 1) return notApplicable("the config has more than one replica");
      if (valueOr(release, undefined)?.pdbOff === true)
        return notApplicable("the chart's disruption budget is disabled");
      return fail(
        "the migration ends with one node, which a drain cannot evict",
        "three nodes, or no disruption budget",
      );
    },
    remedy: `Set the Helm value ${VALUES.budgetEnabled} to false.`,
  },
  {
    id: "replicas-landed",
    stage: "every",
    hazard: {
      ids: ["I35", "F43"],
      loss: "lowering the number of replicas removes servers that Raft still counts as voters, which can break the quorum",
    },
    severity: "block",
    waivable: false,
    examines: "the StatefulSet's number of replicas after stage land",
    judge: (state, { replicas }) => {
      const expected = `${amount(replicas, "replica")}, as openbao-migration:replicas says`;
      if (!hasLanded(state)) return notApplicable("the migration has not completed stage land");
      return judgeExisting(state.statefulSet, "the StatefulSet", expected, (set) => {
        const found = `the StatefulSet has ${amount(set.replicas, "replica")}`;
        return set.replicas === replicas ? pass(found, expected) : fail(found, expected);
      });
    },
    remedy: ({ replicas }, _now, state) => {
      const running = state && valueOr(state.statefulSet, undefined)?.replicas;
      const fits = running !== undefined && running % 2 === 1;
      return [
        "After stage land, the Helm values decide the number of servers, and the config key replicas has to match it. Remove a server from Raft before you lower that number.",
        ...(running !== undefined && running < replicas
          ? [
              `To run ${amount(replicas, "server")}, set ${VALUES.replicas} to ${replicas} in your Helm values and apply them.`,
            ]
          : []),
        ...(fits
          ? [
              "If the present number is intended, set the config to it:",
              setConfig({ replicas: String(running) }),
            ]
          : []),
      ];
    },
  },
  // See openbao-helm values.yaml.
  {
    id: "update-on-delete",
    stage: "cutover",
    hazard: { ids: ["F91"], loss: "a rolling update restarts servers while the program adds them" },
    severity: "warn",
    waivable: true,
    examines: "update strategy of the StatefulSet",
    judge: ({ statefulSet }) => {
      const expected = "updateStrategy OnDelete, so that only this program restarts the pods";
      return judgeExisting(statefulSet, "the StatefulSet", expected, (set) =>
        set.updateStrategy === "OnDelete" ? pass("OnDelete", expected) : fail(set.updateStrategy, expected),
      );
    },
    remedy: (config) => [`Set ${VALUES.updateStrategyType} to OnDelete.`, applyValues(config)],
  },
];

/** If the config key replicas was lowered after the followers had joined, no voter is missing. */
function votersRemedy({ replicas }: MigrationConfig, _now: string, state?: ClusterState): Remedy {
  const running = (state && valueOr(state.statefulSet, undefined)?.replicas) ?? 0;
  if (state === undefined || running <= replicas || !replicasWereAdded(state, running))
    return restoreVoters();
  return [
    "Lowering the config key replicas does not remove servers that have joined. Set it back:",
    setConfig({ replicas: String(running) }),
  ];
}
