import { cpus, totalmem } from "node:os";
import { programVersion } from "../../components/config/programVersion.ts";
import { availability, longestOutage, summarise, type LoadLog } from "../load/loadLog.ts";
import type { SourceParts } from "../source/sourceParts.ts";
import type { StageFailed, StageRun } from "../pulumi/runStages.ts";
import type { RehearsalOptions } from "../options/options.ts";
import { finalServers } from "../options/lastStage.ts";
import { REHEARSED_METHODS } from "../options/rehearsedMethod.ts";
import { spellCount } from "../objects/names.ts";
import { partOf } from "../tools/toolList.ts";
import { commandPlugin, kubernetesPlugin } from "../tools/tools.ts";
import { measuresOf } from "./measures.ts";
import { standInsOf, type UsedParts } from "./standIns.ts";
import type { RunReport } from "./runReport.ts";
import type { Claim } from "../claims/claim.ts";
import { failedByStage, hasPlannedOutages } from "../claims/unnoticedClaim.ts";
import { stagesClaim } from "../claims/runClaims.ts";
import { omittedClaims } from "./omittedClaims.ts";
import { storageName } from "../../components/sources/sourceKinds.ts";

/** The fields of the report that are known when the run begins. */
export type RunFacts = Pick<
  RunReport,
  | "title"
  | "startedAt"
  | "keys"
  | "seed"
  | "machine"
  | "standIns"
  | "versions"
  | "like"
  | "cluster"
  | "notChecked"
  | "hasPlannedOutages"
>;

/**
 * Builds the report of a run in which a stage failed. It contains what was observed until then, and marks the
 * rest as not checked.
 */
export function failedReport(run: {
  readonly facts: RunFacts;
  readonly failed: StageFailed;
  /** The log of the client load. Absent if no client ran. */
  readonly load?: LoadLog;
  readonly journal: RunReport["journal"];
}): RunReport {
  const { failed, ...known } = run;
  const report = bareReport({
    ...known,
    passed: failed.before,
    claims: [stagesClaim(failed.before, failed)],
  });
  return { ...report, failure: { stage: failed.stage, causes: failed.message.split("\n") } };
}

/**
 * Builds a report from only the stages, the assertions, the journal and the client load. The other fields are
 * marked as not checked.
 */
export function bareReport(run: {
  readonly facts: RunFacts;
  readonly passed: readonly StageRun[];
  readonly claims: readonly Claim[];
  /** The log of the client load. Absent if no client ran. */
  readonly load?: LoadLog;
  readonly journal: RunReport["journal"];
}): RunReport {
  const { facts, passed, claims, load = { prefix: "", attempts: [] }, journal } = run;
  const outage = longestOutage(load);
  const summary = summarise(load);
  const failed = failedByStage(load, [...passed, ...afterLast(passed)]);
  // Without any request from the client, there is no outage to report.
  const measured = outage.lengthMs > 0;
  // Stage harden begins after this client has stopped, and a run of several stages may include the cutover.
  const hasOwnCount = ({ startedAt, previewSeconds }: Pick<StageRun, "startedAt" | "previewSeconds">) =>
    Date.parse(startedAt) < (load.attempts.at(-1)?.endMs ?? 0) && !Number.isNaN(previewSeconds);
  return {
    ...facts,
    endedAt: new Date().toISOString(),
    claims,
    measures: measuresOf(passed),
    stages: passed.map(({ gate: _gate, lookSeconds: _look, ...stage }, at) => ({
      ...stage,
      failedRequests: hasOwnCount(stage) ? failed[at]! : NaN,
    })),
    gate: passed.flatMap((stage) => [`stage ${stage.name}`, ...stage.gate]),
    peers: [],
    clusterId: { before: "not checked", after: "not checked" },
    inventory: {},
    manifest: { entries: NaN, digest: "not checked", seconds: NaN, keysPerSecond: NaN },
    outage: {
      longestMs: measured ? outage.lengthMs : NaN,
      from: measured ? new Date(outage.startMs).toISOString() : "not measured",
      to: measured ? new Date(outage.endMs).toISOString() : "not measured",
      acknowledged: summary.acknowledged,
      failedWrites: summary.failedWrites,
      lost: NaN,
      wrong: NaN,
    },
    availability: availability(load),
    failoverSeconds: NaN,
    journal,
  };
}

/**
 * Returns a placeholder stage that starts when the last passed stage ended, so that later failed requests are
 * not attributed to the passed stage.
 */
function afterLast(passed: readonly StageRun[]): StageRun[] {
  return passed.slice(-1).map((last) => ({ ...last, startedAt: last.endedAt }));
}

export function runFacts(
  options: RehearsalOptions,
  { openbao, madeBy, chart }: SourceParts,
  startedAt: string,
  who: Pick<UsedParts, "helmController" | "argoCd">,
): RunFacts {
  const target =
    options.endsRolledBack === true ? "Raft and back" : spellCount(finalServers(options), "Raft node");
  return {
    title: `OpenBao: ${REHEARSED_METHODS[options.method].startsFrom ?? storageName(options.storage)} to ${target}, rehearsal`,
    startedAt,
    keys: options.keys,
    seed: options.seed,
    notChecked: omittedClaims(options),
    hasPlannedOutages: hasPlannedOutages(options),
    versions: {
      "openbao-raft-migration": programVersion(),
      openbao: openbao.version,
      ...(madeBy !== undefined && { "the OpenBao that made the store": madeBy.version }),
      chart: chart.version,
      ...(who.argoCd === "real" && { "Argo CD": partOf("argocd").version }),
      node: process.version,
    },
    machine: `${cpus().length} cores, ${Math.round(totalmem() / 2 ** 30)} GiB`,
    standIns: standInsOf({
      options,
      commandPlugin: commandPlugin(),
      kubernetesPlugin: kubernetesPlugin(),
      ...who,
      ownChart: chart.standIn,
      openbao: openbao.version,
    }),
  };
}

export function eventsOf(journal: RunReport["journal"]): RunReport["journal"] {
  return journal.map(({ time, step, beat }) => ({ time, step, beat }));
}
