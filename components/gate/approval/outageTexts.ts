// Describes the outage of a run: its length, and what it needs from this machine and from the key holders.
import { amount } from "../../text/text.ts";
import type { MigrationConfig, Stage } from "../../config/configSchema.ts";
import { describeExpectedOutage, distanceSeconds, measuredStore } from "../../run/expectedOutage.ts";
import type { ClusterState } from "../read/clusterState.ts";
import { valueOr } from "../read/observed.ts";
import { hasLeftOldStore, hasStopped, migrationIn, recordsIn } from "../derived/progress.ts";
import { sealOf, unsealMethodIn, unsealRounds } from "../derived/seal.ts";
import { whyNodeRestarts } from "../derived/raftSource.ts";
import { startDelays } from "../derived/startDelays.ts";
import { activeService } from "../../chart/objects.ts";
import { dueStages } from "./dueStages.ts";
import { isServerExposed } from "../derived/exposedServer.ts";

export function describeVolumeMove({ volumes }: ClusterState): string | undefined {
  return valueOr(volumes, []).some(({ isCsi }) => isCsi)
    ? "if the pod gets another node, detaching and attaching its CSI volumes adds to the outage"
    : undefined;
}

/**
 * Describes the expected length of the outage. The estimate uses what stage backup has measured, which may be
 * days old.
 */
function estimatedOutage(state: ClusterState, config: MigrationConfig): string {
  const { journal, method, roundTripMs } = state;
  const store = method.copiesEntries ? measuredStore(recordsIn(journal)) : undefined;
  if (store === undefined) return "from when the server stops until the data is on Raft";
  const task = unsealMethodIn(state, config) === "secret" ? "unseal" : "watch";
  const distance = distanceSeconds(roundTripMs, whyMachineIsNeeded(state) === undefined ? task : "run-job");
  return `${describeExpectedOutage(store, { ...startDelays(state), distance })} if the store has not grown since stage backup ${store.times ? "timed" : "counted"} ${store.entries.toLocaleString("en")} storage entries`;
}

/** Names what can add to the outage, and is not part of the estimate. */
export function uncountedDelays(state: ClusterState): string | undefined {
  const runsJob = state.method.copiesEntries && whyMachineIsNeeded(state) !== undefined;
  const delays = [
    ...[describeVolumeMove(state) ?? []].flat(),
    ...(runsJob ? ["a Job has to start, and the kubelet may change the owner of every file"] : []),
  ];
  return delays.length === 0 ? undefined : delays.join("; ");
}

/** Returns why this machine has to drive the steps of the outage, or undefined if the server's pod copies the data. */
export function whyMachineIsNeeded(state: ClusterState): string | undefined {
  return !state.method.copiesEntries
    ? "it runs each step of this migration method"
    : state.admission.known
      ? state.admission.value.find(({ use }) => use === "copy")?.words
      : "the preview could not test whether the server's pod can copy the data";
}

/** Says whether the outage ends without the machine that runs the cutover. */
export function describeConnection(state: ClusterState, config: MigrationConfig): string {
  const obstacle = whyMachineIsNeeded(state);
  if (obstacle !== undefined)
    return `THIS MACHINE MUST STAY CONNECTED until the outage ends, because ${obstacle}`;
  const unseal = unsealMethodIn(state, config) === "itself" ? "" : ". The server must then be unsealed";
  return `if this machine fails in the outage, the cluster copies the data and starts OpenBao by itself${unseal}`;
}

export function describeOutage(due: readonly Stage[], state: ClusterState, config: MigrationConfig): string {
  const people = describeKeyHolderNeed(state, config, ", then until it is unsealed by ");
  if (due.includes("cutover") && !state.method.keepsStore && !migrationIn(state).isUnsealedOnRaft) {
    if (hasStopped(state)) return "the outage has already begun, and this run ends it";
    const restart = due.includes("verify") && config.replicas === 1;
    return `${estimatedOutage(state, config)}${people}${restart ? "; and again while stage verify restarts the only node" : ""}`;
  }
  const cause = due.includes("cutover") ? whyNodeRestarts(state) : undefined;
  const first = cause && `one restart in stage cutover${people}, because ${cause}`;
  if (!due.includes("verify") && !due.includes("harden")) return first ?? "none";
  const handOver =
    state.method.keepsStore && due.includes("verify") && first === undefined
      ? `none until stage verify. Then a few seconds while ${config.release}-0 restarts and another node takes over`
      : "a moment, each time the leader changes";
  const later = config.replicas === 1 ? `while the only node restarts${people}` : handOver;
  return first === undefined ? later : `${first}; and ${later}`;
}

/** Warns if the failover test does not restart the standbys first (see steps/verify/moveClientsToLeader.ts). */
export function describeFailover(
  due: readonly Stage[],
  state: ClusterState,
  config: MigrationConfig,
): string | undefined {
  const lacksSetting = valueOr(state.serverConfig, undefined)?.standbyReads === "not-set";
  const isOfEarlierRelease = hasLeftOldStore(state) && lacksSetting && !config.standbyReads;
  const restartsStandbys = unsealMethodIn(state, config) !== "people" && !isOfEarlierRelease;
  if (!due.includes("verify") || config.replicas === 1 || restartsStandbys) return undefined;
  const loss =
    "in the test of stage verify, a client that has connected to one of the new nodes can lose requests for one or two seconds";
  return isServerExposed(state, config)
    ? loss
    : `${loss}. Clients of Service ${activeService(config.release)} do not`;
}

export function describeKeyHolderNeed(state: ClusterState, config: MigrationConfig, before: string): string {
  if (unsealMethodIn(state, config) !== "people") return "";
  return `${before}${sealOf(state)?.threshold || "the"} key holders`;
}

export function describeUnsealRounds(
  due: readonly Stage[],
  state: ClusterState,
  config: MigrationConfig,
): string | undefined {
  if (unsealMethodIn(state, config) !== "people") return undefined;
  const left = dueStages(state, { ...config, stage: "land" });
  const rounds = unsealRounds(state, config).filter(
    ({ stage }) => stage !== "cutover" || !migrationIn(state).isUnsealedOnRaft,
  );
  const count = (stages: readonly Stage[]) => rounds.filter(({ stage }) => stages.includes(stage)).length;
  if (count(left) === 0) return undefined;
  const seal = sealOf(state);
  const each = seal?.threshold ? `, each with ${seal.threshold} of ${seal.shares} shares` : "";
  const total = count(left) > count(due) ? `, ${count(left)} in total until stage land` : "";
  return `${amount(count(due), "unseal round")} in this run${total}${each}`;
}
