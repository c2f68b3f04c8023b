// The last screen of a failed rehearsal: what failed and why, that production is not affected, and where to read more.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { clean } from "../../components/text/text.ts";
import { prose } from "../../components/text/prose.ts";
import { decisiveClaims } from "../claims/claim.ts";
import type { ClusterLogs, RunReport } from "./runReport.ts";

/**
 * Returns why the rehearsal failed: the causes of the failed stage, or else each assertion that does not
 * hold.
 */
export function causesOf({ claims, failure }: Pick<RunReport, "claims" | "failure">): readonly string[] {
  const broken = decisiveClaims(claims).filter(({ holds }) => !holds);
  return failure?.causes ?? broken.map(({ claim, seen }) => `Expected: ${claim}. Found: ${seen}`);
}

export function failureScreen(
  { stage, causes }: { readonly stage?: string | undefined; readonly causes: readonly string[] },
  logs: ClusterLogs | undefined,
  runDir: string,
): string {
  const places = [
    ["Report", join(runDir, "report.html")],
    ["Pod logs and events", logs?.folder],
    ["Pulumi's output", join(runDir, "pulumi.log")],
  ].filter(([, path]) => path !== undefined && existsSync(path));
  const lines = [...causes, ...(logs?.notes ?? [])].flatMap((text) => text.split("\n"));
  return [
    "",
    `The rehearsal failed${stage === undefined ? "" : ` in stage ${stage}`}:`,
    ...lines.flatMap((line) => prose(clean(line, 2000), "  ")),
    "",
    ...prose(
      "This happened to the rehearsal's own OpenBao, with generated secrets. Your server was not changed, and there is " +
        "nothing to roll back. When the cause is fixed, run the same command again; it starts from the beginning.",
    ),
    "",
    ...places.flatMap(([what, path]) => [`${what}:`, `  ${path}`]),
  ].join("\n");
}
