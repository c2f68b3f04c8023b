import type { StepRegistry } from "../cluster/stepFacts.ts";
import { STAGES, type MigrationConfig, type Stage } from "../config/configSchema.ts";
import { MIGRATION_METHODS, migrationMethod, type MigrationMethod } from "../config/migrationMethod.ts";
import { WRITE_KEEPING_MODES, TO_OLD_STORAGE, requestedRollbackMode } from "../config/rollbackMode.ts";
import type { StepRecord, PlanStage } from "./stepRecord.ts";
import { usesDelivery } from "../config/deliveryConfig.ts";
import { lineOf } from "../cluster/stepIds.ts";

/** One step in the table of all steps (the plan). The step runs after the step above it in its stage. */
type Line<Id = string, File = string> = readonly [
  /** An id that ends with `N` stands for one step per follower. */
  id: Id,
  /** The base name of the step's file below components/steps. */
  script: File,
  touches: "keys" | "",
  where: Where,
  hazards: string,
  options?: Options,
];

/** A line compiles only if a step's file has registered that id together with that file name. */
type RegisteredLine = { [Id in keyof StepRegistry]: Line<Id, StepRegistry[Id]["file"]> }[keyof StepRegistry];

export type LineId = RegisteredLine[0];

interface Options extends Pick<StepRecord, "rollbackModes"> {
  /** Makes the step optional. `label` names the condition in the manual. */
  readonly needs?: { readonly label: string; readonly isMet: (config: MigrationConfig) => boolean };
  readonly inStop?: InStop;
}

/**
 * Marks a step that also runs inside the process of the step that stops OpenBao in its stage (`stop` or `rollback-stop`).
 * A "repeated" step runs again before the stop if an earlier run did it. An "outage" step runs directly after the stop.
 */
type InStop = "repeated" | "outage";

export type StepName = Pick<StepRecord, "id" | "script">;

/** Decides whether a step is part of a migration method. */
type Where = (method: MigrationMethod) => boolean;

const EVERY: Where = () => true;
const FILES: Where = (method) => method.copiesEntries;
const RESEED: Where = (method) => method.makesNewKeys;
const SNAPSHOT: Where = (method) => method.usesSnapshot;
const FROM_FILE: Where = (method) => method.fromSnapshotFile;
const SOURCE: Where = (method) => !method.fromSnapshotFile;
const STOPPED: Where = (method) => !method.keepsStore;
const KEPT: Where = (method) => method.keepsStore;
const EMPTY: Where = (method) => method.startsEmpty;
const RESTORED: Where = (method) => method.startsEmpty && method.usesSnapshot;
const FINAL: Where = (method) => method.finalSnapshot;
/**
 * The migration methods on which the new store has exactly the content that the old server had when it was
 * stopped.
 */
const SAME: Where = (method) => method.copiesEntries || method.finalSnapshot;

const REPEATED = { inStop: "repeated" } as const;
const OUTAGE = { inStop: "outage" } as const;
const TO_SOURCE = { rollbackModes: TO_OLD_STORAGE };
const ONE_NODE = { rollbackModes: ["one-node"] } as const;

/** Returns the option for a step that runs only if the config meets a condition. */
function onlyIf(label: string, isMet: (config: MigrationConfig) => boolean): Options {
  return { needs: { label, isMet } };
}

// Conditions that several steps share.
const IF_EXTERNAL = onlyIf("delivery external", (config) => usesDelivery("external", config));
const IF_KEYS_IN_GIT = onlyIf("git.keySecret", ({ git }) => git?.keySecret !== undefined);
const IF_HARDEN = onlyIf("harden", ({ harden }) => harden !== undefined);
const IF_NEW_UNSEAL = onlyIf(
  "harden.seal or shares",
  ({ harden }) => (harden?.seal ?? harden?.shares) !== undefined,
);

/** All steps in their order. A new step needs a line here, a line in its stage, and a file below components/steps. */
// prettier-ignore
const PLAN: Readonly<Record<PlanStage, readonly RegisteredLine[]>> = {
  // step                  script               touches  paths     guards against
  network: [
    ["talos-firewall",       "talosFirewall",     "",     EVERY,    "H4 F44",
      onlyIf("talos.nodes", ({ talos }) => (talos?.nodes.length ?? 0) > 0)],
    ["network-probe",        "networkProbe",      "",     EVERY,    "H4 F44 F45 F46 F49 I31 I10 I42"],
  ],
  backup: [
    ["inventory-backup",     "backupInventory",   "keys", SOURCE,   "H2 I48"],
    ["file-copy",            "fileCopy",          "",     FILES,    "I17 I18 F17 F19 F20 F33"],
    ["key-proof",            "keyProof",          "keys", FILES,    "F24 F26 F33 I18"],
    ["trial",                "trial",             "keys", FILES,    "F23 F119 I11 I18"],
    ["backup-file",          "backupFile",        "",     FILES,    "F38 F65 I18",
      onlyIf("backup.file", ({ backup }) => backup?.file !== undefined)],
    ["snapshot",             "snapshot",          "keys", SNAPSHOT, "I23 I24 F28 F29 F30 F65"],
    ["reseed-check-backup",  "reseedCheck",       "",     RESEED,   "I48"],
  ],
  cutover: [
    ["pause",                "pause",             "",     EVERY,    "I1 I8 I38 F5 F53 F54"],
    ["prepare-node",         "prepareNode",       "keys", KEPT,     "I15 F105 F114"],
    ["raft-values",          "applyNodeValues",   "keys", KEPT,     "I29 I35 F54 F112"],
    ["inventory-cutover",    "cutoverInventory",  "keys", SOURCE,   "F23", REPEATED],
    // Repeated, because the store may have been rekeyed between the two stages.
    ["key-proof-cutover",    "keyProof",          "keys", FILES,    "F24 F26 F33", REPEATED],
    ["trial-cutover",        "trial",             "keys", FILES,    "F23 F119 I11 I18", REPEATED],
    ["reseed-check",         "reseedCheck",       "",     RESEED,   "I48", REPEATED],
    ["ask-raft-values",      "askRaftValues",     "",     FILES,    "F40 F53 F56 H5", IF_EXTERNAL],
    // Step stop has two lines, because only on the old storage does it check that the key was tested, and apply
    // the Helm values.
    ["stop",                 "stop",              "keys", FILES,    "F22 F23 F24 F40 F54 H5"],
    ["stop",                 "stop",              "keys", EMPTY,    "F22 F23"],
    ["carry",                "carry",             "keys", FILES,    "I14 I15 F16 F17 F18 F19 F20 F33", OUTAGE],
    ["final-snapshot",       "finalSnapshot",     "keys", FINAL,    "F17 F23 F28 F29 F65"],
    ["set-aside",            "setAside",          "keys", EMPTY,    "F19 F22 F26 F68"],
    ["flip",                 "flip",              "",     STOPPED,  "I4 I35 I40 F40", OUTAGE],
    ["roll",                 "roll",              "",     STOPPED,  "I2 I4 F56", OUTAGE],
    ["restore",              "restore",           "keys", RESTORED, "H1 H3 I19 I21 F15 F26 F28 F29 F57 F68"],
    ["init",                 "init",              "keys", RESEED,   "I2 I29 F11 F13 F15 F25 F26 F51 F57"],
    ["git-keys",             "gitKeys",           "keys", RESEED,   "H6 I49 F26 F69", IF_KEYS_IN_GIT],
    ["unseal-0",             "unseal",            "keys", STOPPED,  "I2 I3 I15 F24", OUTAGE],
    ["fence-file-storage",   "fenceFileStorage",  "",     STOPPED,  "I1 F68"],
    ["restore-issuer",       "restoreIssuer",     "keys", FILES,    "F120"],
    ["compare-cutover",      "compareCutover",    "keys", SAME,     "F23 F68 F71"],
    ["inventory-restored",   "restoredInventory", "keys", FROM_FILE,  "F23"],
    ["reseed-jobs",          "reseedJobs",        "",     RESEED,   "I48"],
    ["inventory-reseeded",   "reseededInventory", "keys", RESEED,   "F23"],
  ],
  replicas: [
    ["service-values",       "applyServiceValues", "",    EVERY,    "H2 F54"],
    ["ask-replicas",         "askReplicas",       "keys", EVERY,    "F26 F53 H5 I33 I35", IF_EXTERNAL],
    ["follower-N",           "follower",          "keys", EVERY,    "I5 I27 I28 I31 I33 F42 F51 F52"],
    ["apply-replicas",       "applyReplicas",     "keys", EVERY,    "I35 I36 I37"],
  ],
  verify: [
    ["compare-verify",       "compareVerify",     "keys", EVERY,    "F23"],
    ["failover-drill",       "failoverDrill",     "keys", EVERY,    "I28 F70 F71"],
    ["restart-nodes",        "restartNodes",      "keys", EVERY,    "F23 F70 I50"],
    ["compare-restarted",    "compareRestarted",  "keys", EVERY,    "F23 F71"],
    ["external-secrets",     "externalSecrets",   "",     EVERY,    "I7 I9",
      onlyIf("externalSecrets", ({ externalSecrets }) => externalSecrets.length > 0)],
    ["services",             "services",          "keys", EVERY,    "I9 I34 F34 F35 F36"],
    ["snapshot-drill",       "snapshotDrill",     "keys", EVERY,    "F28 F29 F65 I23",
      onlyIf("backup.snapshotFile", ({ backup }) => backup?.snapshotFile !== undefined)],
  ],
  land: [
    ["git-keys-land",        "gitKeys",           "keys", EVERY,    "H6 I49 F69", IF_KEYS_IN_GIT],
    ["land-git",             "landGit",           "",     EVERY,    "F69"],
    ["resume",               "resume",            "keys", EVERY,    "I39 F53 F69"],
    ["zero-drift",           "zeroDrift",         "",     EVERY,    "I39 I1 F53 F69"],
    ["hand-back",            "handBack",          "",     EVERY,    "I39"],
    ["ending",               "ending",            "keys", EVERY,    "F38 I12"],
  ],
  harden: [
    ["inventory-harden",     "hardenInventory",   "keys", EVERY,    "F23", IF_HARDEN],
    ["seal-values",          "sealValues",        "",     EVERY,    "I45 F53 F69", IF_NEW_UNSEAL],
    ["seal-migration",       "sealMigration",     "keys", EVERY,    "I45 F24 F70",
      onlyIf("harden.seal", ({ harden }) => harden?.seal !== undefined)],
    ["harden-shares",        "hardenShares",      "keys", EVERY,    "I43 I44 F24 F70",
      onlyIf("harden.shares", ({ harden }) => harden?.shares !== undefined)],
    ["restart-sealed",       "restartSealed",     "keys", EVERY,    "I45 F70", IF_NEW_UNSEAL],
    ["rotate-key",           "rotateKey",         "keys", EVERY,    "F24 F27", IF_NEW_UNSEAL],
    ["compare-hardened",     "compareHardened",   "keys", EVERY,    "F23", IF_HARDEN],
    ["remove-old-key",       "removeOldKey",      "keys", EVERY,    "F24 F26", IF_NEW_UNSEAL],
    ["revoke-root-token",    "revokeRootToken",   "keys", EVERY,    "I44",
      onlyIf("harden.rootToken", ({ harden }) => harden?.rootToken !== undefined)],
  ],
  cleanup: [
    ["cleanup-file-data",    "cleanupFileData",   "keys", EVERY,    "F38 F43"],
  ],
  rollback: [
    ["rollback-begin",       "rollbackBegin",     "",     EVERY,    "F67 I1 F53"],
    ["rollback-inventory",   "rollbackInventory", "keys", EVERY,    "F67", { rollbackModes: ["discard-writes"] }],
    ["rollback-trial",       "rollbackTrial",     "keys", FILES,    "F23 F33 F67", { rollbackModes: ["keep-writes"] }],
    ["rollback-one-voter",   "rollbackOneVoter",  "keys", EVERY,    "F27 F67 F70", { rollbackModes: WRITE_KEEPING_MODES }],
    // In rollback mode one-node, this step records the end of the rollback in the journal.
    ["rollback-one-node",    "rollbackOneNode",   "keys", STOPPED,  "I33 I35 F54", ONE_NODE],
    ["rollback-former-values", "rollbackFormerValues", "keys", KEPT, "I33 I35 F54", ONE_NODE],
    ["rollback-ask-values",  "rollbackAskValues", "",     FILES,    "F40 F53 F67", { ...TO_SOURCE, ...IF_EXTERNAL }],
    // Migration method migrate does not need this step, because step key-proof has already tested its key.
    ["rollback-key",         "rollbackKey",       "keys", EMPTY,    "F24 F26 I18", TO_SOURCE],
    ["rollback-stop",        "rollbackStop",      "keys", EVERY,    "I1 F22 F24", TO_SOURCE],
    ["rollback-swap",        "rollbackSwap",      "keys", EVERY,    "F17 F22 F33 F68 I18", { ...TO_SOURCE, ...OUTAGE }],
    // This step must run before the old server starts, because that server's postStart hook reads the key
    // Secret.
    ["rollback-init",        "rollbackInit",      "keys", EMPTY,    "F26 F67", TO_SOURCE],
    ["rollback-values",      "rollbackValues",    "",     EVERY,    "I1 I35 F40 F54", { ...TO_SOURCE, ...OUTAGE }],
    ["rollback-unseal",      "rollbackUnseal",    "keys", EVERY,    "I2 F24 I28", { ...TO_SOURCE, ...OUTAGE }],
    ["rollback-issuer",      "restoreIssuer",     "keys", FILES,    "F120", TO_SOURCE],
    ["rollback-compare",     "rollbackCompare",   "keys", EVERY,    "F23 F67", TO_SOURCE],
    // This step records the end of the rollback in the journal. The steps after it only prepare another
    // migration, or wait for Git.
    ["rollback-resume",      "rollbackResume",    "",     STOPPED,  "I1 F53 F69", TO_SOURCE],
    ["rollback-resume",      "rollbackResume",    "",     KEPT,     "I1 F53 F69", ONE_NODE],
    ["rollback-set-aside-N", "rollbackSetAside",  "",     EVERY,    "I32 I33 F68"],
    ["rollback-flux",        "rollbackFlux",      "",     STOPPED,  "I1 F53 F69", TO_SOURCE],
    ["rollback-flux",        "rollbackFlux",      "",     KEPT,     "I1 F53 F69", ONE_NODE],
  ],
};

/**
 * Returns all steps in their order for a cluster of `replicas` nodes, including the optional ones. The steps
 * of cleanup and rollback come last. `stepsForConfig` returns only the steps that a config needs.
 * @param method the migration method. The default is migrate.
 */
export function planSteps(replicas: number, method = MIGRATION_METHODS.migrate): StepRecord[] {
  return expandPlan(replicas, method).map(({ record }) => record);
}

function expandPlan(replicas: number, method: MigrationMethod): { record: StepRecord; options: Options }[] {
  const stages = Object.entries(PLAN) as [PlanStage, readonly Line[]][];
  return stages.flatMap(([stage, lines]) => {
    const stageLines = lines
      .filter(([, , , where]) => where(method))
      .flatMap((line) => forFollowers(line, replicas));
    return stageLines.map((line) => ({
      record: buildRecord(stage, line),
      options: line[5] ?? {},
    }));
  });
}

/** Repeats a line for each follower if its id ends with `N`. Returns any other line as it is. */
function forFollowers(line: Line, replicas: number): Line[] {
  const [id, ...rest] = line;
  if (!id.endsWith("N")) return [line];
  return Array.from({ length: replicas - 1 }, (_, at) => [id.replace(/N$/, String(at + 1)), ...rest]);
}

function buildRecord(stage: PlanStage, line: Line): StepRecord {
  const [id, script, touches, , hazards, { needs, rollbackModes } = {}] = line;
  return {
    id,
    stage,
    script,
    hazards: hazards.split(" "),
    touchesKey: touches === "keys",
    ...(needs !== undefined && { needs: needs.label }),
    ...(rollbackModes !== undefined && { rollbackModes }),
  };
}

/**
 * Returns the steps that this config needs: the plan without the optional steps whose condition is not met,
 * and without the steps of other rollback modes.
 */
export function stepsForConfig(config: MigrationConfig): StepRecord[] {
  const expanded = expandPlan(config.replicas, migrationMethod(config));
  const rollbackMode = requestedRollbackMode(config) ?? "discard-writes";
  const isOmitted = ({ needs, rollbackModes }: Options) =>
    needs?.isMet(config) === false || rollbackModes?.includes(rollbackMode) === false;
  return expanded.filter(({ options }) => !isOmitted(options)).map(({ record }) => record);
}

/** Returns the ids of a stage's lines in their order, for all configs and migration methods. */
export function linesOfStage(stage: PlanStage): LineId[] {
  return [...new Set(PLAN[stage].map(([id]) => id))];
}

/** Returns, in order, the steps that step stop repeats if an earlier run did them. */
export function preStopSteps(method: MigrationMethod): StepName[] {
  return stepsInStop("cutover", method, "repeated");
}

/** Returns, in order, the steps that the process of step stop continues with. Only a migration that copies the entries has any. */
export function outageSteps(method: MigrationMethod): StepName[] {
  return method.copiesEntries ? stepsInStop("cutover", method, "outage") : [];
}

/** Returns, in order, the steps that the process of step rollback-stop continues with, after a migration from the old storage. */
export function rollbackOutageSteps(method: MigrationMethod): StepName[] {
  return method.copiesEntries ? stepsInStop("rollback", method, "outage") : [];
}

/** Returns true if the step comes after the stop of the server, in the cutover or in a rollback. */
export function followsStop(step: string): boolean {
  return [PLAN.cutover, PLAN.rollback].some((lines) =>
    lines
      .slice(lines.findLastIndex(([id]) => id === "stop" || id === "rollback-stop") + 1)
      .some(([id]) => id === lineOf(step)),
  );
}

function stepsInStop(stage: PlanStage, method: MigrationMethod, when: InStop): StepName[] {
  const lines = PLAN[stage].filter(([, , , where, , options]) => where(method) && options?.inStop === when);
  return lines.map(([id, script]) => ({ id, script }));
}

export function isPassedStep(step: string): boolean {
  return STAGES.some((stage) => step === passedStep(stage).id);
}

/**
 * Returns the extra step that runs after the last step of a stage, and records in the journal that the stage
 * was passed. It is not listed in `PLAN`.
 */
export function passedStep(stage: Stage): StepRecord {
  const hazards = ["F64"];
  return {
    id: `passed-${stage}`,
    stage,
    script: "passed",
    hazards,
    touchesKey: false,
  };
}
