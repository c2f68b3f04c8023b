import type { MigrationConfig } from "../../config/configSchema.ts";
import { clean } from "../../text/text.ts";
import { TRIAL } from "../../jobs/stepJobs.ts";
import type { SealStatus } from "../../openbao/openBaoStatus.ts";
import { recordedUnsealMethod, unsealMethodOf, type UnsealMethod } from "../../openbao/keys/unsealMethod.ts";
import { valueOr } from "../read/observed.ts";
import type { ClusterState } from "../read/clusterState.ts";
import {
  plannedRestarts,
  plannedRounds,
  remainingRounds,
  type RoundSettings,
  type UnsealRound,
} from "../../run/unsealRounds.ts";
import { observedStage, server0, isPastStage, migrationIn } from "./progress.ts";
import { isDone } from "../../run/state/migrationState.ts";

type Settings = Pick<
  MigrationConfig,
  "unseal" | "release" | "replicas" | "rollback" | "unsealTimeoutSeconds" | "harden" | "backup"
>;

type Answers = Pick<ClusterState, "servers" | "journal" | "nextPod">;

/**
 * Returns the seal status of the first server, or of any other server that answered. Returns undefined if no
 * server answered.
 */
export function sealOf(state: Answers): SealStatus | undefined {
  const others = Object.values(state.servers).flatMap((one) => (one.known ? one.value : []));
  return (server0(state) ?? others[0])?.seal;
}

/**
 * Returns how the servers are currently unsealed: with the key in the key Secret, by key holders, or by
 * auto-unseal.
 */
export function unsealMethodIn(state: Answers, { unseal }: Pick<Settings, "unseal">): UnsealMethod {
  if (sharesWereDistributed(state)) return "people";
  const seal = sealOf(state);
  if (seal !== undefined) return unsealMethodOf(unseal, seal);
  if (valueOr(state.nextPod, undefined)?.autoUnseal !== undefined) return "itself";
  return recordedUnsealMethod(unseal, migrationIn(state));
}

/** Returns true if stage harden has replaced the unseal key in the Secret with key shares for key holders. */
export function sharesWereDistributed(state: Answers): boolean {
  return migrationIn(state).step("harden-shares").isDone;
}

/**
 * Returns the report's lines about unsealing: when key holders are needed, or how auto-unseal is tested.
 * Returns no lines if this program unseals the servers itself, or if no remaining stage needs the key
 * holders.
 */
export function describeSeal(state: ClusterState, config: Settings): string[] {
  const shares = config.harden?.shares;
  if (shares !== undefined && !isPastStage(state, "harden")) {
    const minutes = Math.round(config.unsealTimeoutSeconds / 60);
    return [
      `Stage harden gives key shares to ${shares.pgpKeys.length} key holders. ${shares.needed} of them are needed to verify the new key, and then to unseal each server, one after the other. The run shows the command to type, and waits for ${minutes} min each time.`,
    ];
  }
  const seal = sealOf(state);
  const unsealMethod = unsealMethodIn(state, config);
  if (unsealMethod === "itself") {
    const proof = state.method.copiesEntries
      ? `Stage backup tests this: a copy of the store has to unseal itself twice, in a pod with the same settings as the server's pods (label app=${TRIAL}). `
      : "";
    return [
      `The servers unseal themselves (seal type ${clean(seal?.type ?? "not known")}). ${proof}Recovery keys are never asked for.`,
    ];
  }
  const times = unsealMethod === "people" ? keyHolderOccasions(state, config) : [];
  if (times.length === 0) return [];
  const counts =
    seal === undefined ? "" : ` ${seal.threshold} of ${seal.shares} key shares are needed each time.`;
  const minutes = Math.round(config.unsealTimeoutSeconds / 60);
  return [
    `Key holders unseal the servers.${counts} They are needed in these stages:`,
    ...times.map((time) => `  ${time}`),
    `The run then shows the command to type, and waits for ${minutes} min each time. Pulumi's own display in a terminal cuts that line off: start it with --non-interactive --yes, or use the command stage. If a hook in the pod unseals the server, no key holder is needed.`,
  ];
}

const OUTAGE = "OpenBao is unavailable until that server is unsealed, so have the key holders ready";

/**
 * Lists the occasions in the remaining stages, or in the rollback, on which key holders have to unseal a
 * server.
 */
function keyHolderOccasions(state: ClusterState, config: Settings): string[] {
  if (config.rollback === "one-node") return [];
  if (config.rollback === "discard-writes") return [`rollback: ${config.release}-0. ${OUTAGE}`];
  if (config.rollback)
    return ["rollback: a copy of the store, three times", `rollback: ${config.release}-0. ${OUTAGE}`];
  const observed = observedStage(state);
  const rounds = plannedRounds(roundSettings(state, config), migrationIn(state));
  const remaining = new Set(unsealRounds(state, config).map(({ id }) => id));
  return rounds.flatMap(({ id, stage, purpose }, at) =>
    remaining.has(id) && !isDone(observed, stage)
      ? `${stage}, round ${at + 1} of ${rounds.length}: ${purpose}`
      : [],
  );
}

/** Returns the planned rounds of the key holders that are still to come, each with its stage. */
export function unsealRounds(state: ClusterState, config: Settings): UnsealRound[] {
  return remainingRounds(roundSettings(state, config), migrationIn(state));
}

/** Says which nodes stage verify restarts, such as "each node". Returns undefined if it restarts none. */
export function nodesToRestart(state: ClusterState, config: Settings): string | undefined {
  if (unsealMethodIn(state, config) !== "people") return "each node";
  const pods = plannedRestarts(roundSettings(state, config), migrationIn(state));
  return pods.length === config.replicas ? "each node" : pods[0];
}

function roundSettings({ method }: ClusterState, { release, replicas, backup }: Settings): RoundSettings {
  return { release, replicas, method, hasSnapshotDrill: backup?.snapshotFile !== undefined };
}
