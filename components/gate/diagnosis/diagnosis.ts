// Diagnoses the state of OpenBao. `init`, `status`, the preflight gate and the last screen of a run all show
// this same diagnosis first.
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import { sealIsChanging, server0, migrationIn } from "../derived/progress.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import { cutOffServer } from "./cutOffServer.ts";
import {
  earlyValuesEvidence,
  heldByGuard,
  isLeftAhead,
  leftValuesAdvice,
  missingActiveLabel,
} from "./earlyValues.ts";
import { downgradedServer } from "./downgradedServer.ts";
import { withFailingSetup } from "./failingSetup.ts";
import type { Diagnosis, Finding } from "./finding.ts";
import { lostQuorum } from "./lostQuorum.ts";
import { nextStartOf } from "./nextStart.ts";
import { noLeader } from "./noLeader.ts";
import { oldValues } from "./oldValues.ts";
import { diagnosePod } from "./podDiagnosis.ts";
import { withRefusal } from "./refusedSource.ts";
import { revertChange } from "./revertChange.ts";
import { secondStore, withOrigin } from "./secondStore.ts";
import { splitCluster } from "./splitCluster.ts";
import { cutoverRestart, unrecordedEvidence } from "./cutoverRestart.ts";
import { unblockedEvidence } from "../deliveries/argocd/pausedApplication.ts";
import { activePod } from "../read/server/readServers.ts";
import { isSource } from "../../sources/sourceKinds.ts";
import { isOldStorage } from "../../run/state/migrationState.ts";

export type { Diagnosis };

/**
 * Determines whether OpenBao is available and, if there is a problem, its cause and remedy. Has no side
 * effects.
 */
export function diagnose(facts: StatusFacts, config: MigrationConfig): Diagnosis {
  return withRefusal(facts, withOrigin(facts, diagnoseHealth(facts, config)));
}

function diagnoseHealth(facts: StatusFacts, config: MigrationConfig): Diagnosis {
  const { statefulSet, pods } = facts;
  if (!statefulSet.known) return unknown(statefulSet.why);
  if (!pods.known) return unknown(pods.why);
  if (statefulSet.value === undefined && pods.value.length === 0)
    return unknown(`namespace ${config.namespace} has no StatefulSet ${config.release}`);
  const leader = activePod(facts.servers);
  const wrongStore =
    oldValues(facts, config) ?? secondStore(facts, config) ?? downgradedServer(facts, config);
  if (wrongStore !== undefined) return wrongStore;
  if (leader !== undefined) return { ...withLeader(facts, config, leader), served: true };
  const findings = podNames(facts, config).flatMap((name) => diagnosePod(facts, config, name) ?? []);
  return withFailingSetup(facts, withoutLeader(facts, config, findings), findings);
}

/**
 * Returns the remedy with the diagnosis's warning in front. Checks use this, because a check's result has no
 * field for a warning.
 */
export function remedyWithWarning({ warning, remedy }: Diagnosis): readonly RemedyPart[] {
  return warning === undefined ? remedy : [warning, ...remedy];
}

function unknown(cause: string): Diagnosis {
  return { state: "unknown", served: null, cause, evidence: [], remedy: [] };
}

function withLeader(facts: StatusFacts, config: MigrationConfig, leader: string): Finding {
  const endpoints = valueOr(facts.activeEndpoints, undefined);
  const evidence =
    endpoints?.exists === true && endpoints.pods.length === 0
      ? [
          `Service ${endpoints.service} has no endpoint, so requests through it fail. The chart's Ingress uses it.`,
        ]
      : [];
  const unlabelled = missingActiveLabel(facts, leader);
  const next = nextStartOf(facts);
  const left = isLeftAhead(facts, leader) ? leftValuesAdvice(facts, config.release) : undefined;
  // The steps only ever switch between the old storage and Raft.
  const rendered = valueOr(facts.renderedStorage, undefined);
  const isOwnChange =
    changesStorage(facts) && (!isSource(rendered) || isOldStorage(migrationIn(facts), rendered));
  if (next.opensStore === false && (left !== undefined || !isOwnChange))
    return {
      state: "breaks-on-restart",
      cause: `${unlabelled === undefined ? "" : `${unlabelled.cause}, and `}${leader} will not open the store after its next restart, because ${next.why}`,
      warning:
        "The data is intact. DO NOT RESTART THE POD, and do not drain its node. If it restarts anyway, do not initialise it.",
      evidence: [
        ...(unlabelled === undefined ? evidence : []),
        ...(left?.evidence ?? earlyValuesEvidence(facts, leader)),
      ],
      remedy: [...(unlabelled?.remedy ?? []), ...(left?.remedy ?? revertChange(facts, config))],
    };
  if (unlabelled !== undefined) return unlabelled;
  // The steps add, restart and unseal the other nodes themselves, so those are a problem only if they hang or are cut
  // off. But all steps expect the first server to be unsealed.
  const [first, ...others] = sealIsChanging(facts)
    ? []
    : podNames(facts, config).map((name) => diagnosePod(facts, config, name));
  const hanging = mainHang([first, ...others]);
  const unconfirmed = others.flatMap((one) =>
    one?.state === "unknown"
      ? `${one.cause}. It may be starting, slow, or out of this machine's reach. If clients get timeouts, check the status again in a minute.`
      : [],
  );
  return (
    splitCluster(facts, config) ??
    hanging ??
    cutOffServer(facts, config) ??
    first ?? {
      state: "available",
      cause: `${leader} is the active node`,
      evidence: [...unrecordedEvidence(facts), ...unblockedEvidence(facts), ...evidence, ...unconfirmed],
      remedy: [],
    }
  );
}

/** A server that waits for the API server comes first, because that cause makes a running server hang, too. */
function mainHang(findings: readonly (Finding | undefined)[]): Finding | undefined {
  return findings.find((one) => one?.endsByItself === true) ?? findings.find((one) => one?.hangs === true);
}

/** Returns the names of the servers' pods. The first comes first, even if it does not exist. */
function podNames({ pods }: StatusFacts, { release }: MigrationConfig): string[] {
  return [...new Set([`${release}-0`, ...valueOr(pods, []).map(({ name }) => name)])];
}

/**
 * Returns true during a cutover or a rollback, when the Helm values may select the other storage on purpose
 * while the old pod still runs.
 */
function changesStorage(facts: StatusFacts): boolean {
  const { recorded, rollback } = migrationIn(facts);
  return recorded.phase.name === "switching" || rollback.isUnderWay;
}

/** @param findings the findings about the servers that are not unsealed */
function withoutLeader(facts: StatusFacts, config: MigrationConfig, findings: readonly Finding[]): Diagnosis {
  const pods = valueOr(facts.pods, []);
  const names = podNames(facts, config);
  const since = migrationIn(facts).outage?.since;
  // A server that gives no answer may be the active one.
  const silent = findings.find(({ state }) => state === "unknown");
  const hanging = mainHang(findings);
  if (silent !== undefined && (since === undefined || !isStarting(facts)))
    return { ...(hanging ?? silent), served: null };
  const [main] = findings;
  const isSettled = since === undefined && !sealIsChanging(facts);
  const lost = isSettled ? (splitCluster(facts, config) ?? lostQuorum(facts, config)) : undefined;
  const blocked = hanging?.state === "hanging" ? hanging : (lost ?? cutOffServer(facts, config));
  if (blocked !== undefined) return { ...blocked, served: false, ...(since && { since }) };
  const restart = cutoverRestart(facts, config, main);
  if (restart !== undefined) return { ...restart, served: false, since };
  if (main?.acceptsKey === true && needsKeyBeforeRun(facts)) return { ...main, served: false };
  if (since !== undefined || sealIsChanging(facts)) {
    const cause = pods.length === 0 ? "the server is stopped" : (main?.cause ?? "no node is active yet");
    const evidence = main?.state === "empty" ? [] : (main?.evidence ?? []);
    return { state: "stopped", served: false, cause, evidence, remedy: [], ...(since && { since }) };
  }
  const guarded = heldByGuard(facts, config, main);
  if (guarded !== undefined) return { ...guarded, served: false };
  const isAnyUnsealed = findings.length < names.length;
  const finding = main === undefined || isAnyUnsealed ? noLeader(facts, config, findings) : main;
  return { ...finding, served: finding.state === "unknown" ? null : false };
}

/**
 * Returns true if the journal has an open outage, but the next run needs an unsealed server. Either no step has stopped
 * the server that has the data, or the user has chosen to stay on Raft after an attempt to return to the old storage.
 */
export function needsKeyBeforeRun(facts: StatusFacts): boolean {
  const migration = migrationIn(facts);
  const { outage, isOnRaft } = migrationIn(facts);
  const storage = server0(facts)?.seal.storageType;
  const isUntouched = !migrationIn(facts).isStoppedByRun && isOnRaft && storage === "raft";
  if (outage?.of !== "cutover")
    return outage !== undefined && (isUntouched || migration.rollback.mode === "one-node");
  const { startsEmpty, fromSnapshotFile } = facts.method;
  const isOldRaftStore = startsEmpty && !fromSnapshotFile && !migration.step("stop").hasPassed;
  return isOldRaftStore || isOldStorage(migration, storage);
}

/**
 * Returns true if every server that did not answer is not ready and has not opened its port yet. That is
 * normal for a pod that a step has just created.
 */
function isStarting({ pods, servers }: StatusFacts): boolean {
  return valueOr(pods, []).every(({ name, ready }) => {
    const answer = servers[name];
    return (
      answer?.known !== false ||
      (!ready && (answer.requestFailure?.kind ?? "no-connection") === "no-connection")
    );
  });
}
