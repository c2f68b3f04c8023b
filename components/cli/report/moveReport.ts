// The report of a real move, from its journal. Of an entry it takes counts, digests and times only: a message or another
// field may name a secret.
import { currentEntries, isEntryOf, lastDone, type JournalEntry } from "../../cluster/journal";
import type { MigrationConfig } from "../../config/configSchema";
import type { Status } from "../../gate/status";
import { targetLine } from "../../gate/statusText";
import { provedSnapshotOf } from "../../run/provedSnapshot";
import type { ReportDocument, ReportTable } from "./document";

/** Objects of one kind that the program has made and that still exist. */
export interface Leftover {
  readonly kind: string;
  /** Absent for Secrets. */
  readonly names?: readonly string[];
  /** Undefined if the user may not list them. */
  readonly count: number | undefined;
}

export interface Move {
  readonly status: Status;
  readonly config: MigrationConfig;
  /** All entries, also those from before a rollback. */
  readonly history: readonly JournalEntry[];
  readonly leftovers: readonly Leftover[];
}

const PURPOSES: Readonly<Record<string, string>> = {
  Job: "finished steps; they can be deleted",
  ConfigMap: "the journal, and the values of the move",
  Secret: "what a rollback or a recovery needs; keep them as long as the old store",
  Lease: "keeps two runs apart",
  NetworkPolicy: "Raft needs it",
};
const BEATS = {
  act: "began",
  done: "done",
  found: "found done",
  refused: "refused",
  failed: "failed",
} as const;
const COMPARISONS = ["compare-cutover", "compare-verify", "compare-restarted", "compare-hardened"] as const;

type Outage = readonly [cause: string, gone: string, unsealed: string, duration: string];

/** Pure. */
export function moveReport({ status, config, history, leftovers }: Move): ReportDocument {
  const journal = currentEntries(history);
  const { served } = status.clients;
  const { accepted } = config.inventory;
  const passed = status.stages.filter(({ state }) => state === "passed");
  const isComplete = passed.length > 0 && passed.length === status.stages.length;
  const outages = outagesOf(history);
  const newest = outages.at(-1);
  const carried = lastDone(journal, "carry");
  const keepsFiles = carried !== undefined && lastDone(journal, "cleanup-file-data") === undefined;
  return {
    title: `OpenBao's move to Raft: ${targetLine(status)}`,
    verdict: served === false ? "not serving" : isComplete ? "complete" : "not complete",
    isGood: isComplete && served === true,
    tiles: [
      [`${passed.length} of ${status.stages.length}`, "stages passed"],
      [newest?.[3] ?? "none", `outage of the ${newest?.[0] ?? "cutover"}`],
      [count(carried?.observed.entries), "entries carried and proved"],
      [count(journal.findLast(isEntryOf(COMPARISONS, "done"))?.observed.lost), "lost in the last comparison"],
      [String(status.servers.filter(isServingRaft).length), "servers unsealed on Raft"],
    ],
    tables: [
      {
        title: "Servers",
        about: `As of ${time(status.takenAt)} UTC.`,
        head: ["Pod", "Storage", "State", "Seal", "OpenBao"],
        rows: status.servers.map(({ pod, storage = "", state, seal = "", version = "" }) => [
          pod,
          storage,
          state,
          seal,
          version,
        ]),
      },
      {
        title: "Stages",
        head: ["Stage", "State", "Passed (UTC)", "By"],
        rows: status.stages.map(({ stage, state }) => {
          const entry = journal.find(isEntryOf(`passed-${stage}`, "done", "found"));
          return [stage, state, entry ? time(entry.time) : "", entry ? person(entry) : ""];
        }),
      },
      {
        title: "Outages",
        about:
          "As the program saw them. The server stops at some moment within the step that stops it, so each is a range.",
        head: ["Cause", "Server gone (UTC)", "Seen unsealed (UTC)", "Duration"],
        rows: outages,
      },
      proofs(journal),
      {
        title: "Waivers",
        about: "Those in the stack's config when this report was written.",
        head: ["Check", "Reason", "Expires"],
        rows: config.waivers.map(({ check, reason, expires }) => [check, reason, expires]),
      },
      {
        title: "Accepted differences",
        about: "Entries that a comparison may find gone or changed, by the same config.",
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
              count(one.count),
              names.join(", "),
              PURPOSES[kind] ?? "",
            ]),
          ...(keepsFiles
            ? [
                [
                  "Files",
                  "",
                  `on the data volume of ${status.release}-0`,
                  "the old file storage and its copy, until cleanup",
                ],
              ]
            : []),
        ],
      },
      {
        title: "Journal",
        head: ["Time (UTC)", "Step", "What", "By"],
        long: true,
        rows: history.map((entry) => [time(entry.time), entry.step, BEATS[entry.beat] ?? "", person(entry)]),
      },
    ],
  };
}

function proofs(journal: readonly JournalEntry[]): ReportTable {
  const rows = journal.flatMap((entry) => {
    const proof = proofOf(entry);
    return proof === undefined ? [] : [[entry.step, time(entry.time), proof]];
  });
  return { title: "Proofs", head: ["Step", "Time (UTC)", "Result"], rows };
}

function proofOf(entry: JournalEntry): string | undefined {
  const entries = [entry];
  const [carry, restore] = [lastDone(entries, "carry")?.observed, lastDone(entries, "restore")?.observed];
  const drill = lastDone(entries, "failover-drill")?.observed;
  const restart = lastDone(entries, "restart-nodes")?.observed;
  const compared = entries.find(isEntryOf(COMPARISONS, "done"))?.observed;
  if (carry) return `${count(carry.entries)} entries equal on Raft; SHA-256 of their list: ${carry.manifest}`;
  if (restore) return `restored the snapshot with SHA-256 ${restore.sha256}`;
  if (drill?.to !== undefined) return `${drill.to} took over from ${drill.from} in ${drill.seconds} s`;
  if (restart) return `${count(restart.restarted)} restarted and unsealed`;
  if (compared) {
    const { equal, newer, changed, added, lost, regressed, excused = 0 } = compared;
    const allowed = "gone or different, which inventory.accepted or inventory.volatile allows";
    const counts = Object.entries({
      equal,
      newer,
      changed,
      added,
      lost,
      older: regressed,
      ...(excused > 0 && { [allowed]: excused }),
    });
    return counts.map(([what, number]) => `${count(number)} ${what}`).join(", ");
  }
  const file = lastDone(entries, "backup-file")?.observed;
  if (file)
    return `${count(file.entries)} entries in a file outside the cluster; its SHA-256: ${file.sha256}`;
  const snapshot = provedSnapshotOf(entries)?.observed;
  if (snapshot)
    return `a snapshot was restored, with ${count(snapshot.equal)} entries equal; its SHA-256: ${snapshot.sha256}`;
  const obstacles = lastDone(entries, "ending")?.observed.obstacles;
  if (obstacles) return `in the way of OpenBao 2.7: ${obstacles.join("; ") || "nothing that is known"}`;
  if (lastDone(entries, "trial")) return "a copy was moved, opened twice and compared";
  return lastDone(entries, "zero-drift") && "what runs is what was landed";
}

/** From each stop to the next unseal. */
function outagesOf(history: readonly JournalEntry[]): Outage[] {
  const outages: Outage[] = [];
  let stop: { cause: string; began: string; gone?: string; holder?: string } | undefined;
  for (const entry of history) {
    const { step, beat } = entry;
    const hasEnded = beat === "done" || beat === "found";
    if (step === "stop" || step === "rollback-stop") {
      if (beat === "act" && stop?.gone === undefined)
        stop = { cause: step === "stop" ? "cutover" : "rollback", began: entry.time };
      if (hasEnded && stop !== undefined) stop = { gone: entry.time, holder: entry.holder, ...stop };
    }
    if (stop?.gone !== undefined && hasEnded && (step === "unseal-0" || step === "rollback-unseal")) {
      const seconds = (from: string) => Math.round((Date.parse(entry.time) - Date.parse(from)) / 1000);
      // Between two runs, people or a hook may have unsealed it at any time.
      const least = entry.holder === stop.holder ? seconds(stop.gone) : "up";
      outages.push([stop.cause, time(stop.gone), time(entry.time), `${least} to ${seconds(stop.began)} s`]);
      stop = undefined;
    }
  }
  return stop?.gone === undefined ? outages : [...outages, [stop.cause, time(stop.gone), "", "not ended"]];
}

function isServingRaft({ storage, state }: Status["servers"][number]): boolean {
  return storage === "raft" && (state === "active" || state === "standby");
}

/** User and machine, without the process. */
function person({ holder }: JournalEntry): string {
  return String(holder).replace(/[#/].*/, "");
}

function time(rfc3339: string): string {
  return rfc3339.slice(0, 19).replace("T", " ");
}

function count(value: unknown): string {
  return typeof value === "number" ? value.toLocaleString("en") : "not known";
}
