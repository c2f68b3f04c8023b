import * as pulumi from "@pulumi/pulumi";
import { readConfig } from "./config";
import { reaches } from "./components/config/configSchema";
import { lastDone } from "./components/cluster/journal";
import { passGate } from "./components/gate/gate";
import { valueOr } from "./components/gate/read/observed";
import { planPartsOf } from "./components/gate/derived/planParts";
import { isDataMigrated } from "./components/gate/derived/progress";
import { plannedServiceValues } from "./components/gate/derived/servicePlan";
import {
  dutiesOutput,
  exportAfter,
  exportEarly,
  outageWarning,
  targetOf,
} from "./components/stages/stackOutputs";
import { shareSettings } from "./components/stages/shareSettings";
import { readLiveConfig } from "./components/stages/liveConfig";
import {
  policiesDigest,
  policyForms,
  restrictedDirections,
  unusualLabels,
} from "./components/stages/restrictedDirections";
import { BackupStage, keySecretVersion } from "./components/stages/backupStage";
import { CleanupStage } from "./components/stages/cleanupStage";
import { CutoverStage } from "./components/stages/cutoverStage";
import { HardenStage } from "./components/stages/hardenStage";
import { LandStage } from "./components/stages/landStage";
import { NetworkStage } from "./components/stages/networkStage";
import { ReplicasStage } from "./components/stages/replicasStage";
import { RollbackStage } from "./components/stages/rollbackStage";
import { VerifyStage } from "./components/stages/verifyStage";
import { rollbackAttemptTime } from "./components/run/rollbackState";
import { readableConfig } from "./components/config/readableConfig";
import { readJournalOf } from "./components/run/releaseJournal";
import { ignoreRecordedBackups, ignoreSensitiveFiles } from "./components/run/sensitiveFiles";
import { storeFactsIn } from "./components/gate/approval/raftDifferences";
import { StageChain } from "./components/stages/stageChain";

/**
 * The Pulumi program. It reads the config, runs the gate's checks, and then declares the stages up to the
 * config key `stage`. Each stage depends on the previous one.
 */
async function plan() {
  const configured = readConfig();
  const gitWarnings = ignoreSensitiveFiles([readableConfig(configured)]);
  for (const warning of gitWarnings) await pulumi.log.warn(warning);
  // The gate only reads the cluster. It reports all findings at once, before the first resource is declared.
  const gate = await passGate(configured);
  const { config, state, kube, journal } = gate;
  // The gate gives backup.file its default, which depends on the cluster.
  const isDefaultFile = config.backup?.file !== readableConfig(configured).backup?.file;
  for (const warning of isDefaultFile ? ignoreSensitiveFiles([config]) : [])
    if (!gitWarnings.includes(warning)) await pulumi.log.warn(warning);
  const target = targetOf(gate);
  exportEarly({ target });
  // `journal` contains the entries since the last rollback, and `history` all entries since the first run.
  const history = await readJournalOf(kube, config);
  for (const warning of ignoreRecordedBackups(history)) await pulumi.log.warn(warning);
  if (config.rollback) {
    exportEarly({ stage: "rollback", target, ...(config.rollback !== "one-node" && outageWarning(config)) });
    // A rollback replaces all stages. Pulumi removes their resources from its state, which deletes nothing in
    // the cluster.
    const rollback = new RollbackStage("rollback", { config, attemptTime: rollbackAttemptTime(history) });
    return { stage: "rollback", target: exportAfter(rollback.finished, target) };
  }
  await shareSettings(gate);
  // The server config is only read from stage cutover on, because the check server-config lets the earlier
  // stages run with a config that cannot be converted to Raft.
  const liveConfig = reaches(config.stage, "cutover")
    ? await readLiveConfig(kube, config, journal, storeFactsIn(state))
    : undefined;

  const planParts = planPartsOf(state, config);
  const isDataOnRaft = isDataMigrated(state);
  const wasSummaryShown = lastDone(journal, "ending") !== undefined;

  const stages = new StageChain(gate, history, planParts);
  stages.add("network", NetworkStage, {
    config,
    restrictedDirections: restrictedDirections(state),
    policyForms: policyForms(state),
    policiesDigest: policiesDigest(state),
    podLabels: unusualLabels(state, config.release),
  });
  stages.add("backup", BackupStage, { config, keySecretVersion: keySecretVersion(state), isDataOnRaft });
  if (liveConfig !== undefined) stages.add("cutover", CutoverStage, { config, ...liveConfig, isDataOnRaft });
  stages.add("replicas", ReplicasStage, { config, serviceValues: plannedServiceValues(state, config) });
  const canCreateAlerts = valueOr(state.prometheusRules, true) && !valueOr(state.isAlertNameTaken, false);
  stages.add("verify", VerifyStage, { config, canCreateAlerts });
  stages.add("land", LandStage, { config, chart: planParts.chart, wasSummaryShown });
  stages.add("harden", HardenStage, { config });
  const cleanup = config.cleanup && new CleanupStage("cleanup", { config }, { dependsOn: stages.end });

  const duties = dutiesOutput(gate, pulumi.all([stages.evidence, cleanup?.finished]));
  return { stage: config.stage, target, evidence: stages.evidence, ...duties };
}

/**
 * Runs the program, and logs an error instead of throwing it. Pulumi would present a thrown error as an unhandled
 * exception, with a stack trace. A logged error also fails the run, and changes nothing.
 */
async function main() {
  try {
    return await plan();
  } catch (error) {
    await pulumi.log.error(error instanceof Error ? error.message : String(error));
    process.exitCode = 1;
    return {};
  }
}

export = main;
