// Chooses the command that the user should run next, based on the journal and the diagnosis of the server.
import type { JournalEntry } from "../../cluster/journal.ts";
import type { EveryStep, MergeRequest } from "../../cluster/stepFacts.ts";
import { clean } from "../../text/text.ts";
import { docsPath, own, rollback, type Command } from "../../config/commands.ts";
import {
  LAST_STAGE_IN_ONE_RUN,
  reaches,
  type MigrationConfig,
  type Stage,
} from "../../config/configSchema.ts";
import { requestedRollbackMode, type RollbackMode } from "../../config/rollbackMode.ts";
import { isRolledBack } from "../../run/state/rollbackProgress.ts";
import type { Diagnosis } from "../diagnosis/diagnosis.ts";
import { needsRepair, serversToUnseal, sharesNeeded, unsealCommand } from "../diagnosis/remedies.ts";
import { repeatsForMoreNodes } from "../../run/state/growth.ts";
import { diagnosePod } from "../diagnosis/podDiagnosis.ts";
import { refusalText } from "../diagnosis/refusedSource.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import { unsealMethodIn } from "../derived/seal.ts";
import { describeKeyFile } from "../../openbao/keys/keyFile.ts";
import { mergeInstructions } from "../../run/awaitedMerge.ts";
import { isFirstClaimReplaced } from "../derived/replacedVolume.ts";
import { hasLanded, followersHaveJoined, isBackOnOldStore, migrationIn } from "../derived/progress.ts";
import { describeOtherMigration, neighboursPage } from "../derived/neighbours.ts";
import { allowsRestart } from "./unfinished.ts";
import { methodRefusal } from "../../run/rollbackRefusals.ts";
import type { StepRecords } from "../../cluster/stepRecords.ts";
import type { MigrationState } from "../../run/state/migrationState.ts";

/** An instruction for the user: one or more sentences, and the commands to run, in order. */
export interface Advice {
  readonly text: string;
  readonly commands: readonly Command[];
}

export const WRITE_REPORT: Advice = {
  text: "The migration is complete. To write its report:",
  commands: [own("report")],
};

/** The parts of the migration's status on which the advice depends. */
interface StatusForAdvice {
  readonly stages: readonly { readonly stage: Stage; readonly state: string }[];
  readonly diagnosis: Diagnosis;
  /** Present while a run holds the Lease. */
  readonly run?: object;
  readonly unfinished?: readonly string[];
}

/**
 * Returns the manual action that the migration is waiting for (applying Helm values, pushing a branch,
 * supplying a token or unsealing), or undefined if there is none.
 */
export function pendingManualAction(
  facts: StatusFacts,
  config: MigrationConfig,
  seen: StatusForAdvice,
): Advice | undefined {
  const migration = migrationIn(facts);
  const request = openRequest(migration);
  if (request !== undefined && (request.asked !== "token" || seen.diagnosis.served === true))
    return { text: describeRequest(request, seen.run !== undefined), commands: [] };
  const sealed = serversToUnseal(facts, config);
  const merge = mergeAdvice(migration, config, seen);
  if (merge !== undefined && sealed.length === 0) return merge.push;
  if (["old-values", "second-store"].includes(seen.diagnosis.state)) return undefined;
  // Once the migration is permanent (stage land), raising the replica count in the Helm values starts a new
  // follower's pod before any run has begun.
  const addsNodes =
    seen.diagnosis.served !== false && repeatsForMoreNodes("replicas", migration, config.replicas);
  // Once all followers have joined, no step unseals a server, and the gate soon stops a run while one is sealed.
  const needsUnsealedServers = (stage: Stage) =>
    seen.run === undefined &&
    (stage === "replicas" ? followersHaveJoined(facts, config.replicas) : ["verify", "land"].includes(stage));
  const isUnderWay =
    addsNodes ||
    migration.rollback.isUnderWay ||
    seen.stages.some(
      ({ stage, state }) => state !== "passed" && state !== "to do" && !needsUnsealedServers(stage),
    );
  // Without key holders, nobody has to act: the next run unseals the servers with the key from the key
  // Secret.
  if (isUnderWay && unsealMethodIn(facts, config) !== "people") return undefined;
  // Key holders should unseal a follower only when the follower's step asks for it. Unsealing it earlier
  // could cost the cluster its quorum.
  if (seen.diagnosis.served !== false && isUnderWay && seen.run === undefined) return undefined;
  const [first] = sealed;
  if (first !== undefined && !isUnderWay && seen.run === undefined)
    return { text: `To unseal ${sealed.map(({ pod }) => pod).join(", ")}:`, commands: [own("unseal")] };
  return (
    first && {
      text: `${sharesNeeded(first)}. ${config.keyFile === undefined ? "Each key holder types:" : `Type this once for each share, and paste the share from ${describeKeyFile(config.keyFile)}:`}`,
      commands: sealed.map(({ pod }) => unsealCommand(pod, config)),
    }
  );
}

/** A step's request that the user change their Helm values, or supply a token. */
type StepRequest = Pick<JournalEntry, "step"> & Required<Pick<EveryStep, "asked">>;

/** Returns the request with which these journal entries end, or undefined if they end otherwise. */
export function openRequest({ openStep }: StepRecords): StepRequest | undefined {
  const { asked }: EveryStep = openStep?.observed ?? {};
  return openStep && asked && { step: openStep.step, asked };
}

/** Returns the request for a merge with which these journal entries end, or undefined if they end otherwise. */
export function awaitedMerge({ last }: Pick<StepRecords, "last">): MergeRequest | undefined {
  const { merge }: EveryStep = last?.observed ?? {};
  return merge;
}

/** Returns how to push and merge, unless a run, a rollback or a fault of the server comes first. */
function mergeAdvice(
  migration: MigrationState,
  config: MigrationConfig,
  { run, diagnosis }: StatusForAdvice,
): ReturnType<typeof mergeInstructions> | undefined {
  const merge = awaitedMerge(migration);
  const isDue =
    run === undefined && !config.rollback && diagnosis.served === true && diagnosis.remedy.length === 0;
  return merge && isDue ? mergeInstructions(merge, config) : undefined;
}

function describeRequest({ step, asked }: StepRequest, isRunning: boolean): string {
  if (asked === "token")
    return `Step ${clean(step)} needs a token to check OpenBao's content. The next run continues if the config key tokenFile names a file with a valid one.`;
  if (isRunning) return "The run waits for you to apply the Helm values that it has printed.";
  return asked === "undo"
    ? "The rollback needs your old Helm values. Apply them only while the rollback is running, because they may take away the quorum."
    : `Step ${clean(step)} has asked for Helm values. The next run continues if they are applied, and otherwise shows them again.`;
}

export function nextAdvice(facts: StatusFacts, config: MigrationConfig, seen: StatusForAdvice): Advice {
  const { stages, run, diagnosis } = seen;
  const migration = migrationIn(facts);
  if (!facts.journal.known || valueOr(facts.statefulSet, undefined) === undefined)
    return {
      text: "To find out what is wrong, run the preview, which changes nothing:",
      commands: [own("stage", config.stage)],
    };
  if (run !== undefined)
    return {
      text: "Wait for that run to finish. If it has died, its Lease expires within a minute. To check the status again:",
      commands: [own("status")],
    };
  const rolledBack = isRolledBack(migration, config);
  const { isUnderWay, cancellable } = migration.rollback;
  if (
    !config.rollback &&
    isUnderWay &&
    cancellable !== "never" &&
    migration.rollback.mode === "discard-writes"
  )
    return {
      text: "A rollback that discards writes has begun, and it has discarded nothing yet. The preview explains how to keep the writes:",
      commands: [own("stage", config.stage)],
    };
  if (!rolledBack && (config.rollback || isUnderWay))
    return {
      text: "To finish the rollback:",
      commands: [rollback(requestedRollbackMode(config) ?? migration.rollback.mode)],
    };
  // A migration from a snapshot file does not read the old server, so it does not have to wait until that
  // server is healthy.
  const needsNoSource = facts.method.fromSnapshotFile && !migration.step("restore").isDone;
  if (needsRepair(diagnosis))
    return { text: "To restore the Helm values that the server needs:", commands: [own("repair")] };
  if (diagnosis.remedy.length > 0 && diagnosis.state !== "stopped" && !needsNoSource)
    return { text: "To check the server again:", commands: [own("status")] };
  const refusal = refusalText(diagnosis);
  if (refusal !== undefined) return { text: refusal, commands: [] };
  const other = valueOr(facts.otherMigration, undefined);
  if (other?.state === "unfinished")
    return {
      text: `This release has to wait, because ${describeOtherMigration(other)}. See ${neighboursPage()}.`,
      commands: [],
    };
  if (isBackOnOldStore(facts)) return afterRollbackByHand(facts, diagnosis);
  if (rolledBack) return afterRollback(facts, config);
  const due = stages.find(({ state }) => state !== "passed");
  // A stage that has begun, or that adds nodes, restores the Service and restarts the pods itself.
  const isIdle =
    (due?.state ?? "to do") === "to do" && !repeatsForMoreNodes("verify", migration, config.replicas);
  if (seen.unfinished !== undefined && isIdle && allowsRestart(facts, config) && diagnosis.served === true)
    return {
      text: "To finish the rollout, which replaces only outdated pods, one at a time:",
      commands: [own("restart")],
    };
  if (due === undefined || other?.state === "later") return afterMigration(facts, config);
  const merge = mergeAdvice(migration, config, seen);
  if (merge !== undefined) return merge.repeat;
  // One multi-stage run runs all stages that can still be rolled back.
  const end = reaches(LAST_STAGE_IN_ONE_RUN, due.stage) ? LAST_STAGE_IN_ONE_RUN : due.stage;
  const goal = reaches(config.stage, end) ? config.stage : end;
  const next = due.state === "to do" ? `Next is stage ${due.stage}` : `To continue stage ${due.stage}`;
  const onward = due.state === "to do" ? ". To run all stages up to" : ", and go on up to stage";
  return {
    text: goal === due.stage ? `${next}:` : `${next}${onward} ${goal}:`,
    commands: [own("stage", goal)],
  };
}

function afterMigration(facts: StatusFacts, config: MigrationConfig): Advice {
  const length = valueOr(facts.statefulSet, undefined)?.replicas ?? 0;
  const down = Array.from({ length }, (_, ordinal) => `${config.release}-${ordinal}`).filter(
    (pod) => diagnosePod(facts, config, pod) !== undefined,
  );
  if (down.length === 0) return WRITE_REPORT;
  // The pending manual action already says how to unseal.
  if (serversToUnseal(facts, config).length > 0)
    return { text: "To check the servers again:", commands: [own("status")] };
  return {
    text: `Not every server is working. This command waits for ${down.join(", ")}, and then unseals or shows what is wrong:`,
    commands: [own("unseal")],
  };
}

/** Old Helm values cannot start a fenced store. So if that store serves, somebody has chosen to give up Raft. */
function afterRollbackByHand(facts: StatusFacts, { state }: Diagnosis): Advice {
  const wasFenced = migrationIn(facts).step("fence-file-storage").isDone;
  const servesAlone = state === "available" && valueOr(facts.pods, []).length === 1;
  const page = docsPath("rollback.md#by-hand");
  if (!wasFenced || !servesAlone || isFirstClaimReplaced(facts))
    return {
      text: `The server is on the old storage again, without what was written on Raft. Run no stage. If you have rolled back by hand, finish as ${page} describes.`,
      commands: [],
    };
  return {
    text: `Somebody has rolled back by hand, without what was written on Raft: see ${page}. To finish that rollback, and keep the running store as it is:`,
    commands: [rollback("discard-writes")],
  };
}

function afterRollback({ method }: StatusFacts, { rollback: mode }: MigrationConfig): Advice {
  if (mode !== "one-node" || method.keepsStore)
    return {
      text: "The migration was rolled back. To start it again:",
      commands: [own("stage", LAST_STAGE_IN_ONE_RUN)],
    };
  return {
    text: "The migration was rolled back to the end of stage cutover. Everything that stage cutover paused stays paused until stage land. To stay with one node, first set the config key replicas to 1. To continue:",
    commands: [own("stage", LAST_STAGE_IN_ONE_RUN)],
  };
}

/**
 * Returns advice on how to roll back. Returns undefined before the cutover, when there is nothing to undo,
 * and while a rollback is in progress.
 */
export function rollbackAdvice(facts: StatusFacts, config: MigrationConfig): Advice | undefined {
  const migration = migrationIn(facts);
  if (hasLanded(facts))
    return {
      text: "The migration is permanent, so a rollback is no longer possible.",
      commands: [],
    };
  const isBegun = config.rollback !== false && !isRolledBack(migration, config);
  if (isBegun || migration.rollback.isUnderWay || !migration.step("pause").hasRun) return undefined;
  if (isBackOnOldStore(facts)) return undefined;
  if (isFirstClaimReplaced(facts))
    return {
      text: `The old store was lost with the earlier volume of ${config.release}-0, so a rollback to it is no longer possible.`,
      commands: [],
    };
  const advice = (text: string, mode: RollbackMode): Advice => ({ text, commands: [rollback(mode)] });
  if (facts.method.keepsStore)
    return advice("To roll back to one node and its former values, and keep every write:", "keep-writes");
  if (
    methodRefusal(facts.method, migration.oldStore, valueOr(facts.renderedStorage, undefined)) !== undefined
  ) {
    return (valueOr(facts.statefulSet, undefined)?.replicas ?? 0) > 1
      ? advice("To roll back to one Raft node and keep every write:", "one-node")
      : { text: `A rollback is only possible by hand: see ${docsPath("rollback.md")}.`, commands: [] };
  }
  if (facts.method.copiesEntries)
    return advice("To roll back to the old storage and keep every write:", "keep-writes");
  // Once step flip has switched the Helm values to Raft, key holders or a hook can unseal the server without
  // any step noticing, so clients may already have written to Raft.
  const loss = migration.step("flip").hasRun
    ? " as it was when the server stopped, WITHOUT any later writes"
    : "";
  return advice(`To roll back to the old store${loss}:`, "discard-writes");
}
