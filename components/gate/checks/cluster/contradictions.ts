// The cutover builds the Raft server from three config keys that must not change until stage land. This file finds
// those that now differ from what the cutover used, for example because a colleague continues with a new stack.
// The config key `replicas` has a check of its own.
import type { MigrationConfig } from "../../../config/configSchema.ts";
import type { Delivery } from "../../../config/deliveryConfig.ts";
import { MIGRATION_METHODS, type MethodName, type MigrationMethod } from "../../../config/migrationMethod.ts";
import { deliveryOf } from "../../../release/deliveryOf.ts";
import { methodOfSteps, settingsOfPlan } from "../../derived/journalSettings.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { valueOr } from "../../read/observed.ts";
import { migrationIn } from "../../derived/progress.ts";

export interface Contradiction {
  /** The config key. `carry` selects the migration method. */
  readonly key: "carry" | "delivery" | "performanceMultiplier";
  /** The value with which the cutover ran. */
  readonly recorded: string;
}

/** The settings with which the cutover ran. Each is undefined if it is not recorded for certain. */
interface CutoverSettings {
  readonly method: MethodName | undefined;
  readonly delivery: Delivery | undefined;
  readonly performanceMultiplier: number | undefined;
}

/**
 * Compares a config with the cutover's settings. A setting that is not recorded for certain is not compared,
 * because a wrong refusal could prolong an outage.
 */
export function contradictions(state: ClusterState, config: MigrationConfig): Contradiction[] {
  const { method, delivery, performanceMultiplier } = cutoverSettings(state, config.release);
  const usedMethod = method && MIGRATION_METHODS[method];
  const found: Contradiction[] = [];
  const compare = (key: Contradiction["key"], recorded: string | number | undefined): void => {
    if (recorded !== undefined && recorded !== config[key]) found.push({ key, recorded: String(recorded) });
  };
  if (usedMethod !== undefined && cannotFollow(usedMethod, state.method)) compare("carry", method);
  if (delivery !== undefined && !isTakenOver(delivery, state, config)) compare("delivery", delivery);
  // Only a migration that copies the entries writes this key into the server config, and a rollback does not use it.
  if (usedMethod?.copiesEntries && !config.rollback) compare("performanceMultiplier", performanceMultiplier);
  return found;
}

/**
 * Takes the settings from the ConfigMap in which each run stores them. Release 1.0.0 stored none, so after its
 * cutover they come from the journal: from the steps that have run, and from the plan that the stage has recorded.
 */
function cutoverSettings(state: ClusterState, release: string): CutoverSettings {
  const migration = migrationIn(state);
  const record = valueOr(state.settings, undefined);
  const stored =
    record?.coversCutover === true && record.settings.release === release ? record.settings : undefined;
  const planned = settingsOfPlan(migration.step("passed-cutover").result);
  const { delivery, performanceMultiplier } = stored ?? planned;
  return {
    method: stored?.carry ?? methodOfSteps(migration) ?? planned.method,
    delivery,
    performanceMultiplier,
  };
}

/**
 * Returns true if only one of the two methods copies the old store. If the cutover began with an empty Raft store,
 * the check carry-unchanged decides instead which methods may follow.
 */
function cannotFollow(used: MigrationMethod, configured: MigrationMethod): boolean {
  return !used.startsEmpty && used.copiesEntries !== configured.copiesEntries;
}

/**
 * Returns true if another tool now applies the chart. The check delivery-fits then asks for that tool in the config,
 * so this check must not ask for the earlier one.
 */
function isTakenOver(delivery: Delivery, state: ClusterState, config: MigrationConfig): boolean {
  const detected = valueOr(state.delivery, undefined);
  const hasBegun = true;
  return detected !== undefined && deliveryOf({ delivery }).fits(detected, config, hasBegun).fits === false;
}
