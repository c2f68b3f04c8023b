import { readJournal } from "../../components/cluster/journal.ts";
import { errorsClaim } from "../claims/runClaims.ts";
import { loadLogs, rehearsalLoad, startLoad } from "../load/clientLoad.ts";
import type { LoadLog } from "../load/loadLog.ts";
import { prepareServerInUse } from "../load/serverInUse.ts";
import { withServer } from "../cluster/servers.ts";
import { baoSession } from "../source/baoSession.ts";
import { readSourceRootToken } from "../source/tokens.ts";
import { loseStore, saveSourceSnapshot } from "./restore.ts";
import { changedNothing, runStages, StageFailed, type StageRun } from "../pulumi/runStages.ts";
import { ArgoCdReview } from "../claims/argoCdReview.ts";
import type { Claim } from "../claims/claim.ts";
import { identityTokenClaim } from "../claims/identityTokenClaim.ts";
import { roundsClaim } from "../claims/roundsClaim.ts";
import { failCutover } from "./failedCutover.ts";
import { rehearseHarden } from "./harden.ts";
import { observeOutcome } from "../claims/outcome.ts";
import { REHEARSED_METHODS } from "../options/rehearsedMethod.ts";
import { eventsOf, failedReport } from "../report/failedReport.ts";
import { movedReport } from "../report/movedReport.ts";
import { leakClaim } from "../claims/leaks/leakClaim.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { rehearseFailures } from "./serverFailures.ts";
import { checkCiphertexts } from "./ciphertexts.ts";
import { checkApiAuditDevice, checkUserFiles } from "./untidySource.ts";
import type { Rehearsal } from "./setUp.ts";
import { KeepingRollback } from "./rollback.ts";
import { rolledBackReport } from "./rolledBack.ts";
import type { RunReport } from "../report/runReport.ts";
import { claimsAfterMove } from "../claims/claimsAfterMove.ts";
import { expectsNoFailedRequests, unnoticedClaim } from "../claims/unnoticedClaim.ts";
import type { PulumiRun } from "../pulumi/pulumiStack.ts";

/**
 * Rehearses a migration that keeps the content (every migration method except reseed, which starts with an
 * empty store) under client load, followed by failures of single servers, and by the
 * replacement of the unseal key (stage harden) if requested.
 */
export async function rehearseMigrate(run: Rehearsal): Promise<RunReport> {
  const { options, kube, runDir, stack, facts, outside } = run;
  const isRestored = REHEARSED_METHODS[options.method].fromSnapshotFile;
  const sourceId = isRestored ? await saveSourceSnapshot(kube, runDir, options) : undefined;
  const { stages, noChange, load, failed, rollbackHooks, undoClaims } = await migrateUnderLoad(run);
  if (failed !== undefined) return await reportFailure(run, failed, load);
  if (options.endsRolledBack === true) {
    const claims = [...(rollbackHooks?.claims ?? []), ...undoClaims];
    return await rolledBackReport(run, { stages, noChange, load, claims });
  }

  const outcome = await observeOutcome(kube, loadLogs(runDir), run.content, options, sourceId);
  const decrypted = await checkCiphertexts(run, "after the migration");
  await rollbackHooks?.end();
  const landed = await claimsAfterMove(run, load, outcome.journal);
  const untidy = [
    ...(await checkUserFiles(run, options.cleanup ? "after the cleanup" : "after the migration")),
    ...(await checkApiAuditDevice(run)),
  ];
  // The failures come before stage harden, after which the old key shares unseal no server.
  const failures = await rehearseFailures(run);

  const hardened = await rehearseHarden(run);
  run.pgpHolders?.stopAgents();
  if (hardened.failed !== undefined) return await reportFailure(run, hardened.failed, load);

  const recovery = [...outside.recovery, ...hardened.keys];
  const isStraight =
    !options.kill && !options.failedCutover && options.rollback === undefined && !options.rollbackMode;
  const moreClaims = [
    decrypted,
    identityTokenClaim(load, "after the migration", outcome.journal),
    ...(run.keyHolders !== undefined && isStraight
      ? [roundsClaim(run.keyHolders.rounds, options.replicas, outcome.journal)]
      : []),
    ...(rollbackHooks?.claims ?? []),
    ...undoClaims,
    ...(expectsNoFailedRequests(options) ? [unnoticedClaim(load, stages)] : []),
    ...landed,
    ...untidy,
    ...failures.claims,
    ...hardened.claims,
    errorsClaim(stack.errors),
    await leakClaim(kube, runDir, options.context === undefined, { ...outside, recovery }),
  ];
  const { evidence } = await stack.outputs();
  const all = [...stages, ...hardened.stages];
  const report = movedReport({ options, facts, stages: all, outcome, load, noChange, evidence, moreClaims });
  return { ...report, notChecked: [...(report.notChecked ?? []), ...failures.notChecked] };
}

/** Runs every stage and then a second `pulumi up`, while a client writes. */
async function migrateUnderLoad(run: Rehearsal): Promise<{
  stages: StageRun[];
  noChange: boolean;
  load: LoadLog;
  failed: StageFailed | undefined;
  rollbackHooks: KeepingRollback | undefined;
  undoClaims: Claim[];
}> {
  const { options, kube, runDir, stack, keyHolders, review, log } = run;
  // The other migration methods have no verified copy, so their comparisons take a deleted item for a lost one.
  const deletes = REHEARSED_METHODS[options.method].copiesEntries;
  if (deletes) {
    const token = await readSourceRootToken(kube);
    await withServer(kube, options, (bao) => prepareServerInUse(baoSession(bao, token)));
  }
  const running = await startLoad(runDir, { ...rehearsalLoad(kube, options), deletes });
  log(`client load is writing${deletes ? ", deleting and recreating, under rate limit quotas" : ""}`);
  const rollbackHooks = options.rollbackMode && new KeepingRollback(run, options.rollbackMode, running.file);
  const stages: StageRun[] = [];
  const undoClaims: Claim[] = [];
  let load: LoadLog;
  let noChange = false;
  let failed: StageFailed | undefined;
  try {
    if (options.lost) await loseStore(kube, options);
    await rollbackHooks?.prepare();
    const rolledBack = async () => {
      undoClaims.push(...(await checkUserFiles(run, "after the rollback")));
      // After a rollback to a node that was not the source, the migration is still under way, and automatic sync stays off.
      const isAsBefore = options.rollbackMode !== "one-node" || REHEARSED_METHODS[options.method].keepsStore;
      if (review instanceof ArgoCdReview && isAsBefore) await review.rolledBack();
    };
    if (options.failedCutover) {
      const before = await runStages(stack, kube, { ...options, kill: false, until: "backup" }, log);
      const { claim, rollback } = await failCutover(run, before, running.file);
      undoClaims.push(claim);
      stages.push(...before, rollback);
      await rolledBack();
    }
    const merge = review && ((held: PulumiRun) => review.merge(held));
    stages.push(
      ...(await runStages(stack, kube, { ...options, keyHolders, rollbackHooks, rolledBack }, log, merge)),
    );
    noChange = changedNothing(await stack.up());
    log(`second pulumi up: ${noChange ? "no change" : "CHANGES"}`);
  } catch (error) {
    if (!(error instanceof StageFailed)) throw error;
    failed = error;
  } finally {
    await run.merger?.stop();
    load = await running.stop();
  }
  return { stages, noChange, load, failed, rollbackHooks, undoClaims };
}

async function reportFailure(
  { kube, facts }: Rehearsal,
  failed: StageFailed,
  load: LoadLog,
): Promise<RunReport> {
  // If the journal cannot be read, the report must still name the failed stage.
  const journal = eventsOf(await readJournal(kube, SOURCE_NAMESPACE).catch(() => []));
  return failedReport({ facts, failed, load, journal });
}
