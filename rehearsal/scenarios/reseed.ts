import { closingLines, lastComparisonLine } from "../../components/cli/report/lastComparison.ts";
import { readJournal } from "../../components/cluster/journal.ts";
import { readKeySecret } from "../../components/openbao/keys/keySecret.ts";
import { unreviewedClaims } from "../claims/driftClaims.ts";
import { errorsClaim, stagesClaim } from "../claims/runClaims.ts";
import { abandonedStorageClaims } from "../claims/fileStorageClaim.ts";
import { leakClaim } from "../claims/leaks/leakClaim.ts";
import { changedNothing, runStages, StageFailed, type StageRun } from "../pulumi/runStages.ts";
import type { Claim } from "../claims/claim.ts";
import { bareReport, eventsOf, failedReport } from "../report/failedReport.ts";
import type { RunReport } from "../report/runReport.ts";
import { KEY_SECRET } from "../objects/names.ts";
import { installReseedJob } from "../source/reseedJob.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { clusterIdOf, withServer } from "../cluster/servers.ts";
import { rollbackClaim } from "../claims/rollbackClaim.ts";
import { claimsOfReseed, keysInGitClaim } from "../claims/reseedClaims.ts";
import type { Rehearsal } from "./setUp.ts";

/**
 * Rehearses the migration method reseed, which discards the old store and lets the user's Jobs fill a new,
 * empty one. There is no client load, because the client's token would be discarded with the old store.
 */
export async function rehearseReseed(run: Rehearsal): Promise<RunReport> {
  const { options, kube, checkout } = run;
  const throwAway = options.context === undefined;
  await installReseedJob(kube, options.names, run.image);
  const before = await readKeySecret(kube, SOURCE_NAMESPACE, KEY_SECRET);
  const oldCluster = await withServer(kube, { names: options.names }, clusterIdOf);
  return await reseedReport(run, async (noChange) => [
    ...(await claimsOfReseed(kube, before, oldCluster, noChange, options)),
    ...(await unreviewedClaims(kube, checkout, options)),
    ...(options.storage === "file" && throwAway ? await abandonedStorageClaims(kube, options.names) : []),
    ...(options.rollback === undefined ? [] : [rollbackClaim(await readJournal(kube, SOURCE_NAMESPACE))]),
    errorsClaim(run.stack.errors),
    await leakClaim(kube, run.runDir, throwAway),
    ...(options.sops ? [await keysInGitClaim(kube, checkout)] : []),
  ]);
}

/**
 * Runs the stages and builds the report. A failed stage, or a new store that cannot be inspected, is reported
 * as an assertion that does not hold.
 */
export async function reseedReport(
  { options, kube, stack, facts, log }: Pick<Rehearsal, "options" | "kube" | "stack" | "facts" | "log">,
  claimsOf: (noChange: boolean) => Promise<Claim[]>,
): Promise<RunReport> {
  let passed: readonly StageRun[] = [];
  let failed: StageFailed | undefined;
  let claims: Claim[] = [];
  try {
    passed = await runStages(stack, kube, options, log);
  } catch (error) {
    if (!(error instanceof StageFailed)) throw error;
    failed = error;
  }
  if (failed === undefined)
    claims = await claimsOf(changedNothing(await stack.up())).catch((error: unknown) => [
      {
        claim: "the new store could be inspected",
        holds: false,
        seen: error instanceof Error ? error.message : String(error),
      },
    ]);
  // If the journal cannot be read, the report must still show how far the run got.
  const journal = await readJournal(kube, SOURCE_NAMESPACE).catch(() => []);
  if (failed !== undefined) return failedReport({ facts, failed, journal: eventsOf(journal) });
  const all = [stagesClaim(passed), ...claims];
  const report = bareReport({ facts, passed, claims: all, journal: eventsOf(journal) });
  const notChecked = [
    ...(report.notChecked ?? []),
    "that clients survive the failure of a server (a reseed has no client)",
  ];
  return {
    ...report,
    notChecked,
    comparison: closingLines(journal).slice(0, -1),
    lastLine: lastComparisonLine(journal),
  };
}
