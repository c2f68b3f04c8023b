import * as pulumi from "@pulumi/pulumi";
import { readConfig } from "./config.ts";
import { reaches } from "./components/config/configSchema.ts";
import { passGate } from "./components/gate/gate.ts";
import { valueOr } from "./components/gate/read/observed.ts";
import { planPartsOf } from "./components/gate/derived/planParts.ts";
import { isDataMigrated, migrationIn } from "./components/gate/derived/progress.ts";
import { plannedServiceValues } from "./components/gate/derived/servicePlan.ts";
import {
  dutiesOutput,
  exportAfter,
  exportEarly,
  outageWarning,
  targetOf,
} from "./components/stages/stackOutputs.ts";
import { shareSettings } from "./components/stages/shareSettings.ts";
import { readLiveConfig } from "./components/stages/liveConfig.ts";
import {
  policiesDigest,
  policyForms,
  restrictedDirections,
  unusualLabels,
} from "./components/stages/restrictedDirections.ts";
import { BackupStage, keySecretVersion } from "./components/stages/backupStage.ts";
import { CleanupStage } from "./components/stages/cleanupStage.ts";
import { CutoverStage } from "./components/stages/cutoverStage.ts";
import { HardenStage } from "./components/stages/hardenStage.ts";
import { LandStage } from "./components/stages/landStage.ts";
import { NetworkStage } from "./components/stages/networkStage.ts";
import { ReplicasStage } from "./components/stages/replicasStage.ts";
import { RollbackStage } from "./components/stages/rollbackStage.ts";
import { VerifyStage } from "./components/stages/verifyStage.ts";
import { rollbackAttemptTime } from "./components/run/state/rollbackProgress.ts";
import { readableConfig } from "./components/config/readableConfig.ts";
import { readJournalOf } from "./components/run/state/releaseJournal.ts";
import { ignoreRecordedBackups, ignoreSensitiveFiles } from "./components/run/sensitiveFiles.ts";
import { storeFactsIn } from "./components/gate/approval/raftDifferences.ts";
import { StageChain } from "./components/stages/stageChain.ts";

/** The gate. A test gives it a cluster in memory. */
type CheckCluster = (config: ReturnType<typeof readConfig>) => ReturnType<typeof passGate>;

/**
 * The Pulumi program. It reads the config, runs the gate's checks, and then declares the stages up to the
 * config key `stage`. Each stage depends on the previous one.
 */
async function plan(checkCluster: CheckCluster) {
  const configured = readConfig();
  const gitWarnings = ignoreSensitiveFiles([readableConfig(configured)]);
  for (const warning of gitWarnings) await pulumi.log.warn(warning);
  // The gate only reads the cluster. It reports all findings at once, before the first resource is declared.
  const gate = await checkCluster(configured);
  const { config, state, kube } = gate;
  // The gate gives backup.file its default, which depends on the cluster.
  const isDefaultFile = config.backup?.file !== readableConfig(configured).backup?.file;
  for (const warning of isDefaultFile ? ignoreSensitiveFiles([config]) : [])
    if (!gitWarnings.includes(warning)) await pulumi.log.warn(warning);
  const target = targetOf(gate);
  exportEarly({ target });
  // The gate's state is that of the last attempt, while `history` has all entries since the first run.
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
    ? await readLiveConfig(kube, config, migrationIn(state), storeFactsIn(state))
    : undefined;

  const planParts = planPartsOf(state, config);
  const isDataOnRaft = isDataMigrated(state);
  const wasSummaryShown = migrationIn(state).step("ending").isDone;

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
export async function runProgram(checkCluster: CheckCluster) {
  try {
    return await plan(checkCluster);
  } catch (error) {
    await pulumi.log.error(error instanceof Error ? error.message : String(error));
    process.exitCode = 1;
    return {};
  }
}

export default () => runProgram(passGate);
