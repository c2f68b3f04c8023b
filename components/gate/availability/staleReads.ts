// Works out whether the clients of a Raft cluster can get old data from a standby, and how the user ends that.
import { valuesFileOf } from "../../checkout/landPlan.ts";
import { own, setConfig } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import {
  DISABLE_STANDBY_READS,
  DISABLE_STANDBY_READS_LINE,
  hasStandbyReads,
  losesSettingInMerge,
} from "../../openbao/config/standbyReads.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { tagOf } from "../../openbao/imageTag.ts";
import { hasLanded, migrationIn } from "../derived/progress.ts";
import { awaitsMigration, getsClusterValues } from "../derived/raftSource.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import { activeService } from "../../chart/objects.ts";
import { keepRest, VALUES } from "../../chart/values.ts";

export interface StaleReads {
  /** True if clients are affected now, and false if they will be after an upgrade or with more servers. */
  readonly affectsClients: boolean;
  /** What clients get, and why. */
  readonly effect: string;
  readonly fix: readonly RemedyPart[];
}

const SYMPTOM = "A client may miss its own latest write, and can then overwrite that write without an error.";
const AFTER_LAND = ["Do not change the Helm values yet. Stage land ends with the change that prevents this."];

/**
 * Returns undefined if the servers are not on Raft, if their clients are safe, or if the user wants standby reads.
 * @param isLanding true if the facts were read before the run that ends with stage land
 */
export function staleReadsOf(
  facts: StatusFacts,
  config: MigrationConfig,
  isLanding = false,
): StaleReads | undefined {
  const servers = Object.entries(facts.servers).flatMap(([pod, one]) =>
    one.known && one.value.seal.initialized && one.value.seal.storageType === "raft"
      ? { pod, ...one.value }
      : [],
  );
  const set = valueOr(facts.statefulSet, undefined);
  if (servers.length === 0 || set === undefined || !wantsCurrentReads(facts, config)) return undefined;
  // The migration of a single Raft node adds the setting itself, and restarts that node before it becomes a standby.
  const isAhead = migrationIn(facts).hasAnyStep ? getsClusterValues(facts) : awaitsMigration(facts, config);
  if (isAhead && !isLanding) return undefined;
  // The Helm values are the migration's until stage land. Users may delete the journal after that stage.
  const mayChange = isLanding || hasLanded(facts) || !migrationIn(facts).hasAnyStep;
  const reading = servers.filter(({ answersReads }) => answersReads === true).map(({ pod }) => pod);
  const versions = servers.map(({ seal }) => seal.version);
  const change = neededChange(facts, config, tagOf(set.image) ?? versions[0]);
  if (change === undefined) {
    if (reading.length === 0) return undefined;
    return {
      affectsClients: true,
      effect: `Clients can get OLD DATA from ${reading.join(" and ")}, because the pods have not been replaced since the server config was changed. ${SYMPTOM}`,
      fix: mayChange ? ["Replace the pods in turn:", own("restart")] : AFTER_LAND,
    };
  }
  const conditions = [
    ...(versions.some(hasStandbyReads) ? [] : ["OpenBao is upgraded to 2.5 or newer"]),
    ...((isLanding ? config.replicas : set.replicas) > 1 ? [] : ["there is more than one server"]),
  ];
  const affectsClients = conditions.length === 0;
  const fix = [
    ...change.fix,
    ...(affectsClients
      ? ["Then replace the pods in turn:", own("restart")]
      : ["The servers read the change at their next start, so you need not restart them for it."]),
    ...acceptStandbyReads(config),
  ];
  return {
    affectsClients,
    effect: affectsClients
      ? `Clients can get OLD DATA from a standby, because ${change.cause}. ${SYMPTOM}`
      : `Once ${conditions.join(" and ")}, clients can get old data from a standby, because ${change.cause}. ${SYMPTOM}`,
    fix: mayChange ? fix : AFTER_LAND,
  };
}

/**
 * Returns the warning for a restart after which the standbys would answer reads, or undefined if they would not.
 * @param image the image of the new pods
 */
export function staleReadsAfterRestart(
  facts: StatusFacts,
  config: MigrationConfig,
  image: string,
): Pick<StaleReads, "effect" | "fix"> | undefined {
  const hasStandbys = (valueOr(facts.statefulSet, undefined)?.replicas ?? 0) > 1;
  if (!hasStandbys || !hasStandbyReads(tagOf(image)) || !wantsCurrentReads(facts, config)) return undefined;
  const change = neededChange(facts, config, tagOf(image));
  if (change === undefined) return undefined;
  return {
    effect: `WARNING: with OpenBao 2.5 or newer, clients can get OLD DATA from the new pods, because ${change.cause}. ${SYMPTOM}`,
    fix: [
      "To prevent that, do not continue yet.",
      ...change.fix,
      "Then run this command again.",
      ...acceptStandbyReads(config),
    ],
  };
}

/** Returns false if the user has chosen standby reads, or if the server config is not known. */
function wantsCurrentReads({ nextPod }: StatusFacts, { standbyReads }: MigrationConfig): boolean {
  const setting = valueOr(nextPod, undefined)?.standbyReads;
  return !standbyReads && (setting === "disabled" || setting === "not-set");
}

/** Returns what has to change so that a new pod of this version answers no reads as a standby. */
function neededChange(
  { nextPod, servers }: StatusFacts,
  config: MigrationConfig,
  version: string | undefined,
): { readonly cause: string; readonly fix: readonly RemedyPart[] } | undefined {
  const { standbyReads, isJson = false, hasFurtherConfig = false } = valueOr(nextPod, undefined) ?? {};
  const isLost = hasFurtherConfig && losesSettingInMerge(version);
  // The other config files are not read, because they may be Secrets. The standbys show whether one has the setting.
  const standbys = Object.values(servers).flatMap((one) =>
    one.known && one.value.health === 429 && hasStandbyReads(one.value.seal.version) ? one.value : [],
  );
  const isInOtherFile =
    hasFurtherConfig && standbys.length > 0 && standbys.every(({ answersReads }) => !answersReads);
  if (!isLost && (standbyReads === "disabled" || isInOtherFile)) return undefined;
  return {
    cause: isLost ? LOST_IN_MERGE : `the server config lacks ${DISABLE_STANDBY_READS}`,
    fix: [
      ...(isLost ? useOneConfigFile() : []),
      ...(standbyReads === "disabled" ? [] : addSetting(config, isJson, describeValuesFile(config))),
      deliveryOf(config).applyValues,
    ],
  };
}

export const LOST_IN_MERGE = `OpenBao 2.5.0 to 2.6.2 ignore ${DISABLE_STANDBY_READS} if they are started with more than one config file`;

export function useOneConfigFile(): RemedyPart[] {
  return [
    `Move the settings of the other config files into the server config in your Helm values, and remove their -config arguments from ${VALUES.extraArgs}. Leave credentials in their Secret, and pass them as environment variables with ${VALUES.extraSecretEnvironmentVars}.`,
    keepRest(VALUES.extraArgs, VALUES.extraSecretEnvironmentVars),
  ];
}

/** @param where a clause that says where the user keeps the Helm values */
export function addSetting(config: MigrationConfig, isJson: boolean, where = ""): RemedyPart[] {
  const dependency = config.helmRelease?.dependency;
  const below = dependency === undefined ? "" : ` below ${dependency}`;
  return [
    `Add this line ${isJson ? "to the outermost object" : "at the end"} of the Helm value ${VALUES.raftConfig}${below}${where}:`,
    { snippet: [isJson ? `"${DISABLE_STANDBY_READS}": true` : DISABLE_STANDBY_READS_LINE] },
    keepRest(VALUES.raftConfig),
  ];
}

function describeValuesFile(config: MigrationConfig): string {
  const { git, valuesFile } = config;
  if (deliveryOf(config).userAppliesValues) return "";
  if (git !== undefined) return `, which is in ${valuesFileOf(git)} in Git`;
  return valuesFile === undefined ? "" : `, which stage land has written to ${valuesFile}`;
}

export function acceptStandbyReads({ release }: MigrationConfig): RemedyPart[] {
  return [
    `Or, if you want standby reads, send the clients that must read their own writes to Service ${activeService(release)}, and set:`,
    setConfig({ standbyReads: "true" }),
  ];
}
