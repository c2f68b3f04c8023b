// Builds the summary that the `stage` command shows before it asks for confirmation: what the
// run will do, the expected outage, and whether a rollback is possible.
import { clean } from "../../text/text.ts";
import { docsPath } from "../../config/commands.ts";
import { reaches, type MigrationConfig, type Stage } from "../../config/configSchema.ts";
import { deliveryInfo } from "../../release/deliveryInfo.ts";
import type { ClusterState } from "../read/clusterState.ts";
import { recordedNodeCount, repeatsForMoreNodes } from "../../run/state/growth.ts";
import { otherFileLines } from "../../run/otherFiles.ts";
import { hasLanded, hasStopped, migrationIn } from "../derived/progress.ts";
import { awaitedMerge } from "../status/advice.ts";
import { nodesToRestart } from "../derived/seal.ts";
import { prose } from "../../text/prose.ts";
import { describeUnproven } from "../checks/server/successorChecks.ts";
import { differenceLines, differencesAhead } from "./raftDifferences.ts";
import { otherFilesAhead } from "./otherFilesAhead.ts";
import { describeUnprovenNeeds } from "./unprovenNeeds.ts";
import { briefingRow, type Briefing } from "./briefingRow.ts";
import { dueStages, stopsServer } from "./dueStages.ts";
import { rollbackBriefing } from "./rollbackBriefing.ts";
import { rollbackValuesRow, valuesRows } from "./deliveryRows.ts";
import {
  describeConnection,
  describeFailover,
  describeOutage,
  describeUnsealRounds,
  uncountedDelays,
  whyMachineIsNeeded,
} from "./outageTexts.ts";

const OUTAGE_START = "not at your yes, but after preparations that can take minutes";

/**
 * Describes what the run will do, and words the confirmation question. Has no side effects.
 * @param goal the last stage of the multi-stage run. The stages up to it are described, too.
 */
export function briefingOf(state: ClusterState, ofRun: MigrationConfig, goal = ofRun.stage): Briefing {
  const config = { ...ofRun, stage: goal };
  const unproven = briefingRow("Not proven", describeUnproven(state, config));
  if (config.rollback) {
    const { lines, question } = rollbackBriefing(state, config);
    return { lines: [...lines, ...unproven, ...rollbackValuesRow(state, config)], question };
  }
  const due = dueStages(state, config);
  const migration = migrationIn(state);
  const stops = stopsServer(state, ofRun);
  const asksAgain = !stops && stopsServer(state, config);
  const cleans = config.cleanup !== undefined && !migration.step("cleanup-file-data").isDone;
  const sentences = [
    ...due.map((stage) =>
      stage === "cutover" && hasStopped(state)
        ? "Stage cutover continues where the last run ended."
        : `Stage ${stage} ${describeAction(stage, state, config)}.`,
    ),
    ...(cleans
      ? [
          `The old store and its copies are DELETED from claim data-${config.release}-0, because the config key cleanup is set. The Raft data on that claim is kept.`,
        ]
      : []),
  ];
  if (sentences.length === 0) {
    const lines = prose(`Stage ${config.stage} has already passed. This run repeats no step that is done.`);
    return { lines, question: `Run stage ${config.stage} again on` };
  }
  const outage = [
    ...briefingRow("Outage", describeOutage(due, state, config)),
    ...briefingRow("Not counted", stops ? uncountedDelays(state) : undefined),
    ...briefingRow("Begins", stops ? OUTAGE_START : undefined),
    ...briefingRow(
      "Connection",
      stops || (asksAgain && whyMachineIsNeeded(state) !== undefined)
        ? describeConnection(state, config)
        : undefined,
    ),
    ...(reaches(ofRun.stage, "cutover") ? unproven : []),
    ...briefingRow("Not proven", stops ? describeUnprovenNeeds(state) : undefined),
    ...briefingRow("Failover", describeFailover(due, state, config)),
    ...briefingRow("Key shares", describeUnsealRounds(due, state, config)),
    ...briefingRow("Rollback", describeRollback(state, config)),
  ];
  const differences = stops
    ? [...differenceLines(differencesAhead(state, config)), ...otherFileLines(otherFilesAhead(state, config))]
    : [];
  if (differences.length > 0) differences.push("");
  const lines = [
    ...differences,
    ...sentences.flatMap((sentence) => prose(sentence)),
    ...valuesRows(due, state, config),
    ...outage,
    ...briefingRow(
      "Your turn",
      asksAgain ? "you are asked once more, before stage cutover stops the server" : undefined,
    ),
  ];
  if (cleans && due.length === 0) return { lines, question: "Delete the old store of" };
  const stages = goal === ofRun.stage ? `stage ${goal}` : `stages ${ofRun.stage} to ${goal}`;
  return {
    lines,
    outage: [...differences, ...outage],
    question: stops ? "Stop the server of" : `Run ${stages} on`,
  };
}

function describeAction(stage: Stage, state: ClusterState, config: MigrationConfig): string {
  const { release, replicas, git, backup } = config;
  const { copiesEntries, keepsStore, makesNewKeys, fromSnapshotFile } = state.method;
  const data = copiesEntries
    ? "copies all its data to Raft"
    : makesNewKeys
      ? "starts an EMPTY store with new keys"
      : `restores ${fromSnapshotFile ? "the snapshot file" : "its last snapshot"} into a new store`;
  const migration = migrationIn(state);
  const restarted = nodesToRestart(state, config);
  const restarts =
    restarted === undefined ? "compares the content on the new leader" : `restarts ${restarted} once`;
  if (stage === "verify" && repeatsForMoreNodes(stage, migration, replicas))
    return `tests a failover, and ${restarts}`;
  const added = replicas - (recordedNodeCount(migration) ?? 1);
  const keeps = deliveryInfo(config).userAppliesValues
    ? "verifies the objects that your tool has applied"
    : git === undefined
      ? "gives you the Helm values to keep"
      : "commits the Helm values to a branch";
  const deeds: Readonly<Record<Stage, string>> = {
    network: "tests Raft's ports, and opens them if a policy blocks them",
    backup: keepsStore
      ? `saves a Raft snapshot as ${clean(config.snapshot?.file ?? "")}, and verifies it`
      : copiesEntries
        ? `copies the old store on its volume${backup?.file === undefined ? "" : ` and to ${clean(backup.file)}`}, and runs a trial migration on that copy`
        : "saves and checks what the cutover needs",
    cutover: keepsStore
      ? `applies the Helm values for a cluster, and ${release}-0 keeps its id and its data`
      : `stops ${release}-0, and ${data}`,
    replicas: added < 1 ? "adds no node" : `adds ${added} nodes, one at a time`,
    verify: `compares the content, ${replicas === 1 ? "" : "tests a failover, "}and ${restarts}${backup?.snapshotFile === undefined ? "" : `. Then it saves a snapshot as ${clean(backup.snapshotFile)}, and verifies that snapshot`}`,
    land: awaitedMerge(migration)
      ? "resumes what is paused, if it finds the new Helm values in Git"
      : `${keeps}, and resumes what is paused`,
    harden: "changes the seal or the root token, as set in the config key harden",
  };
  return deeds[stage];
}

function describeRollback(state: ClusterState, config: MigrationConfig): string {
  const [{ method }, { stage }] = [state, config];
  const { userAppliesValues, upgradedRelease } = deliveryInfo(config);
  const readsGit = !userAppliesValues && (upgradedRelease === undefined || config.git !== undefined);
  if (reaches(stage, "land"))
    return readsGit && !hasLanded(state)
      ? "NOT POSSIBLE after stage land, unless it waits for your merge"
      : "NOT POSSIBLE from stage land on: new writes exist only on Raft";
  if (!reaches(stage, "cutover")) return "not needed: the server keeps running unchanged";
  return !method.startsEmpty
    ? "possible until stage land, and keeps every write"
    : `see "Rolling back" in ${docsPath("data-paths.md")}`;
}
