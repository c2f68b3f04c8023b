// Ends an outage without Pulumi. Its backend or its secrets provider may need the OpenBao that a run has stopped, and
// the steps themselves need only the cluster.
import type { MigrationConfig } from "../../config/configSchema.ts";
import { migrationMethod } from "../../config/migrationMethod.ts";
import { requestedRollbackMode, ROLLBACK_MODES } from "../../config/rollbackMode.ts";
import { pod0, migrationIn } from "../../gate/derived/progress.ts";
import { diagnose, type Diagnosis } from "../../gate/diagnosis/diagnosis.ts";
import { valueOr } from "../../gate/read/observed.ts";
import type { StatusFacts } from "../../gate/read/readStatusFacts.ts";
import { stepsForConfig } from "../../run/plan.ts";
import { Refused } from "../../run/step.ts";
import type { StepRecord } from "../../run/stepRecord.ts";
import { stepTitle } from "../../run/stepTitles.ts";
import { outageGuard } from "../../run/unwatched.ts";
import { EXIT } from "../../steps/runStep.ts";
import type { CommandContext, StepRunner } from "../commandContext.ts";
import { whyUnread } from "../servers/unsealPlan.ts";
import { isOldStorage } from "../../run/state/migrationState.ts";

/** Returns the config with the rollback that this run asks for. */
export function withSettings(
  config: MigrationConfig,
  { rollback }: Readonly<Record<string, string>>,
): MigrationConfig {
  const value = ([false, ...ROLLBACK_MODES] as const).find((one) => String(one) === rollback);
  return { ...config, rollback: value ?? config.rollback };
}

/** Returns true if the user asks to leave a cutover in which the server has not become active on Raft. */
function givesUpCutover(facts: StatusFacts, config: MigrationConfig): boolean {
  return requestedRollbackMode(config) === "keep-writes" && migrationIn(facts).phase.name === "switching";
}

function isAnyUnsealed({ servers }: StatusFacts): boolean {
  return Object.values(servers).some((one) => one.known && !one.value.seal.sealed);
}

/** Returns true if OpenBao is known to be down while the journal has an open outage. */
function isKnownToBeDown(facts: StatusFacts, config: MigrationConfig): boolean {
  if (whyUnread(facts) !== undefined || migrationIn(facts).outage === undefined) return false;
  // An unsealed server may be about to lead, so only a user who gives up on it may have it stopped.
  return diagnose(facts, config).served === false && (!isAnyUnsealed(facts) || givesUpCutover(facts, config));
}

/** Returns true if an unseal has not made the server on Raft active, so that another one is no way out. */
function hasUnsealFailed(facts: StatusFacts, { failsSetup }: Diagnosis): boolean {
  const isRecorded = migrationIn(facts).step("unseal-0").failures.length > 0;
  return isRecorded || failsSetup === true || pod0(facts)?.hasRestarted === true || isAnyUnsealed(facts);
}

/**
 * Returns the steps from the stop to the unseal, or none if this run may not end the outage without the preflight checks.
 * That is so for a rollback that begins to discard writes, and for a cutover whose Helm values come from Pulumi.
 * @param isUndo true for --undo-on-failure, which also rolls back a server that the cutover could not unseal
 * @returns "unseal" if that command is enough, and undefined if OpenBao may be available or is down for another reason
 */
export function stepsThatEndOutage(
  facts: StatusFacts,
  config: MigrationConfig,
  isUndo: boolean,
): StepRecord[] | "unseal" | undefined {
  const diagnosis = diagnose(facts, config);
  const { state, served, acceptsKey, needsNoRun } = diagnosis;
  const leavesRaft = isUndo || (givesUpCutover(facts, config) && hasUnsealFailed(facts, diagnosis));
  const { rollback, outage, isStoppedByRun } = migrationIn(facts);
  // A step that began to stop the server may have changed nothing. The server is then only sealed or restarting.
  const isSwitched =
    outage?.of === "cutover" && !isOldStorage(migrationIn(facts), valueOr(facts.renderedStorage, undefined));
  const isStopped = state === "stopped" && (isStoppedByRun || isSwitched);
  const pod = pod0(facts);
  const isStuck = pod?.node === "" || /Err|Image/.test(pod?.waitingFor ?? "");
  const isOwn = isStopped && isKnownToBeDown(facts, config) && (leavesRaft || isStuck || !needsNoRun);
  if (served !== false) return undefined;
  if (acceptsKey && !(isOwn && leavesRaft)) return "unseal";
  if (!isOwn) return rollback.isUnderWay ? [] : undefined;
  const mode = requestedRollbackMode(config);
  const isAllowed =
    mode === undefined
      ? !rollback.isUnderWay && migrationMethod(config).copiesEntries
      : mode === (rollback.isUnderWay ? rollback.mode : "keep-writes");
  const steps = stepsForConfig(config);
  const ends = mode === undefined ? ["stop", "unseal-0"] : ["rollback-begin", "rollback-unseal"];
  const [first = -1, last = -1] = ends.map((end) => steps.findIndex(({ id }) => id === end));
  return first < 0 || !isAllowed ? [] : steps.slice(first, last + 1);
}

/** Returns the exit code. @throws Refused if the outage may have ended since the steps were chosen */
export async function endOutage(
  command: CommandContext & StepRunner,
  steps: readonly StepRecord[],
): Promise<number> {
  const assertDown = (outcome: string) => async (): Promise<void> => {
    if (!isKnownToBeDown(await command.readFacts(), command.config))
      throw new Refused(`OpenBao is no longer known to be down, so ${outcome}`, "F64");
  };
  await assertDown("no step was run")();
  for (const step of steps) {
    command.log(stepTitle(step.id));
    await outageGuard.run(assertDown("no server was stopped"), () => command.runStep(step));
  }
  return EXIT.done;
}
