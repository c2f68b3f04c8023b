// Works out the status of the migration and the next command to run. The `status` command and the preflight
// gate's report both use it.
import { clean } from "../../text/text.ts";
import { commandLine, type Place } from "../../config/commands.ts";
import { MIGRATION_STAGES, STAGES, type MigrationConfig, type Stage } from "../../config/configSchema.ts";
import { programVersion } from "../../config/programVersion.ts";
import { remedyText } from "../../config/remedy.ts";
import {
  awaitedMerge,
  nextAdvice,
  openRequest,
  rollbackAdvice,
  WRITE_REPORT,
  pendingManualAction,
  type Advice,
} from "./advice.ts";
import { availabilityOf, type Availability } from "../availability/availability.ts";
import { staleReadsOf, type StaleReads } from "../availability/staleReads.ts";
import { diagnose, type Diagnosis } from "../diagnosis/diagnosis.ts";
import { needsRepair } from "../diagnosis/remedies.ts";
import { missingActiveLabel } from "../diagnosis/earlyValues.ts";
import { dutiesAfterLand } from "./duties.ts";
import { repeatsForMoreNodes } from "../../run/state/growth.ts";
import { NO_CONTEXT } from "../read/liveAccess.ts";
import { valueOr } from "../read/observed.ts";
import { isHeld } from "../read/cluster/readLease.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import { migrationIn, type StateSources } from "../derived/progress.ts";
import { chartInLabels, type ChartVersion } from "../../chart/chartVersion.ts";
import type { OpenTask } from "./openTasks.ts";
import { missingIssuerAdvice } from "./missingIssuer.ts";
import { unfinishedChanges } from "./unfinished.ts";
import { isDone, type PhaseName } from "../../run/state/migrationState.ts";
import { isOfStage } from "../../run/state/deriveState.ts";

/** The Pulumi stack, and the Kubernetes context that the stack's config or the kubeconfig selects. */
export interface Target {
  readonly stack: string;
  readonly context: string;
}

export interface ServerStatus {
  readonly pod: string;
  readonly state: "active" | "standby" | "sealed" | "uninitialised" | "no answer" | "not running";
  readonly storage?: string;
  readonly version?: string;
  /** The type of the server's seal, such as shamir. */
  readonly seal?: string;
  /** The unseal progress. Present only for a sealed server that accepts key shares. */
  readonly keyShares?: { readonly given: number; readonly needed: number };
  /** The reason why the server gave no answer or is not running. */
  readonly why?: string;
}

export interface StageStatus {
  readonly stage: Stage;
  /**
   * "waiting": the last run ended while it waited for the user's Helm values. "refused": a step ended that run
   * on purpose and gave its reason. "interrupted": that run failed or was killed.
   */
  readonly state: "passed" | "running" | "waiting" | "refused" | "interrupted" | "to do";
}

/** The data that the `status` command shows. `statusJson` converts it to the output of `status --json`. */
export interface Status extends Target {
  readonly format: 1;
  readonly takenAt: string;
  readonly namespace: string;
  readonly release: string;
  readonly servers: readonly ServerStatus[];
  /** Absent if the journal cannot be read. */
  readonly phase?: PhaseName;
  /** Empty if the journal cannot be read. */
  readonly stages: readonly StageStatus[];
  readonly clients: {
    /** Whether OpenBao is available to clients. Null if that cannot be determined. */
    readonly served: boolean | null;
    /** Present if all clients, or those of one Service, do not reach OpenBao. */
    readonly why?: string;
    /** The time at which this program stopped the server, if that is why OpenBao is unavailable. */
    readonly since?: string;
  };
  readonly diagnosis: Diagnosis;
  /** Present from the end of stage replicas on, while OpenBao is available. */
  readonly availability?: Availability;
  /** Present while OpenBao is available, if its standbys answer reads with old data, or will after an upgrade. */
  readonly staleReads?: StaleReads;
  /** The run that holds the Lease. */
  readonly run?: { readonly holder: string; readonly step?: string };
  /** What an interrupted run has left, and the changes that have not reached every pod. Absent during a run. */
  readonly unfinished?: readonly string[];
  /** The manual action that the migration is waiting for, such as unsealing a server. */
  readonly waitsFor?: Advice;
  /** How to restore the issuer of identity tokens. Present from the stop of the old store until a run has restored it. */
  readonly missingIssuer?: Advice;
  /**
   * Advice to run a rehearsal. Present while the project folder lacks the record of a passed rehearsal, which
   * the next stage requires.
   */
  readonly rehearsal?: Advice;
  readonly next: Advice;
  /** How to roll back. `status --json` has published this name. */
  readonly wayBack?: Advice;
  /** What the user must do from now on. Present once the migration is permanent. */
  readonly duties?: readonly Advice[];
  /** The upgrade to a version that gets fixes. Present once the migration is permanent, until every server runs one. */
  readonly upgrade?: OpenTask;
  /** The chart that has rendered the StatefulSet. Absent if its label does not tell. */
  readonly chart?: ChartVersion;
}

/** Returns the stack, namespace and context to insert into the commands that are printed for the user. */
export function placeOf({ namespace }: { readonly namespace: string }, { stack, context }: Target): Place {
  return { stack, namespace, ...(context !== NO_CONTEXT && { context }) };
}

/** Builds the status from the facts that were read from the cluster. Has no side effects. */
export function statusOf(facts: StatusFacts, config: MigrationConfig, target: Target): Status {
  const { phase, rollback, openStep } = migrationIn(facts);
  const lease = valueOr(facts.lease, undefined);
  // All releases of the namespace share the Lease.
  const otherRun = valueOr(facts.otherMigration, undefined)?.holder;
  const run =
    lease !== undefined && lease.holder !== otherRun && isHeld(lease, Date.parse(facts.takenAt))
      ? { holder: clean(lease.holder), ...(openStep && { step: clean(openStep.step) }) }
      : undefined;
  const servers = serversOf(facts);
  const stages = facts.journal.known ? stagesOf(facts, config, run !== undefined) : [];
  const diagnosis = diagnose(facts, config);
  const { served, cause, since } = diagnosis;
  const isHindered = served !== true || missingActiveLabel(facts, `${config.release}-0`) !== undefined;
  const clients = { served, ...(isHindered && { why: cause }), ...(since !== undefined && { since }) };
  const unfinished = run === undefined ? unfinishedChanges(facts, config) : [];
  const seen = {
    servers,
    stages,
    clients,
    diagnosis,
    ...(run && { run }),
    ...(unfinished.length > 0 && { unfinished }),
  };
  const waitsFor = pendingManualAction(facts, config, seen);
  // This is shown during a run, too, because the Lease outlives a run that has died.
  const missingIssuer = missingIssuerAdvice(facts, served);
  const wayBack = facts.journal.known && !needsRepair(diagnosis) ? rollbackAdvice(facts, config) : undefined;
  const availability = availabilityOf(facts, config, diagnosis);
  // Anything else that is wrong with the servers is more urgent.
  const isWell = diagnosis.state === "available" && run === undefined && !rollback.isUnderWay;
  const staleReads = isWell ? staleReadsOf(facts, config) : undefined;
  const chart = chartInLabels(valueOr(facts.statefulSet, undefined)?.podLabels ?? {});
  return {
    format: 1,
    takenAt: facts.takenAt,
    namespace: config.namespace,
    release: config.release,
    ...target,
    ...(facts.journal.known && { phase: phase.name }),
    ...seen,
    ...(chart && { chart }),
    ...(availability && { availability }),
    ...(staleReads && { staleReads }),
    ...(waitsFor && { waitsFor }),
    ...(missingIssuer && { missingIssuer }),
    next: nextAdvice(facts, config, seen),
    ...(wayBack && { wayBack }),
    ...(phase.name === "landed" && { duties: dutiesAfterLand(facts, config) }),
  };
}

/** Adds the open upgrade, so that the status does not suggest that nothing is left to do. */
export function withUpgrade(status: Status, upgrade: OpenTask | undefined): Status {
  if (upgrade === undefined) return status;
  const text =
    "The migration is complete, but OpenBao still needs its upgrade. To write the report, with all open tasks:";
  return { ...status, upgrade, ...(status.next === WRITE_REPORT && { next: { ...WRITE_REPORT, text } }) };
}

/** Returns the status as JSON, with each command formatted as the line that a user would type. */
export function statusJson(status: Status): string {
  const { diagnosis, availability, staleReads, waitsFor, rehearsal, next, wayBack, duties, upgrade } = status;
  const place = placeOf(status, status);
  const printed = (advice: Advice | undefined): object | undefined =>
    advice && { ...advice, commands: advice.commands.map((command) => commandLine(command, place)) };
  return JSON.stringify({
    ...status,
    programVersion: programVersion(),
    diagnosis: diagnosisJson(diagnosis, place),
    availability: availability && {
      ...availability,
      fix: availability.fix && remedyText(availability.fix, place),
    },
    staleReads: staleReads && { ...staleReads, fix: remedyText(staleReads.fix, place) },
    waitsFor: printed(waitsFor),
    missingIssuer: printed(status.missingIssuer),
    rehearsal: printed(rehearsal),
    next: printed(next),
    wayBack: printed(wayBack),
    duties: duties?.map(printed),
    upgrade: upgrade && { text: upgrade.text, fix: remedyText(upgrade.fix, place) },
  });
}

export function diagnosisJson(
  { state, cause, warning, evidence, remedy, refusal }: Diagnosis,
  place: Place,
): object {
  return { state, cause, warning, evidence, fix: remedyText(remedy, place), refusal };
}

function serversOf({ pods, servers }: StatusFacts): ServerStatus[] {
  return valueOr(pods, []).map(({ name: pod, phase, terminating, copy }): ServerStatus => {
    const waitsFor =
      copy === "running" ? "copying to Raft" : copy === "failed" ? "copy failed" : clean(phase);
    if (phase !== "Running" || terminating)
      return { pod, state: "not running", why: terminating ? "terminating" : waitsFor };
    const answer = servers[pod];
    if (answer?.known !== true) return { pod, state: "no answer", ...(answer && { why: answer.why }) };
    const { seal, health } = answer.value;
    const takesShares = seal.sealed && seal.threshold > 0 && seal.recoverySeal !== true;
    const open = health === 200 ? "active" : "standby";
    return {
      pod,
      state: !seal.initialized ? "uninitialised" : seal.sealed ? "sealed" : open,
      storage: clean(seal.storageType),
      version: clean(seal.version),
      seal: clean(seal.type),
      ...(takesShares && { keyShares: { given: seal.progress, needed: seal.threshold } }),
    };
  });
}

/** Returns the state of each stage, as the journal records it. */
export function stagesOf(facts: StateSources, config: MigrationConfig, isRunning = false): StageStatus[] {
  const migration = migrationIn(facts);
  const repeats = (stage: Stage) => repeatsForMoreNodes(stage, migration, config.replicas);
  const firstEnd = (stage: Stage) => migration.step(`passed-${stage}`).outcomes[0];
  const stepsOf = (stage: Stage) =>
    migration.after(repeats(stage) ? firstEnd(stage) : undefined).where(isOfStage(stage));
  const hasBegun = (stage: Stage) => stepsOf(stage).count > 0;
  const shown = config.harden === undefined && !hasBegun("harden") ? MIGRATION_STAGES : STAGES;
  return shown.map((stage) => {
    if (isDone(migration.recorded.completed, stage) && !repeats(stage)) return { stage, state: "passed" };
    if (!hasBegun(stage)) return { stage, state: "to do" };
    if (isRunning && !migration.rollback.isUnderWay) return { stage, state: "running" };
    if ((openRequest(stepsOf(stage)) ?? awaitedMerge(stepsOf(stage))) !== undefined)
      return { stage, state: "waiting" };
    return { stage, state: stepsOf(stage).endsWithRefusal() ? "refused" : "interrupted" };
  });
}
