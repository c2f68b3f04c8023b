// Builds the report of a real migration from its journal. The report avoids the messages and other free text
// of journal entries, because they may contain the name of a secret. It uses counts, digests and times.
import { isEntryOf, type JournalEntry } from "../../cluster/journal.ts";
import { commandLine, docsPath } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import { migrationMethod } from "../../config/migrationMethod.ts";
import { programVersion } from "../../config/programVersion.ts";
import { availabilitySentences } from "../../gate/availability/availability.ts";
import { DUTIES_TITLE } from "../../gate/status/duties.ts";
import { TASKS_TITLE, upgradeFirst, type OpenTask } from "../../gate/status/openTasks.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import { placeOf, type Status } from "../../gate/status/status.ts";
import { targetLine } from "../../gate/status/statusText.ts";
import type { CacheSetting } from "../../openbao/config/cacheSetting.ts";
import {
  describeMounts,
  DIFFERENCES_PAGE,
  DIFFERENCES_TITLE,
  listDifferences,
} from "../../openbao/differences/differences.ts";
import { recordedMounts } from "../../run/storeFacts.ts";
import {
  comparisonSentence,
  entryProofSentence,
  formatItems,
  notComparedSentence,
} from "../../run/comparisonLine.ts";
import { lastVerifiedSnapshot } from "../../run/provedSnapshot.ts";
import { compareVersions } from "../../text/version.ts";
import type { ReportBlock, ReportDocument, ReportTable } from "./document.ts";
import { COMPARISONS, lastComparisonLine, UNCOUNTED_WRITES } from "./lastComparison.ts";
import { findOutages, type Outage, NOT_RECORDED } from "../../run/state/outages.ts";
import { countDiscarded, findRollbacks, type Rollback } from "../../run/state/rollbacks.ts";
import { isEndOf, currentState } from "../../run/state/deriveState.ts";
import { awaitedMerge } from "../../gate/status/advice.ts";
import type { MigrationState } from "../../run/state/migrationState.ts";
import { recordsOf } from "../../cluster/stepRecords.ts";
import { isSource } from "../../sources/sourceKinds.ts";

/** The Kubernetes objects of one kind that the program created, and that still exist. */
export interface Leftover {
  readonly kind: string;
  /** The names of the objects. The names of Secrets are left out. */
  readonly names?: readonly string[];
  /** The number of objects. Undefined if they could not be listed, for example for lack of permission. */
  readonly count: number | undefined;
}

export interface MigrationData {
  readonly status: Status;
  readonly config: MigrationConfig;
  /** All journal entries, including those from before a rollback. */
  readonly history: readonly JournalEntry[];
  readonly leftovers: readonly Leftover[];
  /** What is still to do after stage land or a rollback. @default nothing */
  readonly tasks?: readonly OpenTask[];
  /** What the server config says about the cache. @default "not-set" */
  readonly cache?: CacheSetting;
}

const PURPOSES: Readonly<Record<string, string>> = {
  Job: "Jobs of finished steps; they can be deleted",
  ConfigMap: "the journal, the settings and the Helm values of the migration",
  Secret: "needed for a rollback or a recovery; keep them as long as you keep the old storage",
  Lease: "prevents two runs at the same time",
  NetworkPolicy: "allows the Raft traffic between the servers; keep it",
};
const ENTRY_KIND_LABELS = {
  act: "began",
  done: "done",
  found: "already done",
  refused: "refused",
  failed: "failed",
} as const;

/** Builds the report from data that has already been read. It does no I/O. */
export function buildMigrationReport(data: MigrationData): ReportDocument {
  const { status, config, history, leftovers } = data;
  const migration = currentState(history);
  const { served } = status.clients;
  const { accepted } = config.inventory;
  const passed = status.stages.filter(({ state }) => state === "passed");
  const isComplete = passed.length > 0 && passed.length === status.stages.length;
  const outages = findOutages(history, {
    time: status.takenAt,
    available: served,
    isOnRaft: status.servers.some(isServingRaft),
  });
  const rollbacks = findRollbacks(history);
  const rollback = rollbacks.find(({ isCurrent }) => isCurrent);
  const progress = isComplete ? "complete" : "not complete";
  const verdict =
    rollback === undefined ? progress : rollback.ended ? "rolled back" : "rollback not finished";
  const carryEntry = migration.step("carry").result;
  const keepsFiles = carryEntry !== undefined && !migration.step("cleanup-file-data").isDone;
  return {
    title: `OpenBao's migration to Raft: ${targetLine(status)}`,
    verdict: served === false ? "not available" : verdict,
    isGood: served === true && (rollback === undefined ? isComplete : rollback.ended !== undefined),
    tiles:
      rollback === undefined
        ? [
            [`${passed.length} of ${status.stages.length}`, "stages passed"],
            ...outageTiles(outages),
            [formatCount(carryEntry?.observed.entries), "storage entries copied and verified"],
            comparisonTile(migration.entries),
            [String(status.servers.filter(isServingRaft).length), "servers unsealed on Raft"],
          ]
        : [[rollback.mode, "mode of the rollback"], ...outageTiles(outages), ...dataTiles(rollback, history)],
    lastLine: lastComparisonLine(history),
    ...taskList(data),
    tables: [
      ...dutyTables(status),
      ...differenceTables(data),
      ...(rollbacks.length === 0 ? [] : [rollbackTable(rollbacks)]),
      {
        title: "Servers",
        about: [
          `As of ${formatTime(status.takenAt)} UTC, read by openbao-raft-migration ${programVersion()}.`,
          ...(status.availability === undefined ? [] : availabilitySentences(status.availability)),
        ].join(" "),
        head: ["Pod", "Storage", "State", "Seal", "OpenBao"],
        rows: status.servers.map(({ pod, storage = "", state, seal = "", version = "" }) => [
          pod,
          storage,
          state,
          seal,
          version,
        ]),
      },
      versionTable(status, migration),
      {
        title: "Stages",
        head: ["Stage", "State", "Passed (UTC)", "By"],
        rows: status.stages.map(({ stage, state }) => {
          const isPassed = isEndOf(stage);
          const undone = rollback?.ended && state === "to do" ? rollback.attempt.find(isPassed) : undefined;
          const entry = migration.entries.find(isPassed) ?? undone;
          return [
            stage,
            undone ? "passed, then rolled back" : state,
            formatTime(entry?.time),
            entry ? formatAuthor(entry) : "",
          ];
        }),
      },
      {
        title: "Outages",
        about:
          "These are the outages that the program observed. It does not know at which moment of the stopping step the server went down, so a measured duration is a range.",
        head: ["Cause", "Seen stopped (UTC)", "Seen available (UTC)", "Duration", "How it is known"],
        rows: outages.map(outageRow),
      },
      verificationTable(history),
      {
        title: "Waivers",
        about: "The checks that the stack's config waived when this report was written.",
        head: ["Check", "Reason", "Expires"],
        rows: config.waivers.map(({ check, reason, expires }) => [check, reason, expires]),
      },
      {
        title: "Accepted differences",
        about: "Items that the stack's config allows to be missing or changed in a content comparison.",
        head: ["Config key", "Ids"],
        rows: accepted.length === 0 ? [] : [["inventory.accepted", accepted.join(", ")]],
      },
      {
        title: "What is left in the cluster",
        head: ["Kind", "Count", "Names", "What it is"],
        numbers: [1],
        rows: [
          ...leftovers
            .filter((one) => one.count !== 0)
            .map(({ kind, names = [], ...one }) => [
              kind,
              formatCount(one.count),
              names.join(", "),
              PURPOSES[kind] ?? "",
            ]),
          ...(keepsFiles
            ? [
                [
                  "Files",
                  "",
                  `on the data volume of ${status.release}-0`,
                  "the old store and its backup copy; they stay until you set the config key cleanup",
                ],
              ]
            : []),
        ],
      },
      {
        title: "Journal",
        head: ["Time (UTC)", "Step", "What", "By", "Program version"],
        long: true,
        rows: history.map((entry) => [
          formatTime(entry.time),
          entry.step,
          awaitedMerge({ last: entry }) ? "waited for the merge" : (ENTRY_KIND_LABELS[entry.beat] ?? ""),
          formatAuthor(entry),
          entry.programVersion ?? "before 1.0.0",
        ]),
      },
    ],
  };
}

function taskList({ status, tasks = [] }: MigrationData): Pick<ReportDocument, "list"> {
  const place = placeOf(status, status);
  const block = (part: RemedyPart): ReportBlock =>
    typeof part === "string" ? part : { code: "tool" in part ? [commandLine(part, place)] : part.snippet };
  const items = upgradeFirst(status.upgrade, tasks).map(({ text, fix }) => [text, ...fix.map(block)]);
  return items.length === 0 ? {} : { list: { title: TASKS_TITLE, items } };
}

/** An upgrade after stage land changes both versions, so the journal has those of the migration. */
function versionTable({ servers, chart }: Status, migration: MigrationState): ReportTable {
  const migrated = migration.step(["inventory-backup", "inventory-cutover", "ending"]).results;
  const version = migrated.findLast(({ observed }) => observed.version !== undefined)?.observed.version;
  const running = [...new Set(servers.flatMap((server) => server.version ?? []))].sort(compareVersions);
  return {
    title: "Versions",
    head: ["When", "OpenBao", "Chart"],
    rows: [
      ...(version === undefined
        ? []
        : [
            [
              "During the migration",
              version,
              migration.step("ending").result?.observed.chart ?? "not recorded",
            ],
          ]),
      ["Now", running.join(", ") || "not known", chart?.version ?? "not known"],
    ],
  };
}

function dutyTables(status: Status): ReportTable[] {
  const place = placeOf(status, status);
  const rows = status.duties?.map(({ text, commands }) => [
    text,
    commands.map((one) => commandLine(one, place)).join("; "),
  ]);
  return rows === undefined ? [] : [{ title: DUTIES_TITLE, head: ["Task", "Command"], rows }];
}

function differenceTables({ status, config, history, cache = "not-set" }: MigrationData): ReportTable[] {
  const isAhead = status.servers.some(({ storage }) => isSource(storage));
  const isAdded = isAhead && cache === "not-set" && !config.keepCache;
  const affected = recordedMounts(currentState(history)) ?? {};
  const rows = listDifferences(
    affected,
    isAdded ? "added" : cache,
    migrationMethod(config).copiesEntries,
  ).map((one) => [describeMounts(one), one.text]);
  const about = `These are the mounts that the old server had. ${docsPath(DIFFERENCES_PAGE)} has all differences between the old storage and Raft.`;
  return rows.length === 0
    ? []
    : [{ title: DIFFERENCES_TITLE, about, head: ["Mounts", "Effect and cure"], rows }];
}

type Tile = ReportDocument["tiles"][number];

/**
 * Returns tiles for the two latest outages. After a rollback, these are the outages of the cutover and of the
 * rollback.
 */
function outageTiles(outages: readonly Outage[]): Tile[] {
  if (outages.length === 0) return [["none", "outage of the cutover"]];
  return outages.slice(-2).map(({ duration, cause }) => [duration, `outage of the ${cause}`]);
}

function comparisonTile(entries: readonly JournalEntry[]): Tile {
  const counts = entries
    .filter(isEntryOf(COMPARISONS, "done", "refused"))
    .map(({ observed }) => observed.lost);
  return [formatCount(counts.findLast((lost) => lost !== undefined)), "items missing without an explanation"];
}

/**
 * Returns the tiles that show what a rollback did to the data. A rollback that discards writes is compared
 * with the content before the cutover, so "0 missing" would mislead. Its tile counts the discarded writes
 * instead.
 */
function dataTiles(rollback: Rollback, history: readonly JournalEntry[]): Tile[] {
  const { mode, ended, writes, copiedBack, began } = rollback;
  if (ended === undefined || mode === "one-node" || writes === "none") return [];
  if (writes === "discarded") return [[formatCount(countDiscarded(rollback)), "items with discarded writes"]];
  const compared = comparisonTile(history.slice(history.indexOf(began)));
  return copiedBack === undefined
    ? [compared]
    : [[formatCount(copiedBack), "storage entries copied back"], compared];
}

function rollbackTable(rollbacks: readonly Rollback[]): ReportTable {
  return {
    title: "Rollbacks",
    head: ["Mode", "Began (UTC)", "Ended (UTC)", "By", "Result"],
    rows: rollbacks.map((one) => [
      one.mode,
      formatTime(one.began.time),
      formatTime(one.ended?.time),
      formatAuthor(one.began),
      rollbackResult(one),
    ]),
  };
}

function rollbackResult(rollback: Rollback): string {
  const { mode, ended, isCurrent, writes } = rollback;
  const discarded = countDiscarded(rollback);
  if (ended === undefined) return isCurrent ? "Not finished." : "Cancelled: the migration continued.";
  if (mode === "one-node") return "OpenBao went back to one node on Raft, and every write was kept.";
  if (writes === "none")
    return "OpenBao is on the old storage. No server had started on Raft, so no write was lost.";
  if (writes === "kept") return "OpenBao went back to the old storage, and every write was kept.";
  const loss =
    discarded === undefined
      ? "Any writes on Raft were discarded; they could not be counted."
      : `Writes on Raft to ${formatItems(discarded)} were discarded. ${UNCOUNTED_WRITES}`;
  return `OpenBao went back to the old store as it was at the cutover. ${loss}`;
}

function outageRow({ cause, stoppedAt, availableAt, duration, isMeasured, copiedAt }: Outage): string[] {
  const copied = copiedAt === undefined ? "" : `; the copy had finished at ${formatTime(copiedAt)} UTC`;
  const unmeasured =
    availableAt === undefined
      ? "OpenBao has not been seen available since"
      : duration === NOT_RECORDED
        ? `no run recorded the unseal, which may have been much earlier${copied}`
        : "only an upper limit: no single run recorded the moments of both the stop and the unseal";
  return [
    cause,
    formatTime(stoppedAt),
    formatTime(availableAt),
    duration,
    isMeasured ? "measured by the run" : unmeasured,
  ];
}

function verificationTable(history: readonly JournalEntry[]): ReportTable {
  const rows = history.flatMap((entry) => {
    const proof = describeVerification(entry);
    return proof === undefined ? [] : [[entry.step, formatTime(entry.time), proof]];
  });
  return { title: "Verifications", head: ["Step", "Time (UTC)", "Result"], rows };
}

function describeVerification(entry: JournalEntry): string | undefined {
  const records = recordsOf([entry]);
  const { step } = records;
  const [carry, restore] = [step("carry").result?.observed, step("restore").result?.observed];
  const drill = step("failover-drill").result?.observed;
  const restart = step("restart-nodes").result?.observed;
  const compared = step(COMPARISONS).results[0]?.observed;
  if (carry)
    return `${formatCount(carry.entries)} storage entries are identical on Raft and in the old storage; SHA-256 of their list: ${carry.manifest}`;
  if (restore) return `restored the snapshot with SHA-256 ${restore.sha256}`;
  if (drill?.to !== undefined) return `${drill.to} took over from ${drill.from} in ${drill.seconds} s`;
  if (restart?.whyNotRestarted !== undefined)
    return `servers restarted and unsealed: ${formatCount(restart.restarted)} of ${formatCount(restart.nodes)}. ${restart.whyNotRestarted}`;
  if (restart) return `servers restarted and unsealed: ${formatCount(restart.restarted)}`;
  const sealedFollower = step("follower-1").result?.observed.sealedFollower;
  if (sealedFollower === "no-traffic") return "the Services sent no client to a sealed follower";
  if (sealedFollower === "gets-traffic") return "a Service sends clients to a sealed follower";
  const copiedBack = step("rollback-swap").result?.observed.kept;
  if (copiedBack !== undefined)
    return `${formatCount(copiedBack)} storage entries copied from Raft to the old storage, and verified`;
  if (step("rollback-trial").result?.observed.equal !== undefined)
    return "a trial copy was migrated back to the old storage, unsealed twice, and its content was compared";
  if (compared?.note !== undefined && compared.equal === undefined)
    return entry.step === "compare-verify" ? undefined : "the content could not be compared";
  if (compared) {
    const isOld = step("rollback-compare").result?.observed.fileDataAsOf !== undefined;
    const sentence =
      comparisonSentence(compared, isOld ? "from before the cutover" : "") ?? "The counts are not known";
    return `${sentence}. ${notComparedSentence(compared) ?? ""}`.trim();
  }
  const file = step("backup-file").result?.observed;
  if (file) return `the old store was backed up to a file outside the cluster; its SHA-256: ${file.sha256}`;
  const snapshot = lastVerifiedSnapshot(records)?.observed;
  if (snapshot)
    return `a snapshot was restored, with ${formatCount(snapshot.equal)} items equal; its SHA-256: ${snapshot.sha256}`;
  const obstacles = step("ending").result?.observed.obstacles;
  if (obstacles) return `obstacles to an upgrade to OpenBao 2.7: ${obstacles.join("; ") || "none known"}`;
  const { opened, givenUp = 0 } = step(["trial", "trial-cutover"]).results[0]?.observed ?? {};
  const proof = opened === undefined ? undefined : entryProofSentence({ opened, givenUp });
  if (step("trial").result)
    return `a trial copy was migrated to Raft, unsealed twice, and its content was compared${proof === undefined ? "" : `. ${proof}`}`;
  if (proof !== undefined) return proof;
  const { hasArrived, gapSeconds } = step(["issuer-record", "rollback-issuer-record"]).all[0]?.observed ?? {};
  if (hasArrived === true)
    return `the issuer of identity tokens has arrived${gapSeconds === undefined ? "" : `, and was missing for at most ${gapSeconds} s`}`;
  return (
    step("zero-drift").result && "the running release matches the Helm values that stage land made permanent"
  );
}

function isServingRaft({ storage, state }: Status["servers"][number]): boolean {
  return storage === "raft" && (state === "active" || state === "standby");
}

/** Returns the user and machine that wrote a journal entry, without the part that identifies the process. */
function formatAuthor({ holder }: JournalEntry): string {
  return String(holder).replace(/[#/].*/, "");
}

function formatTime(rfc3339 = ""): string {
  return rfc3339.slice(0, 19).replace("T", " ");
}

function formatCount(value: unknown): string {
  return typeof value === "number" ? value.toLocaleString("en") : "not known";
}
