// Ends an outage without Pulumi. Its backend or its secrets provider may need the OpenBao that a run has stopped, and
// the steps themselves need only the cluster.
import type { MigrationConfig } from "../../config/configSchema";
import { migrationMethod } from "../../config/migrationMethod";
import { requestedRollbackMode } from "../../config/rollbackMode";
import { phaseIn } from "../../gate/derived/progress";
import { diagnose } from "../../gate/diagnosis/diagnosis";
import { valueOr } from "../../gate/read/observed";
import type { StatusFacts } from "../../gate/read/readStatusFacts";
import { stepsForConfig } from "../../run/plan";
import { currentRollbackMode } from "../../run/rollbackState";
import { Refused } from "../../run/step";
import type { StepRecord } from "../../run/stepRecord";
import { stepTitle } from "../../run/stepTitles";
import { withoutNewOutage } from "../../run/unwatched";
import { EXIT } from "../../steps/runStep";
import type { CommandContext, StepRunner } from "../commandContext";
import { whyUnread } from "../servers/unsealPlan";

/** Returns the config with the rollback that this run asks for. */
export function withSettings(
  config: MigrationConfig,
  { rollback }: Readonly<Record<string, string>>,
): MigrationConfig {
  const value = ([true, false, "keep-writes", "one-node"] as const).find((one) => String(one) === rollback);
  return { ...config, rollback: value ?? config.rollback };
}

/** Returns true if OpenBao is known to be down because of a cutover or a rollback. */
function isOwnOutage(facts: StatusFacts, config: MigrationConfig): boolean {
  const { state, since } = diagnose(facts, config);
  if (whyUnread(facts) !== undefined || state !== "stopped" || since === undefined) return false;
  // An unsealed server may be about to lead. A rollback that keeps writes takes the followers' votes before its stop.
  const voters =
    requestedRollbackMode(config) === "keep-writes"
      ? [facts.servers[`${config.release}-0`]]
      : Object.values(facts.servers);
  const isUnsealed = voters.some((one) => one?.known === true && !one.value.seal.sealed);
  // The journal cannot tell whether a step stop that failed has changed anything. If not, the old server is only restarting.
  const isOldServer =
    !phaseIn(facts).isRollingBack &&
    valueOr(facts.renderedStorage, undefined) === "file" &&
    valueOr(facts.statefulSet, undefined)?.replicas !== 0;
  return !isUnsealed && !isOldServer;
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
  const { served, acceptsKey } = diagnose(facts, config);
  const { isRollingBack } = phaseIn(facts);
  const isOwn = isOwnOutage(facts, config);
  if (served !== false) return undefined;
  if (acceptsKey && !(isOwn && isUndo)) return "unseal";
  if (!isOwn) return isRollingBack ? [] : undefined;
  const mode = requestedRollbackMode(config);
  const isAllowed =
    mode === undefined
      ? !isRollingBack && migrationMethod(config).fromFileStorage
      : mode === (isRollingBack ? currentRollbackMode(valueOr(facts.journal, [])) : "keep-writes");
  const steps = stepsForConfig(config);
  const ends = mode === undefined ? ["stop", "unseal-0"] : ["rollback-begin", "rollback-unseal"];
  const [first = -1, last = -1] = ends.map((end) => steps.findIndex(({ id }) => id === end));
  return first < 0 || !isAllowed ? [] : steps.slice(first, last + 1);
}

/**
 * @returns the exit code
 * @throws Refused if the outage has ended since the steps were chosen
 */
export async function endOutage(
  command: CommandContext & StepRunner,
  steps: readonly StepRecord[],
): Promise<number> {
  if (!isOwnOutage(await command.readFacts(), command.config))
    throw new Refused("OpenBao is no longer known to be down, so no step was run", "F64");
  for (const step of steps) {
    command.log(stepTitle(step.id));
    await withoutNewOutage(() => command.runStep(step));
  }
  return EXIT.done;
}
