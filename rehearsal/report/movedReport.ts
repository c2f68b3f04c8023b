import { closingLines, lastComparisonLine } from "../../components/cli/report/lastComparison.ts";
import { MIGRATION_METHODS } from "../../components/config/migrationMethod.ts";
import type { LoadLog } from "../load/loadLog.ts";
import type { StageRun } from "../pulumi/runStages.ts";
import type { RehearsalOptions } from "../options/options.ts";
import { lastComparison, outcomeClaims, recordedFacts, type Outcome } from "../claims/outcome.ts";
import type { Claim } from "../claims/claim.ts";
import { eventsOf, type RunFacts, bareReport } from "./failedReport.ts";
import { stagesClaim } from "../claims/runClaims.ts";
import type { RunReport } from "./runReport.ts";

interface ReportInputs {
  readonly options: RehearsalOptions;
  readonly facts: RunFacts;
  readonly stages: readonly StageRun[];
  readonly outcome: Outcome;
  readonly load: LoadLog;
  readonly noChange: boolean;
  /** The stack output `evidence`, which tells a production stack which stages this rehearsal passed. */
  readonly evidence: unknown;
  readonly moreClaims: readonly Claim[];
}

/** Builds the report of a migration that completed every stage. */
export function movedReport({
  options,
  facts,
  stages,
  outcome,
  load,
  noChange,
  evidence,
  moreClaims,
}: ReportInputs): RunReport {
  const carryFacts = recordedFacts(outcome, "carry");
  const inventory = recordedFacts(outcome, `inventory-${MIGRATION_METHODS[options.method].comparedWith}`);
  const seconds = Number(carryFacts.copySeconds);
  const claims = [
    stagesClaim(stages),
    ...outcomeClaims(outcome, load, noChange, evidence, options.method, options.seal),
    ...moreClaims,
  ];
  const bare = bareReport({ facts, passed: stages, claims, load, journal: eventsOf(outcome.journal) });
  return {
    ...bare,
    versions: { ...facts.versions, openbao: String(inventory.version ?? "?") },
    peers: outcome.peers.map((peer) => ({ ...peer })),
    clusterId: {
      before: String(outcome.sourceId ?? inventory.clusterId ?? "?"),
      after: outcome.clusterIds.join(", "),
    },
    inventory: lastComparison(outcome) as RunReport["inventory"],
    comparison: closingLines(outcome.journal).slice(0, -1),
    lastLine: lastComparisonLine(outcome.journal),
    manifest: {
      entries: Number(carryFacts.entries),
      digest: String(carryFacts.manifest ?? "not measured"),
      seconds,
      keysPerSecond: Math.round(Number(carryFacts.copied) / Math.max(1, seconds)),
    },
    outage: {
      ...bare.outage,
      lost: outcome.acknowledged.lost.length,
      ...(outcome.givenUp && { givenUp: outcome.givenUp.expected.length }),
      wrong: outcome.acknowledged.wrong.length,
    },
    failoverSeconds: Number(recordedFacts(outcome, "failover-drill").seconds),
  };
}
