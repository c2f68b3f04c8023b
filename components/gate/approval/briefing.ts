// Builds the summary that the `stage` command shows before it asks for confirmation: the changes, what the
// run will do, the expected outage, and whether a rollback is possible.
import { structuredPatch } from "diff";
import { lastDone } from "../../cluster/journal";
import { at } from "../../cluster/fields";
import type { KubeReader } from "../../cluster/kubeClient";
import { amount, clean } from "../../text/text";
import { docsPath } from "../../config/commands";
import { reaches, type MigrationConfig, type Stage } from "../../config/configSchema";
import { cacheSetting } from "../../openbao/config/cacheSetting";
import type { ServerConfig } from "../../openbao/config/configBlocks";
import { standbyReadsSetting } from "../../openbao/config/standbyReads";
import { containsCredential } from "../../openbao/config/targetValues";
import { effectiveValues, wantsRaft } from "../../release/release";
import { deliveryInfo } from "../../release/deliveryInfo";
import { readRelease } from "../../release/releaseReader";
import { raftLayer } from "../../release/values/raftLayer";
import { raftTarget, sourceConfig } from "../../release/values/raftTarget";
import {
  describeExpectedOutage,
  distanceSeconds,
  expectedRollbackSeconds,
  measuredStore,
} from "../../run/expectedOutage";
import { formatAge, rollbackState } from "../../run/rollbackState";
import type { ClusterState } from "../read/clusterState";
import type { ArgoView } from "../deliveries/argocd/readArgo";
import { valueOr } from "../read/observed";
import { recordedNodeCount, repeatsForMoreNodes } from "../../run/growth";
import { hasLeftOldStore, isDataMigrated, server0, hasStopped } from "../derived/progress";
import { nodesToRestart, sealOf, unsealMethodIn, unsealRounds } from "../derived/seal";
import { stagesOf } from "../status/status";
import { prose } from "../../text/prose";
import { addedServiceValues } from "../../release/values/serviceValues";
import { plannedServiceValues } from "../derived/servicePlan";
import { activePod } from "../read/server/readServers";
import { describeUnproven } from "../checks/server/successorChecks";
import { differenceLines, differencesAhead, storeFactsIn } from "./raftDifferences";
import { startDelays } from "../derived/startDelays";
import { OWNED_VALUES } from "../../chart/modes";
import { activeService } from "../../chart/objects";
import { VALUES } from "../../chart/values";

const OUTAGE_START = "not at your yes, but after preparations that can take minutes";

const STANDBY_READS_REASON = "    Without disable_standby_reads, clients of a standby can get old data.";
const CACHE_REASON = "    disable_cache keeps transit from losing keys, at several times the CPU.";

export interface Briefing {
  readonly lines: readonly string[];
  /** Those of the lines that are about the mounts, the outage and the rollback. */
  readonly outage?: readonly string[];
  /**
   * The start of the confirmation question, such as "Stop the server of". The caller appends the context,
   * namespace and release.
   */
  readonly question: string;
}

/** Returns the stages, up to the configured stage, that have not passed yet according to the journal. */
function dueStages(state: ClusterState, config: MigrationConfig): Stage[] {
  return stagesOf(state, config)
    .filter((status) => status.state !== "passed" && reaches(config.stage, status.stage))
    .map(({ stage }) => stage);
}

/** Returns true if the run begins the outage of the cutover. */
export function stopsServer(state: ClusterState, config: MigrationConfig): boolean {
  return dueStages(state, config).includes("cutover") && !state.method.keepsStore && !hasStopped(state);
}

/** Returns true if the run begins the outage of a rollback to file storage. */
export function stopsServersForRollback(state: ClusterState, { rollback }: MigrationConfig): boolean {
  return (
    rollback !== false &&
    rollback !== "one-node" &&
    isDataMigrated(state) &&
    activePod(state.servers) !== undefined
  );
}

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
  const journal = valueOr(state.journal, []);
  const stops = stopsServer(state, ofRun);
  const asksAgain = !stops && stopsServer(state, config);
  const cleans = config.cleanup !== undefined && lastDone(journal, "cleanup-file-data") === undefined;
  const sentences = [
    ...due.map((stage) =>
      stage === "cutover" && hasStopped(state)
        ? "Stage cutover continues where the last run ended."
        : `Stage ${stage} ${describeAction(stage, state, config)}.`,
    ),
    ...(cleans
      ? [
          `The old file storage and its copy are DELETED from claim data-${config.release}-0, because the config key cleanup is set. The Raft data on that claim is kept.`,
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
    ...briefingRow("Failover", describeFailover(due, state, config)),
    ...briefingRow("Key shares", describeUnsealRounds(due, state, config)),
    ...briefingRow("Rollback", describeRollback(state, config)),
  ];
  const differences = stops ? differenceLines(differencesAhead(state, config)) : [];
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
  if (cleans && due.length === 0) return { lines, question: "Delete the old file storage of" };
  const stages = goal === ofRun.stage ? `stage ${goal}` : `stages ${ofRun.stage} to ${goal}`;
  return {
    lines,
    outage: [...differences, ...outage],
    question: stops ? "Stop the server of" : `Run ${stages} on`,
  };
}

function rollbackBriefing(state: ClusterState, config: MigrationConfig): Briefing {
  const { fileDataAsOf } = rollbackState(valueOr(state.journal, []));
  const first = `${config.release}-0`;
  const unsealed = `until that server is unsealed${describeKeyHolderNeed(state, config, " by ")}`;
  if (config.rollback === "one-node") {
    const lines = [
      ...prose(
        `The rollback makes ${first} the leader, and then removes the other nodes from the cluster. OpenBao stays on Raft.`,
      ),
      ...briefingRow("Outage", "a moment, if the leader changes"),
      ...briefingRow("Lost", "nothing"),
    ];
    return { lines, question: "Roll back to one node on" };
  }
  if (fileDataAsOf === undefined || server0(state)?.seal.storageType === "file") {
    const lines = prose(
      "The rollback undoes what the migration has changed so far. The server runs on file storage, and is not stopped.",
    );
    return { lines, question: "Roll back the migration of" };
  }
  if (config.rollback === true) {
    const lines = [
      ...prose(`The rollback stops all servers, and starts ${first} on the old file storage.`),
      ...briefingRow("Outage", [unsealed, describeVolumeMove(state)].filter(Boolean).join("; ")),
      ...briefingRow("LOST", `every write since ${formatAge(fileDataAsOf, new Date(state.takenAt))}`),
      ...briefingRow(
        "Not counted",
        "changes that the API does not show are lost, too: rotated and changed passwords, leases, tokens, AppRole secret ids and issued certificates. What was revoked on Raft becomes valid again, and a database whose password was rotated on Raft will reject the old one",
      ),
    ];
    return { lines, question: "DISCARD the writes on Raft of" };
  }
  const isServed = activePod(state.servers) !== undefined;
  const tries = isServed && isDataMigrated(state);
  const lines = [
    ...prose(
      `The rollback ${tries ? "is first tried on a copy, while OpenBao is still available. Then it stops all servers, copies" : "copies"} the data from Raft back to file storage, starts ${first} on that storage, and compares the content.`,
    ),
    ...briefingRow(
      "Outage",
      `${tries ? `${estimatedRollback(state)}from when the servers stop ` : ""}${unsealed}`,
    ),
    ...briefingRow("Not counted", describeVolumeMove(state)),
    ...briefingRow(
      "Key shares",
      tries && unsealMethodIn(state, config) === "people"
        ? "3 unseal rounds for the trial copy, 1 for the server"
        : undefined,
    ),
    ...briefingRow("Issuer", describeIssuer(state)),
    ...briefingRow("Lost", "nothing. Raft's files and the old file storage stay on the volume"),
  ];
  return { lines, question: "Roll back to file storage on" };
}

/** Returns the beginning of the sentence about the outage, or "" if nothing has been measured. */
function estimatedRollback(state: ClusterState): string {
  const journal = valueOr(state.journal, []);
  const distance = distanceSeconds(state.roundTripMs, "run-job");
  const seconds = expectedRollbackSeconds(journal, { ...startDelays(state), distance });
  const isOwn = lastDone(journal, "rollback-trial")?.observed.extractMs !== undefined;
  const basis = isOwn ? "by the rollback's last trial" : "if the store has not grown since the cutover";
  return seconds === undefined ? "" : `about ${seconds} s ${basis}: `;
}

function describeVolumeMove({ volumes }: ClusterState): string | undefined {
  return valueOr(volumes, []).some(({ isCsi }) => isCsi)
    ? "if the pod gets another node, detaching and attaching its CSI volumes adds to the outage"
    : undefined;
}

/** Says who writes the issuer of identity tokens after a rollback that keeps every write. */
function describeIssuer({ affectedMounts }: ClusterState): string | undefined {
  const affected = valueOr(affectedMounts, undefined);
  if (affected?.["stored-issuer"] === undefined) return undefined;
  return affected["forbidden-issuer"] === undefined
    ? "the rollback writes the issuer of identity tokens again, directly after the unseal"
    : "the program's token may not write the issuer of identity tokens. If it was changed on Raft, the run asks you to write it after the outage";
}

/** Says what the user has to do during the run if their own tool applies the chart, and what happens to Argo CD. */
function valuesRows(due: readonly Stage[], state: ClusterState, config: MigrationConfig): string[] {
  if (!deliveryInfo(config).userAppliesValues) return applicationRow(due, state);
  const switchesToRaft = due.includes("cutover") && state.method.fromFileStorage;
  const lacksRaft = switchesToRaft && valueOr(state.release, undefined)?.mode !== "raft";
  const lacksNodes =
    due.includes("replicas") && valueOr(state.statefulSet, undefined)?.replicas !== config.replicas;
  const stages = [...(lacksRaft ? ["in stage cutover"] : []), ...(lacksNodes ? ["in stage replicas"] : [])];
  const syncing = serverApplications(state).flatMap(({ name, automated }) => (automated ? name : []));
  return [
    ...briefingRow(
      "Your part",
      stages.length === 0
        ? undefined
        : `${applyVerb(state)} Helm values ${stages.join(" and ")}, but only when the run asks for them`,
    ),
    ...briefingRow(
      "Argo CD",
      switchesToRaft && syncing.length > 0
        ? `the automatic sync of ${syncing.join(", ")} is switched off before the stop, and on again in stage replicas`
        : undefined,
    ),
  ];
}

function applicationRow(due: readonly Stage[], { application }: ClusterState): string[] {
  if (!due.includes("cutover") || valueOr(application, undefined) === undefined) return [];
  return briefingRow(
    "Argo CD",
    "syncs are blocked until stage land. The Application shows OutOfSync and Syncing, and nobody may terminate that operation",
  );
}

function rollbackValuesRow(state: ClusterState, config: MigrationConfig): string[] {
  const isOnRaft = valueOr(state.release, undefined)?.mode === "raft";
  if (!deliveryInfo(config).userAppliesValues || !isOnRaft) return [];
  const values = config.rollback === "one-node" ? `${VALUES.replicas}: 1` : "your old Helm values";
  return briefingRow("Your part", `${applyVerb(state)} ${values}, but only when the run asks for it`);
}

function serverApplications({ argo }: ClusterState): readonly ArgoView[] {
  return (valueOr(argo, undefined) ?? []).filter(({ appliesServer }) => appliesServer);
}

function applyVerb(state: ClusterState): string {
  return serverApplications(state).length > 0 ? "commit and merge" : "apply";
}

/** Formats one row of the briefing's table, such as "Outage". Returns no lines if `text` is undefined. */
export function briefingRow(name: string, text: string | undefined): string[] {
  if (text === undefined) return [];
  const indent = " ".repeat(14);
  const [first = "", ...more] = prose(text, indent);
  return [`  ${name.padEnd(12)}${first.trimStart()}`, ...more];
}

/**
 * Describes the expected length of the outage. The estimate uses what stage backup has measured, which may be
 * days old.
 */
function estimatedOutage(state: ClusterState, config: MigrationConfig): string {
  const { journal, method, roundTripMs } = state;
  const store = method.fromFileStorage ? measuredStore(valueOr(journal, [])) : undefined;
  if (store === undefined) return "from when the server stops until the data is on Raft";
  const task = unsealMethodIn(state, config) === "secret" ? "unseal" : "watch";
  const distance = distanceSeconds(roundTripMs, whyMachineIsNeeded(state) === undefined ? task : "run-job");
  return `${describeExpectedOutage(store, { ...startDelays(state), distance })} if the store has not grown since stage backup ${store.times ? "timed" : "counted"} ${store.entries.toLocaleString("en")} storage entries`;
}

/** Names what can add to the outage, and is not part of the estimate. */
function uncountedDelays(state: ClusterState): string | undefined {
  const runsJob = state.method.fromFileStorage && whyMachineIsNeeded(state) !== undefined;
  const delays = [
    ...[describeVolumeMove(state) ?? []].flat(),
    ...(runsJob ? ["a Job has to start, and the kubelet may change the owner of every file"] : []),
  ];
  return delays.length === 0 ? undefined : delays.join("; ");
}

/** Returns why this machine has to drive the steps of the outage, or undefined if the server's pod copies the data. */
function whyMachineIsNeeded(state: ClusterState): string | undefined {
  return !state.method.fromFileStorage
    ? "it runs each step of this migration method"
    : state.admission.known
      ? state.admission.value.find(({ use }) => use === "copy")?.words
      : "the preview could not test whether the server's pod can copy the data";
}

/** Says whether the outage ends without the machine that runs the cutover. */
function describeConnection(state: ClusterState, config: MigrationConfig): string {
  const obstacle = whyMachineIsNeeded(state);
  if (obstacle !== undefined)
    return `THIS MACHINE MUST STAY CONNECTED until the outage ends, because ${obstacle}`;
  const unseal =
    unsealMethodIn(state, config) === "itself"
      ? ""
      : ". The server must then be unsealed as after any restart";
  return `if this machine fails in the outage, the cluster copies the data and starts OpenBao by itself${unseal}`;
}

function describeAction(stage: Stage, state: ClusterState, config: MigrationConfig): string {
  const { release, replicas, git, backup } = config;
  const { fromFileStorage, keepsStore, makesNewKeys, fromSnapshotFile } = state.method;
  const data = fromFileStorage
    ? "copies all its data to Raft"
    : makesNewKeys
      ? "starts an EMPTY store with new keys"
      : `restores ${fromSnapshotFile ? "the snapshot file" : "its last snapshot"} into a new store`;
  const journal = valueOr(state.journal, []);
  const restarted = nodesToRestart(state, config);
  const restarts =
    restarted === undefined ? "compares the content on the new leader" : `restarts ${restarted} once`;
  if (stage === "verify" && repeatsForMoreNodes(stage, journal, replicas))
    return `tests a failover, and ${restarts}`;
  const added = replicas - (recordedNodeCount(journal) ?? 1);
  const keeps = deliveryInfo(config).userAppliesValues
    ? "verifies the objects that your tool has applied"
    : git === undefined
      ? "gives you the Helm values to keep"
      : "commits the Helm values to a branch";
  const deeds: Readonly<Record<Stage, string>> = {
    network: "tests Raft's ports, and opens them if a policy blocks them",
    backup: fromFileStorage
      ? `copies the file storage on its volume${backup?.file === undefined ? "" : ` and to ${clean(backup.file)}`}, and runs a trial migration on that copy`
      : "saves and checks what the cutover needs",
    cutover: keepsStore ? "pauses the tool that applies the Helm chart" : `stops ${release}-0, and ${data}`,
    replicas: added < 1 ? "adds no node" : `adds ${added} nodes, one at a time`,
    verify: `compares the content, ${replicas === 1 ? "" : "tests a failover, "}and ${restarts}${backup?.snapshotFile === undefined ? "" : `. Then it saves a snapshot as ${clean(backup.snapshotFile)}, and verifies that snapshot`}`,
    land: `${keeps}, and resumes what is paused`,
    harden: "changes the seal or the root token, as set in the config key harden",
  };
  return deeds[stage];
}

function describeOutage(due: readonly Stage[], state: ClusterState, config: MigrationConfig): string {
  const people = describeKeyHolderNeed(state, config, ", then until it is unsealed by ");
  if (due.includes("cutover") && !state.method.keepsStore && !servesOnRaft(state)) {
    if (hasStopped(state)) return "the outage has already begun, and this run ends it";
    const restart = due.includes("verify") && config.replicas === 1;
    return `${estimatedOutage(state, config)}${people}${restart ? "; and again while stage verify restarts the only node" : ""}`;
  }
  if (!due.includes("verify") && !due.includes("harden")) return "none";
  return config.replicas === 1
    ? `while the only node restarts${people}`
    : "a moment, each time the leader changes";
}

/** Warns if the failover test does not restart the standbys first (see steps/verify/moveClientsToLeader.ts). */
function describeFailover(
  due: readonly Stage[],
  state: ClusterState,
  config: MigrationConfig,
): string | undefined {
  const lacksSetting = valueOr(state.serverConfig, undefined)?.standbyReads === "not-set";
  const isOfEarlierRelease = hasLeftOldStore(state) && lacksSetting && !config.standbyReads;
  const restartsStandbys = unsealMethodIn(state, config) !== "people" && !isOfEarlierRelease;
  if (!due.includes("verify") || config.replicas === 1 || restartsStandbys) return undefined;
  return `in the test of stage verify, a client that has connected to one of the new nodes can lose requests for one or two seconds. Clients of Service ${activeService(config.release)} do not`;
}

/**
 * Returns true if the first server is unsealed on Raft, which means that the outage of the cutover is over.
 * It does not matter who unsealed it.
 */
function servesOnRaft(state: ClusterState): boolean {
  return isDataMigrated(state) && server0(state)?.seal.sealed === false;
}

function describeKeyHolderNeed(state: ClusterState, config: MigrationConfig, before: string): string {
  if (unsealMethodIn(state, config) !== "people") return "";
  return `${before}${sealOf(state)?.threshold || "the"} key holders`;
}

function describeUnsealRounds(
  due: readonly Stage[],
  state: ClusterState,
  config: MigrationConfig,
): string | undefined {
  if (unsealMethodIn(state, config) !== "people") return undefined;
  const left = dueStages(state, { ...config, stage: "land" });
  const rounds = unsealRounds(state, config).filter(
    ({ stage }) => stage !== "cutover" || !servesOnRaft(state),
  );
  const count = (stages: readonly Stage[]) => rounds.filter(({ stage }) => stages.includes(stage)).length;
  if (count(left) === 0) return undefined;
  const seal = sealOf(state);
  const each = seal?.threshold ? `, each with ${seal.threshold} of ${seal.shares} shares` : "";
  const total = count(left) > count(due) ? `, ${count(left)} in total until stage land` : "";
  return `${amount(count(due), "unseal round")} in this run${total}${each}`;
}

function describeRollback({ method }: ClusterState, { stage }: MigrationConfig): string {
  if (reaches(stage, "land")) return "NOT POSSIBLE from stage land on: new writes exist only on Raft";
  if (!reaches(stage, "cutover")) return "not needed: the server keeps running unchanged";
  return method.fromFileStorage
    ? "possible until stage land, and keeps every write"
    : `see "Rolling back" in ${docsPath("data-paths.md")}`;
}

/**
 * Returns the lines that show how the remaining stages of this run will change the Helm values and the server
 * config.
 */
export async function readChanges(
  kube: KubeReader,
  state: ClusterState,
  config: MigrationConfig,
): Promise<string[]> {
  const due = config.rollback ? [] : dueStages(state, config);
  const services = serviceChanges(state, config);
  if (!due.includes("cutover") && !due.includes("replicas") && services.length === 0) return [];
  const release = await readRelease(kube, config);
  const isFlipped = wantsRaft(release) || !due.includes("cutover");
  const values = OWNED_VALUES.filter((path) => path.join(".") !== VALUES.raftConfig).flatMap((path) => {
    const isCount = path.join(".") === VALUES.replicas;
    const first = isFlipped ? undefined : (at(raftLayer(""), ...path) ?? 1);
    const [from, to] = [
      at(effectiveValues(release), ...path),
      isCount && due.includes("replicas") ? config.replicas : first,
    ];
    if (to === undefined || to === from) return [];
    // A user who applied the final count in stage cutover would start empty nodes.
    const isStaged = deliveryInfo(config).userAppliesValues && first !== undefined && first !== to;
    const before = isStaged ? `${JSON.stringify(first)} in stage cutover, then ` : "";
    return `  ${path.join(".")}: ${clean(JSON.stringify(from) ?? "not set")} -> ${before}${JSON.stringify(to)}`;
  });
  values.push(...services);
  const lines = values.length === 0 ? [] : ["Changes to the Helm values:", ...values];
  if (isFlipped) return lines;
  const [before, after] = await Promise.all([
    sourceConfig(kube, config, release),
    raftTarget(kube, config, release, storeFactsIn(state)),
  ]);
  const disablesStandbyReads = standbyReadsSetting(before) !== standbyReadsSetting(after);
  return [
    ...lines,
    `Changes to the server config (${VALUES.raftConfig}):`,
    ...configDiff(before, after),
    ...(disablesStandbyReads ? [STANDBY_READS_REASON] : []),
    ...(cacheSetting(before) === cacheSetting(after) ? [] : [CACHE_REASON]),
  ];
}

/** These values are also added after stage replicas has passed, if something stood in their way until now. */
function serviceChanges(state: ClusterState, config: MigrationConfig): string[] {
  if (config.rollback || !reaches(config.stage, "replicas")) return [];
  const added = addedServiceValues(valueOr(state.journal, []));
  const lines = plannedServiceValues(state, config)
    .filter((value) => !added.includes(value))
    .map((value) => `  ${value}: true -> false in stage replicas`);
  if (lines.length === 0) return [];
  return [
    ...lines,
    "    Nobody can then unseal a server through a Service. If you depend on that,",
    "    set the config key keepServices to true.",
  ];
}

/**
 * Returns a unified diff of two server configs. If either config contains a credential, values are hidden on
 * all lines except those that cannot contain one.
 */
export function configDiff(before: ServerConfig, after: ServerConfig): string[] {
  const text = (config: ServerConfig) =>
    `${(typeof config === "string" ? config : JSON.stringify(config, undefined, 2)).trim()}\n`;
  const shown =
    containsCredential(before) || containsCredential(after) ? withoutValue : (line: string) => line;
  const { hunks } = structuredPatch("", "", text(before), text(after), "", "", { context: 1 });
  const diff = hunks.flatMap(({ lines }, index) => [
    ...(index === 0 ? [] : ["    ..."]),
    ...lines
      .filter((line) => !EMPTY_LINE.test(line))
      .map((line) => `  ${line[0]} ${clean(shown(line.slice(1)).replaceAll("\t", "  ").trimEnd(), 2000)}`),
  ]);
  return diff.join("\n").replace(ADDED_BLOCK, "$1 $2 }").split("\n").filter(Boolean);
}

/** A blank line, or an unchanged line that has only a closing brace or a comment. */
const EMPTY_LINE = /^(?:.\s*| \s*(?:\},?|#.*))$/;
/** An added block with a single attribute, which is shown on one line. */
const ADDED_BLOCK = /^( {2}\+ +\w+ \{)\n {2}\+ +(\w+ = .*)\n {2}\+ +\}$/gm;

const HARMLESS = [
  /^[\s{}[\],]*$/,
  /^\s*(?:\w+(?: "[\w-]+")?|"[\w-]+":) [{[]\s*\}?,?\s*$/,
  /^\s*"?(?:path|cluster_address|leader_api_addr|leader_ca_cert_file|leader_tls_servername|max_entry_size|performance_multiplier|disable_standby_reads|disable_cache|tls_disable)"?\s*[=:]\s*(?:"[^"@]*"|\w+),?\s*$/,
];

function withoutValue(line: string): string {
  if (HARMLESS.some((one) => one.test(line))) return line;
  const [, indent = "", key] = /^(\s*)("?[a-z_]+"?(?: *=|:) )?/.exec(line) ?? [];
  return `${indent}${key ?? ""}(hidden)`;
}
