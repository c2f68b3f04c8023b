import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { mkdir, writeFile } from "node:fs/promises";
import { verdict, type RunReport } from "./runReport.ts";
import { htmlReport } from "./htmlReport.ts";
import { markdownReport } from "./reportTables.ts";
import { resultOf } from "../claims/claim.ts";
import { failedOutsideCutover } from "./failedRequests.ts";

/** Writes the report and logs its verdict. @returns the exit code */
export async function finishRun(
  report: RunReport,
  runDir: string,
  log: (line: string) => void,
): Promise<number> {
  writeFileSync(join(runDir, "report.json"), JSON.stringify(report), { mode: 0o600 });
  const paths = await writeReport(report, runDir);
  // If a stage failed, nothing else was checked, and the failure screen shows the cause.
  if (report.failure === undefined) {
    const missed = report.claims.filter(({ holds }) => !holds);
    log(
      `${report.claims.length - missed.length} of ${report.claims.length} checks hold; the report lists them`,
    );
    for (const claim of missed) log(`${resultOf(claim)}: ${claim.claim} (${claim.seen})`);
    for (const { what, seen, aim } of report.measures ?? []) log(`measured: ${what} ${seen} (aim: ${aim})`);
    for (const line of report.notChecked ?? []) log(`not checked: ${line}`);
  }
  log(`rehearsal ${verdict(report)}; report: ${paths.markdown} and ${paths.html}`);
  const failed = failedOutsideCutover(report);
  if (failed !== undefined) log(`failed requests outside the cutover: ${failed.text}`);
  return verdict(report) === "passed" ? 0 : 1;
}

/**
 * Writes `report.md` and `report.html` into `dir`, creating the folder if needed, and returns their paths.
 */
export async function writeReport(
  report: RunReport,
  dir: string,
): Promise<{ markdown: string; html: string }> {
  await mkdir(dir, { recursive: true });
  const paths = { markdown: join(dir, "report.md"), html: join(dir, "report.html") };
  await writeFile(paths.markdown, markdownReport(report), { mode: 0o600 });
  await writeFile(paths.html, htmlReport(report), { mode: 0o600 });
  return paths;
}
