// Measures how long a whole migration takes. It runs the default rehearsal of a checkout, which migrates 1,000
// KV secrets under client load, and reads the times of its stages from its report.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { trackRun } from "../pulumi/pulumiRuns.ts";
import type { RunReport } from "../report/runReport.ts";

/** The project's goal for a whole migration, from the first preview to the end of stage land. */
const GOAL_SECONDS = 180;
const REHEARSAL_TIMEOUT_MS = 3_600_000;

/** The parts of a rehearsal's report that have its times. */
export interface TimedMigration {
  readonly stages: readonly Pick<RunReport["stages"][number], "name" | "previewSeconds" | "upSeconds">[];
  readonly outage: Pick<RunReport["outage"], "longestMs">;
}

/**
 * Runs the default rehearsal of `checkout` on the throw-away cluster.
 * @throws Error if the rehearsal fails
 */
export async function rehearseIn(checkout: string, flags: readonly string[]): Promise<TimedMigration> {
  const child = spawn(process.execPath, ["rehearsal/rehearse.ts", ...flags], {
    cwd: checkout,
    stdio: ["ignore", "pipe", "pipe"],
    detached: true,
    timeout: REHEARSAL_TIMEOUT_MS,
  });
  trackRun(child);
  let output = "";
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding("utf8").on("data", (text: string) => (output += text));
  await once(child, "close");
  const runDir = /run folder: (.*)/.exec(output)?.[1];
  if (child.exitCode !== 0 || runDir === undefined)
    throw new Error(`The rehearsal in ${checkout} failed. Its output ends with:\n${output.slice(-2000)}`);
  return JSON.parse(readFileSync(join(runDir, "report.json"), "utf8")) as RunReport;
}

/** Returns the time of all previews and updates. The rehearsal's own checks between the stages do not count. */
export function totalSeconds({ stages }: Pick<TimedMigration, "stages">): number {
  return stages.reduce((sum, { previewSeconds, upSeconds }) => sum + previewSeconds + upSeconds, 0);
}

/**
 * Formats the results as a Markdown table with one row for each run, followed by the median.
 * @param other a run of the other version of the program (`--beside`)
 */
export function wholeMigrationTable(runs: readonly TimedMigration[], other?: TimedMigration): string {
  const stages = runs[0]?.stages.map(({ name }) => `${name} s`) ?? [];
  const header = ["run", "previews s", ...stages, "whole migration s", "outage s"];
  const rows = [
    header,
    header.map(() => "---"),
    ...runs.map((run, index) => [String(index + 1), ...timeCells(run)]),
    ...(other === undefined ? [] : [["other version", ...timeCells(other)]]),
  ];
  const totals = runs.map(totalSeconds).sort((a, b) => a - b);
  const median = totals[Math.floor(totals.length / 2)] ?? NaN;
  const ratio =
    other === undefined
      ? ""
      : ` That is ${(median / totalSeconds(other)).toFixed(2)} of the other version's time.`;
  return [
    ...rows.map((cells) => `| ${cells.join(" | ")} |`),
    `The median migration took ${median.toFixed(0)} s; the goal is ${GOAL_SECONDS} s.${ratio}`,
  ].join("\n");
}

function timeCells(run: TimedMigration): string[] {
  const previews = run.stages.reduce((sum, { previewSeconds }) => sum + previewSeconds, 0);
  const updates = run.stages.map(({ upSeconds }) => upSeconds);
  return [previews, ...updates, totalSeconds(run), run.outage.longestMs / 1000].map((seconds) =>
    seconds.toFixed(1),
  );
}
