// Decides from the diagnosis which servers may get the unseal key now, and which are worth waiting for.
import { own } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import { diagnose, needsKeyBeforeRun, type Diagnosis } from "../../gate/diagnosis/diagnosis.ts";
import type { Finding } from "../../gate/diagnosis/finding.ts";
import { diagnosePod } from "../../gate/diagnosis/podDiagnosis.ts";
import {
  sealIsChanging,
  pod0,
  followersHaveJoined,
  server0,
  migrationIn,
} from "../../gate/derived/progress.ts";
import { valueOr } from "../../gate/read/observed.ts";
import type { StatusFacts } from "../../gate/read/readStatusFacts.ts";
import { unsealMethodIn } from "../../gate/derived/seal.ts";
import type { SealStatus } from "../../openbao/openBaoStatus.ts";
import { isTransientFailure } from "../../openbao/requestFailure.ts";
import { Refused } from "../../run/step.ts";
import { isDone } from "../../run/state/migrationState.ts";
import { repeatsForMoreNodes } from "../../run/state/growth.ts";

/** The reasons of a waiting container which show that its start has already failed. */
const FAILED_START = /BackOff|^InvalidImageName$|^ErrImageNeverPull$/;

export const CONTINUE_RUN: readonly RemedyPart[] = [
  "Finish that first. The status shows the command that continues it:",
  own("status"),
];

/** A server that is not unsealed. */
export interface PendingServer {
  readonly pod: string;
  readonly finding: Finding;
  /** "leave" means that neither a key nor time helps this server. */
  readonly action: "unseal" | "wait" | "leave";
}

/**
 * Returns the diagnosis, if it allows a command to work on the servers.
 * @throws Refused if they run on the wrong store, or belong to an unfinished step
 * @throws Error if the cluster could not be read
 */
export function requireOperable(facts: StatusFacts, config: MigrationConfig): Diagnosis {
  const unread = whyUnread(facts);
  if (unread !== undefined) throw new Error(unread);
  const diagnosis = diagnose(facts, config);
  if (valueOr(facts.statefulSet, undefined) === undefined)
    throw new Error(`namespace ${config.namespace} has no StatefulSet ${config.release}`);
  if (["old-values", "second-store"].includes(diagnosis.state)) throw refusalFor([diagnosis], "I4");
  if (sealIsChanging(facts))
    throw new Refused(
      "stage harden has begun a seal migration, which needs its own order",
      "I45",
      CONTINUE_RUN,
    );
  const awaitsLeader = server0(facts)?.seal.sealed === false && needsKeyBeforeRun(facts);
  if (diagnosis.needsNoRun === true || awaitsLeader) return diagnosis;
  if (diagnosis.state === "stopped" && pod0(facts)?.copy === "failed")
    throw new Refused(diagnosis.cause, "F72", [
      ...adviceOf([diagnosis]),
      "The status shows how to continue, and how to go back:",
      own("status"),
    ]);
  if (diagnosis.state === "stopped")
    throw new Refused(
      "a cutover or a rollback has stopped the server, and unseals it when the data is in place",
      "F72",
      CONTINUE_RUN,
    );
  return diagnosis;
}

/** Says why something could not be read without which the diagnosis would overlook a danger. */
export function whyUnread({ statefulSet, pods, journal, renderedStorage }: StatusFacts): string | undefined {
  return [statefulSet, pods, journal, renderedStorage].flatMap((part) => (part.known ? [] : part.why))[0];
}

/** Returns a refusal with the causes of these findings, and all that they advise. */
export function refusalFor(findings: readonly Finding[], hazard: string): Refused {
  return new Refused(findings.map(({ cause }) => cause).join("; "), hazard, adviceOf(findings));
}

export function adviceOf(findings: readonly Finding[]): RemedyPart[] {
  const parts = findings.flatMap(({ warning, evidence, remedy }) => [warning ?? [], evidence, remedy].flat());
  return [...new Map(parts.map((part) => [JSON.stringify(part), part])).values()];
}

export function sealStatusIn({ servers }: StatusFacts, pod: string): SealStatus | undefined {
  const answer = servers[pod];
  return answer?.known === true ? answer.value.seal : undefined;
}

export function leaderIn({ servers }: StatusFacts): string | undefined {
  return Object.entries(servers).find(([, one]) => one.known && one.value.health === 200)?.[0];
}

/**
 * Lists the servers that are not unsealed, by ordinal, because with OrderedReady a pod is created only when
 * those before it are ready.
 * @param failed the servers that this run could not unseal, each with the reason
 */
export function pendingServers(
  facts: StatusFacts,
  config: MigrationConfig,
  failed: ReadonlyMap<string, Finding> = new Map(),
): PendingServer[] {
  const set = valueOr(facts.statefulSet, undefined);
  const pending: PendingServer[] = [];
  for (let ordinal = 0; ordinal < (set?.replicas || 1); ordinal++) {
    const pod = `${config.release}-${ordinal}`;
    const finding = diagnosePod(facts, config, pod);
    const isQueued =
      set?.podManagementPolicy === "OrderedReady" && pending.length > 0 && facts.servers[pod] === undefined;
    if (finding === undefined || isQueued) continue;
    const obstacle = failed.get(pod) ?? (ordinal > 0 ? heldFollower(facts, config, finding) : undefined);
    const action =
      obstacle !== undefined || set?.replicas === 0 ? "leave" : actionFor(facts, config, pod, finding);
    pending.push({ pod, finding: obstacle ?? finding, action });
  }
  return pending;
}

function actionFor(
  facts: StatusFacts,
  config: MigrationConfig,
  pod: string,
  finding: Finding,
): PendingServer["action"] {
  if (finding.acceptsKey === true) return "unseal";
  if (finding.state === "hanging") return finding.endsByItself === true ? "wait" : "leave";
  const answer = facts.servers[pod];
  if (answer?.known === true) {
    const { initialized, migrating } = answer.value.seal;
    // An empty Raft node reports that it is initialised as soon as a leader has answered its request to join.
    const mayRecover =
      initialized && finding.state !== "empty"
        ? migrating !== true && unsealMethodIn(facts, config) === "itself"
        : valueOr(facts.statefulSet, undefined)?.replicas !== 1;
    return mayRecover ? "wait" : "leave";
  }
  const waitingFor = valueOr(facts.pods, []).find((one) => one.name === pod && !one.terminating)?.waitingFor;
  const { requestFailure } = answer ?? {};
  // OpenBao 2.6 answers with an error for a moment while it joins.
  const mayAnswer =
    requestFailure === undefined ||
    isTransientFailure(requestFailure) ||
    requestFailure.kind === "unexpected-reply";
  return mayAnswer && !FAILED_START.test(waitingFor ?? "") ? "wait" : "leave";
}

/** While steps add or remove voters, a follower that is unsealed out of turn could cost the cluster its quorum. */
function heldFollower(facts: StatusFacts, config: MigrationConfig, finding: Finding): Finding | undefined {
  const migration = migrationIn(facts);
  const hasAllNodes =
    isDone(migration.recorded.completed, "replicas") &&
    !repeatsForMoreNodes("replicas", migration, config.replicas);
  const isGrowing = migration.hasAnyStep && !hasAllNodes && !followersHaveJoined(facts, config.replicas);
  // A rollback that keeps writes has only taken the followers' votes before its stop, and they serve clients until then.
  if (migration.rollback.mode === "keep-writes" && needsKeyBeforeRun(facts)) return undefined;
  const run = migration.rollback.isUnderWay ? "the rollback" : isGrowing ? "stage replicas" : undefined;
  if (run === undefined || leaderIn(facts) === undefined) return undefined;
  return {
    ...finding,
    remedy: [`Until it has finished, ${run} decides which followers are unsealed.`, ...CONTINUE_RUN],
  };
}
