import { readJournal } from "../../components/cluster/journal.ts";
import type { Claim } from "../claims/claim.ts";
import { identityTokenClaim } from "../claims/identityTokenClaim.ts";
import { leakClaim } from "../claims/leaks/leakClaim.ts";
import { generatedContentClaim } from "../claims/outcome.ts";
import { readsClaim } from "../claims/readsClaim.ts";
import { errorsClaim, noChangeClaim, stagesClaim } from "../claims/runClaims.ts";
import { withServer } from "../cluster/servers.ts";
import type { LoadLog } from "../load/loadLog.ts";
import { verifyAcknowledged } from "../load/verifyAcknowledged.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import type { StageRun } from "../pulumi/runStages.ts";
import { bareReport, eventsOf } from "../report/failedReport.ts";
import type { RunReport } from "../report/runReport.ts";
import { readSourceRootToken } from "../source/tokens.ts";
import { verifySource } from "../source/verifySource.ts";
import { checkCiphertexts } from "./ciphertexts.ts";
import type { Rehearsal } from "./setUp.ts";

interface RolledBack {
  /** The runs, of which the rollback is the last. */
  readonly stages: readonly StageRun[];
  readonly noChange: boolean;
  readonly load: LoadLog;
  /** The claims that were checked just before and just after the rollback. */
  readonly claims: readonly Claim[];
}

/** Checks the source server, and builds the report of a rehearsal that ends with its rollback. */
export async function rolledBackReport(
  run: Rehearsal,
  { stages, noChange, load, claims: ofRollback }: RolledBack,
): Promise<RunReport> {
  const { options, kube, runDir, stack, facts, content, outside } = run;
  const token = await readSourceRootToken(kube);
  const { lost, wrong, differences } = await withServer(kube, options, async (bao) => ({
    ...(await verifyAcknowledged(bao, token, load)),
    differences: await verifySource(bao, token, content),
  }));
  const entries = await readJournal(kube, SOURCE_NAMESPACE);
  const claims = [
    stagesClaim(stages),
    ...ofRollback,
    servedAgainClaim(load, Date.parse(stages.at(-1)?.endedAt ?? "")),
    generatedContentClaim(differences),
    readsClaim(load, {}),
    await checkCiphertexts(run, "after the rollback"),
    identityTokenClaim(load, "after the rollback", entries),
    noChangeClaim(noChange),
    errorsClaim(stack.errors),
    await leakClaim(kube, runDir, options.context === undefined, outside),
  ];
  const journal = eventsOf(entries);
  const report = bareReport({ facts, passed: stages, claims, load, journal });
  return { ...report, outage: { ...report.outage, lost: lost.length, wrong: wrong.length } };
}

/** The other checks reach the pod by its name, so only the client would notice a Service without endpoints. */
function servedAgainClaim({ attempts }: LoadLog, sinceMs: number): Claim {
  const answered = attempts.filter(({ ok, startMs }) => ok && startMs > sinceMs);
  const writes = answered.filter(({ op }) => op === "write").length;
  const reads = answered.length - writes;
  return {
    claim: "after the rollback, the client is served again",
    holds: writes > 0 && reads > 0,
    seen: `${writes} writes and ${reads} reads succeeded`,
  };
}
