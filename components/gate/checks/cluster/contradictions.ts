// Finds the config keys that contradict what the cutover has done.
import { lastDone } from "../../../cluster/journal";
import type { MigrationConfig } from "../../../config/configSchema";
import { MIGRATION_METHODS } from "../../../config/migrationMethod";
import { deliveryOf } from "../../../release/deliveryOf";
import { methodOfSteps, settingsOfPlan } from "../../derived/journalSettings";
import type { ClusterState } from "../../read/clusterState";
import { valueOr } from "../../read/observed";

export interface Contradiction {
  readonly key: "carry" | "delivery" | "performanceMultiplier";
  /** The value with which the cutover ran. */
  readonly recorded: string;
}

/**
 * Compares a config with the cutover's settings. A setting that is not recorded for certain is not compared,
 * because a wrong refusal could prolong an outage. A check of its own guards the config key `replicas`.
 */
export function contradictions(state: ClusterState, config: MigrationConfig): Contradiction[] {
  const entries = valueOr(state.journal, []);
  const record = valueOr(state.settings, undefined);
  const stored = record?.coversCutover === true ? record.settings : undefined;
  const planned = settingsOfPlan(lastDone(entries, "passed-cutover"));
  const { delivery, performanceMultiplier } = stored ?? planned;
  const method = stored?.carry ?? methodOfSteps(entries) ?? planned.method;
  const recordedMethod = method && MIGRATION_METHODS[method];
  const tools = valueOr(state.delivery, undefined);
  // If another tool has taken the release over, the check delivery-fits asks for that tool.
  const isReplaced = delivery && tools && deliveryOf({ delivery }).fits(tools, config, true).fits === false;
  // The check carry-unchanged says which methods may follow one that starts with an empty store.
  const isOtherMethod =
    recordedMethod?.startsEmpty === false && recordedMethod.fromFileStorage !== state.method.fromFileStorage;
  const fixed = [
    ["carry", isOtherMethod ? method : undefined],
    ["delivery", isReplaced === true ? undefined : delivery],
    [
      "performanceMultiplier",
      recordedMethod?.fromFileStorage && !config.rollback ? performanceMultiplier : undefined,
    ],
  ] as const;
  return fixed.flatMap(([key, value]) =>
    value === undefined || value === config[key] ? [] : [{ key, recorded: String(value) }],
  );
}
