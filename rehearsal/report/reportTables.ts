import {
  renderMarkdown,
  type ReportDocument,
  type ReportTable,
} from "../../components/cli/report/document.ts";
import type { Comparison } from "../../components/cluster/stepFacts.ts";
import { verdict, type RunReport } from "./runReport.ts";
import { decisiveClaims, resultOf } from "../claims/claim.ts";
import { failedOutsideCutover } from "./failedRequests.ts";
import { causesOf } from "./failureScreen.ts";

const COMPARISON_LABELS: Readonly<Record<keyof Comparison, string>> = {
  equal: "Items that are equal",
  newer: "Items with newer writes",
  changed: "Items changed",
  added: "Items added",
  deleted: "Items that clients may have deleted",
  lost: "Items lost",
  regressed: "Items older than before",
  excused: "Items allowed to differ",
  decrypted: "Transit keys that decrypt an earlier ciphertext",
  entriesNotCompared: "Items that could not be read",
  byNameOnly: "Items only checked to exist",
  sampled: "Only a sample of the values was read",
  outsideSample: "The secrets outside the sample of a rollback's trial",
  mountsNotCompared: "Mounts or paths not compared",
  typesNotCompared: "Types of those mounts",
  tokensBefore: "Tokens before",
  tokensAfter: "Tokens after",
  leasesBefore: "Leases before",
  leasesAfter: "Leases after",
  wasLocked: "Earlier digests could not be opened",
  digestBefore: "Digest before",
  digestAfter: "Digest after",
  sameDigest: "The digests are equal",
  warnings: "Warnings",
};

/** Renders the report as GitHub-flavoured Markdown. */
export function markdownReport(report: RunReport): string {
  return renderMarkdown(documentOf(report));
}

export function documentOf(report: RunReport): ReportDocument {
  const { title, outage, peers, lastLine } = report;
  const claims = decisiveClaims(report.claims);
  const failed = failedOutsideCutover(report);
  const tiles = [
    [`${claims.filter((claim) => claim.holds).length} of ${claims.length}`, "claims hold"],
    ...(failed === undefined
      ? []
      : [[count(failed.count), "failed requests outside the cutover (aim: 0)"] as const]),
    [seconds(outage.longestMs / 1000), "longest outage"],
    [count(outage.lost), "acknowledged writes lost"],
    ...(outage.givenUp === undefined
      ? []
      : [[count(outage.givenUp), "acknowledged writes discarded as announced"] as const]),
    [peers.length === 0 ? "not checked" : String(peers.filter((peer) => peer.voter).length), "Raft voters"],
    [seconds((Date.parse(report.endedAt) - Date.parse(report.startedAt)) / 1000), "whole run"],
  ] as const;
  const result = verdict(report);
  return {
    title,
    verdict: result,
    isGood: result === "passed",
    tiles,
    tables: reportTables(report),
    lastLine,
  };
}

/** Returns the tables of the report, in reading order. */
export function reportTables(report: RunReport): ReportTable[] {
  const { outage, manifest, clusterLogs, comparison = [] } = report;
  const failed = failedOutsideCutover(report);
  return [
    {
      title: "Summary",
      head: ["What", "Result"],
      rows: [
        ...(report.failure === undefined ? [] : [["Failed stage", report.failure.stage]]),
        ...causesOf(report).map((cause) => ["Cause", cause]),
        ...(clusterLogs?.notes ?? []).map((note) => ["Note", note]),
        ...(clusterLogs === undefined ? [] : [["Pod logs and events", clusterLogs.folder]]),
        ["Failed requests outside the cutover", failed?.text ?? "not measured"],
        ...(report.cluster === undefined ? [] : [["Cluster", report.cluster]]),
        ...(report.notChecked ?? []).map((line) => ["Not checked", line]),
      ],
    },
    {
      title: "Claims",
      about:
        "Lost data, a leaked secret or a wrong end state fails the rehearsal. A missed aim concerns availability, and does not fail it.",
      head: ["Claim", "Result", "Seen"],
      rows: report.claims.map((claim) => [claim.claim, resultOf(claim), claim.seen]),
    },
    ...(report.like === undefined
      ? []
      : [
          {
            title: "Not rehearsed",
            about: `The rehearsal imitated the server of stack ${report.like.stack}, except for the following.`,
            head: ["What"],
            rows: report.like.notRehearsed.map((line) => [line]),
          },
        ]),
    {
      title: "Stages",
      about:
        "A request counts as failed if it still fails after the retries that OpenBao's Go client makes by default.",
      head: ["Stage", "Preview", "Up", "Failed requests", "Changes"],
      numbers: [1, 2, 3],
      rows: report.stages.map((stage) => [
        stage.name,
        seconds(stage.previewSeconds),
        seconds(stage.upSeconds),
        count(stage.failedRequests ?? NaN),
        stage.summary,
      ]),
    },
    {
      title: "Other measurements",
      about: "These do not decide whether the run has passed: a busy machine may miss a goal.",
      head: ["Measure", "Aim", "Seen"],
      numbers: [1, 2],
      rows: (report.measures ?? []).map(({ what, aim, seen }) => [what, aim, seen]),
    },
    {
      title: "Availability for clients",
      about:
        "Measured by a client that writes through the Service that the chart's Ingress names, and reads through OpenBao's main Service.",
      head: ["Measure", "Value"],
      numbers: [1],
      rows: [
        ["Longest time without a write or without a read", seconds(outage.longestMs / 1000)],
        ["from", clock(outage.from)],
        ["to", clock(outage.to)],
        ["Writes acknowledged", count(outage.acknowledged)],
        ["Writes failed", count(outage.failedWrites)],
        ["Acknowledged writes lost", count(outage.lost)],
        ...(outage.givenUp === undefined
          ? []
          : [["Acknowledged writes to the store that was discarded", count(outage.givenUp)]]),
        ["Acknowledged writes with another value", count(outage.wrong)],
        ["Failover after step-down", seconds(report.failoverSeconds)],
      ],
    },
    {
      title: "Data copied",
      about:
        "The manifest lists a hash of each encrypted storage entry. Its digest is the same for the old store and the Raft store.",
      head: ["Measure", "Value"],
      numbers: [1],
      rows: [
        ["Storage entries copied and verified", count(manifest.entries)],
        ["Manifest digest", manifest.digest],
        ["Copy time", seconds(manifest.seconds)],
        ["Copy rate in entries/s", count(manifest.keysPerSecond)],
      ],
    },
    {
      title: "Content inventory, before and after the migration",
      about:
        "The items are read through OpenBao's API, and compared by digests that are computed with a random key. The digests differ if the client has deleted or changed items.",
      head: ["Measure", "Value"],
      numbers: [1],
      rows: Object.entries(COMPARISON_LABELS).flatMap(([field, label]) => {
        const value = report.inventory[field];
        return value === undefined ? [] : [[label, text(value)]];
      }),
    },
    {
      title: "Raft peers",
      head: ["Node", "Address", "Leader", "Voter"],
      rows: report.peers.map((peer) => [peer.nodeId, peer.address, text(peer.leader), text(peer.voter)]),
    },
    {
      title: "Run",
      head: ["What", "Value"],
      rows: [
        ["Started", report.startedAt],
        ["Ended", report.endedAt],
        ["Content", `${count(report.keys)} keys, seed ${report.seed}`],
        ["Machine", report.machine],
        ...Object.entries(report.versions).map(([name, version]) => [`Version of ${name}`, version]),
        ["Cluster id before", report.clusterId.before],
        ["Cluster id after", report.clusterId.after],
      ],
    },
    {
      title: "Stand-ins",
      about: "The rehearsal replaced these components with simplified versions from this project.",
      head: ["Part"],
      rows: report.standIns.map((part) => [part]),
    },
    { title: "Gate", head: ["Line"], rows: report.gate.map((line) => [line]), long: true },
    {
      title: "Journal",
      head: ["Time", "Step", "Event"],
      rows: report.journal.map((event) => [clock(event.time), event.step, event.beat]),
      long: true,
    },
    ...(comparison.length === 0
      ? []
      : [{ title: "Last comparison", head: ["Result"], rows: comparison.map((line) => [line]) }]),
  ];
}

/** Formats a duration such as "12.3 s". Returns "not measured" for NaN. */
export function seconds(value: number): string {
  return Number.isFinite(value) ? `${value.toFixed(1)} s` : "not measured";
}

/** Formats a number such as "12,345". Returns "not measured" for NaN. */
export function count(value: number): string {
  return Number.isFinite(value) ? value.toLocaleString("en-US") : "not measured";
}

/**
 * Formats a timestamp as the time of day in UTC, to a tenth of a second. Any other text is returned
 * unchanged.
 */
function clock(time: string): string {
  const ms = Date.parse(time);
  return Number.isNaN(ms) ? time : `${new Date(ms).toISOString().slice(11, 21)} UTC`;
}

function text(value: number | boolean | string | readonly string[]): string {
  if (typeof value === "boolean") return value ? "yes" : "no";
  return typeof value === "number" ? count(value) : [value].flat().join("; ");
}
