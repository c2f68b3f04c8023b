import * as pulumi from "@pulumi/pulumi";
import { readConfig } from "./config";
import { reaches, type Stage } from "./components/config/configSchema";
import { lastDone, readJournal } from "./components/cluster/journal";
import { clusterProvider } from "./components/stages/resources/clusterProvider";
import { passGate } from "./components/gate/gate";
import { valueOr } from "./components/gate/read/observed";
import { planPartsOf } from "./components/gate/planParts";
import { isDataMigrated } from "./components/gate/progress";
import { plannedServiceValues } from "./components/gate/servicePlan";
import {
  dutiesOutput,
  exportAfter,
  exportEarly,
  outageWarning,
  readEvidence,
  targetOf,
} from "./components/stages/stackOutputs";
import { shareSettings } from "./components/stages/shareSettings";
import { readLiveConfig } from "./components/stages/liveConfig";
import {
  policiesDigest,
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
import { StagePassed } from "./components/stages/stagePassed";
import { VerifyStage } from "./components/stages/verifyStage";
import type { Evidence } from "./components/run/evidence/evidence";
import { lastMigrationStepTime, stageName } from "./components/run/rollbackState";
import { readableConfig } from "./components/config/readableConfig";
import { ignoreRecordedBackups, ignoreSensitiveFiles } from "./components/run/sensitiveFiles";
import { rehearsedStages } from "./components/gate/checks/backup/rehearsalChecks";

/**
 * The Pulumi program. It reads the config, runs the gate's checks, and then declares the stages up to the
 * config key `stage`. Each stage depends on the previous one.
 */
async function plan() {
  const configured = readConfig();
  for (const warning of ignoreSensitiveFiles([readableConfig(configured)])) await pulumi.log.warn(warning);
  // The gate only reads the cluster. It reports all findings at once, before the first resource is declared.
  const gate = await passGate(configured);
  const { config, snapshot: state, kube, journal } = gate;
  const target = targetOf(gate);
  exportEarly({ target });
  // `journal` contains the entries since the last rollback, and `history` all entries since the first run.
  const history = await readJournal(kube, config.namespace);
  for (const warning of ignoreRecordedBackups(history)) await pulumi.log.warn(warning);
  if (config.rollback) {
    exportEarly({ stage: "rollback", target, ...(config.rollback !== "one-node" && outageWarning(config)) });
    // A rollback replaces all stages. Pulumi removes their resources from its state, which deletes nothing in
    // the cluster.
    const rollback = new RollbackStage("rollback", { config, movedAt: lastMigrationStepTime(history) });
    return { stage: "rollback", target: exportAfter(rollback.finished, target) };
  }
  await shareSettings(gate);
  // The server config is only read from stage cutover on, because the check server-config lets the earlier
  // stages run with a config that cannot be converted to Raft.
  const live = reaches(config.stage, "cutover") ? await readLiveConfig(kube, config, journal) : undefined;

  const provider = clusterProvider(config);
  const parts = planPartsOf(state, config);
  let previous: StagePassed[] = [];
  // The evidence is read after each stage has passed. It becomes a stack output, which the gate of another
  // stack reads as proof of a rehearsal.
  let evidence = pulumi.output<Evidence | undefined>(undefined);
  const stage = (
    id: Stage,
    make: (name: string, opts: pulumi.ComponentResourceOptions) => pulumi.Resource,
  ): void => {
    if (!reaches(config.stage, id)) return;
    const name = stageName(id, history);
    const resource = make(name, { dependsOn: previous, providers: { kubernetes: provider } });
    const args = { stage: id, config, plan: parts, rehearsed: rehearsedStages(state, config) };
    const passed = new StagePassed(`${name}-passed`, args, { dependsOn: [resource] });
    previous = [passed];
    evidence = pulumi.all([passed.finished, evidence]).apply(async () => {
      const read = await readEvidence(gate, id);
      const stopsNext =
        id === "backup" && !state.path.keepsStore && lastDone(journal, "unseal-0") === undefined;
      if (id !== config.stage)
        exportEarly({ target, evidence: read, ...(stopsNext && outageWarning(config)) });
      return read;
    });
  };

  stage("network", (name, o) => {
    const args = { config, restricted: restrictedDirections(state), ...policiesDigest(state) };
    return new NetworkStage(name, { ...args, ...unusualLabels(state, config.release) }, o);
  });
  stage(
    "backup",
    (name, o) =>
      new BackupStage(name, { config, ...keySecretVersion(state), moved: isDataMigrated(state) }, o),
  );
  if (live !== undefined)
    stage(
      "cutover",
      (name, o) => new CutoverStage(name, { config, ...live, applied: isDataMigrated(state) }, o),
    );
  const serviceValues = plannedServiceValues(state, config);
  stage("replicas", (name, o) => new ReplicasStage(name, { config, serviceValues }, o));
  stage(
    "verify",
    (name, o) => new VerifyStage(name, { config, rulesServed: valueOr(state.prometheusRules, true) }, o),
  );
  const hasEnded = lastDone(journal, "ending") !== undefined;
  stage("land", (name, o) => new LandStage(name, { config, chart: parts.chart, hasEnded }, o));
  stage("harden", (name, o) => new HardenStage(name, { config }, o));

  if (config.cleanup !== undefined) new CleanupStage("cleanup", { config }, { dependsOn: previous });

  return { stage: config.stage, target, evidence, ...dutiesOutput(gate, evidence) };
}

/**
 * Runs the program, and logs an error instead of throwing it. With Pulumi SDK 3.259.0, an error thrown from
 * an async program makes the SDK wait forever for the stack's outputs. A logged error also fails the run, and
 * changes nothing.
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
