import { ONLY_FOR_MIGRATED_SERVERS } from "../chart/modes.ts";
import { deliveryOf } from "../release/deliveryOf.ts";
import { amount } from "../text/text.ts";
import { describeSharing, type SharedFile } from "./sharedFiles.ts";
import type { ReleaseName } from "../release/release.ts";
import { markdownCode, markdownText } from "../text/markdown.ts";
import type { StepRecords } from "../cluster/stepRecords.ts";

/** The input for the text of the pull request. */
export interface PullRequest {
  readonly release: string;
  readonly namespace: string;
  readonly branch: string;
  readonly replicas: number;
  /** Who applies the chart. @default "flux" */
  readonly delivery?: ReleaseName["delivery"];
  /** The subjects of the commits, oldest first. */
  readonly themes: readonly string[];
  readonly files: readonly string[];
  /** The changed files that other clusters read too. @default none */
  readonly shared?: readonly SharedFile[] | "unknown";
  /** The journal of the migration. It contains no secrets. */
  readonly journal: StepRecords;
}

/**
 * Returns the title and body of the pull request in Markdown, ready to paste. The same journal always gives
 * the same text.
 */
export function pullRequestText(request: PullRequest): string {
  const { release, namespace, branch, replicas, themes, files } = request;
  const { why, merge } = deliveryOf(request).pullRequest;
  return [
    `# Run OpenBao ${markdownCode(`${namespace}/${release}`)} on Raft with ${amount(replicas, "node")}`,
    "",
    ...otherReadersSection(request.shared ?? []),
    ...why,
    "",
    "## Changes",
    "",
    ...themes.map((theme) => `- ${markdownText(theme)}`),
    "",
    ...files.map((file) => `- ${markdownCode(file)}`),
    "",
    ...verifiedSection(request.journal),
    "## Merging",
    "",
    ...merge(markdownCode(branch)),
    "",
    `${ONLY_FOR_MIGRATED_SERVERS} This program cannot see who reads these files from another repository or a pipeline.`,
    "",
    "**Do not revert this to roll back.** With the old values the server would start on the old store, where everything",
    "written since the migration is missing. To roll back, ask the people who ran the migration. The old store, its",
    "volume and the key Secret are unchanged.",
    "",
  ].join("\n");
}

function otherReadersSection(shared: readonly SharedFile[] | "unknown"): string[] {
  if (shared.length === 0) return [];
  return [
    ...(shared === "unknown"
      ? ["**The search for other clusters that read these files has failed.**"]
      : [
          "**This changes other clusters, too.**",
          "",
          ...describeSharing(shared, markdownCode).map((line) => `- ${line}.`),
        ]),
    "",
    "Merge it only if each other reader is disposable or has been migrated.",
    "",
  ];
}

/** Summarises the main checks. It takes only numbers from the journal, whose texts may name a secret. */
function verifiedSection(migration: StepRecords): string[] {
  const entries = migration.step("carry").result?.observed.entries;
  const restarted = migration.step("restart-nodes").result?.observed.restarted;
  const results = [
    typeof entries === "number" &&
      `All ${entries.toLocaleString("en")} storage entries were copied to Raft, and compared with the originals.`,
    migration.step("failover-drill").result?.observed.to !== undefined &&
      "Another server took over when the leader stepped down.",
    typeof restarted === "number" &&
      restarted > 0 &&
      `${amount(restarted, "server")} came back after a restart with these values.`,
  ].flatMap((result) => (result === false ? [] : [`- ${result}`]));
  return results.length === 0 ? [] : ["## What was verified", "", ...results, ""];
}
