import { STAGES, type MigrationConfig, reaches, type Stage } from "../../../config/configSchema.ts";
import { type Evidence, passedId } from "../../../run/evidence/evidence.ts";
import { planDifferences, planDigest } from "../../../run/evidence/planDigest.ts";
import { REHEARSAL_LABEL } from "../../../run/evidence/rehearsalLabel.ts";
import { countsForVersion } from "../../../run/evidence/testBuild.ts";
import {
  fail,
  failIfAny,
  notApplicable,
  pass,
  judgeObserved,
  judgeExisting,
  type Check,
  type Judgement,
} from "../check.ts";
import { timeOf } from "../../../cluster/fields.ts";
import { valueOr } from "../../read/observed.ts";
import { chartOfRange, planPartsOf, unresolved } from "../../derived/planParts.ts";
import {
  cutoverIsUnderWay,
  isDataMigrated,
  observedStage,
  replicasAreUnderWay,
  migrationIn,
  recordsIn,
} from "../../derived/progress.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { docsPath, own, removeConfig } from "../../../config/commands.ts";
import { waive } from "../../waivers.ts";
import { rehearsesHarden } from "../../derived/rehearsableHarden.ts";
import { unsealMethodIn } from "../../derived/seal.ts";
import { isDone } from "../../../run/state/migrationState.ts";
import type { StepEntry } from "../../../cluster/stepRecords.ts";

const HOUR_MS = 3_600_000;
/** How far the clocks of the rehearsal's machine and this machine may differ (F60). */
const CLOCK_TOLERANCE_MS = 600_000;

/**
 * Checks that the same migration plan has already succeeded in a rehearsal: a practice run on a throw-away
 * cluster.
 */
export const rehearsalChecks: readonly Check[] = [
  // See docs/adr/0005-evidence-and-bound-plans.md.
  {
    id: "rehearsal-evidence",
    stage: "every",
    hazard: {
      ids: ["F64", "F66"],
      loss: "a migration that was never rehearsed runs on the only copy of your secrets",
    },
    severity: "block",
    waivable: true,
    skippedInOutage: true,
    examines: `the record of a passed rehearsal, which is the file rehearsal.STACK.evidence.json or the output "evidence" of the stack in rehearsal.stack, compared with this migration's plan. With rehearsal.throwAway, the namespace's label ${REHEARSAL_LABEL} instead`,
    judge: (state, config) => {
      const expected = `each stage up to ${config.stage} passed in a rehearsal with this plan, at most ${config.rehearsal.maxAgeHours} h ago`;
      return judgeObserved(state.rehearsal, expected, (view) => {
        // An earlier run was allowed to start the cutover, so this run must be allowed to finish it.
        if (cutoverIsUnderWay(state)) return notApplicable("the cutover is in progress");
        if (replicasAreUnderWay(state)) return notApplicable("the replicas are being added");
        // The record of the passed rehearsal may become too old while the user's Git changes are in review.
        // That must not block the run, because the HelmRelease stays suspended until stage land ends.
        if (hasWrittenToGit(state))
          return notApplicable("stage land has written its changes to Git, and they wait to be merged");
        // If no policy blocks the ports, stage network looks done even though nothing has run yet.
        const hasRun = isDataMigrated(state) || migrationIn(state).count > 0;
        const observed = hasRun ? observedStage(state) : "none";
        const remaining = STAGES.filter((stage) => reaches(config.stage, stage) && !isDone(observed, stage));
        if (remaining.length === 0) return notApplicable(`stage ${config.stage} is done`);
        const accepted = acceptedEarlier(state, config);
        const due = remaining.filter((stage) => !accepted.includes(stage));
        if (due.length === 0)
          return pass("an earlier run of this migration was allowed to go this far", expected);
        if (view === undefined) return judgeThrowAway(state, config);
        const needed = due.filter(
          (stage) => stage !== "harden" || rehearsesHarden(config, unsealMethodIn(state, config)),
        );
        if (needed.length === 0) return notApplicable("a rehearsal cannot run stage harden for this server");
        if ("fault" in view) return fail(view.fault, expected);
        const { evidence } = view;
        const source = "file" in view ? view.file : `stack ${view.stack}`;
        if (evidence.runId === valueOr(state.runId, undefined)) {
          return fail(
            `run ${evidence.runId} of ${source} was made on this same cluster, so it is not a rehearsal`,
            expected,
          );
        }
        const findings = needed.flatMap((stage) => stageProblems(evidence, stage, state, config));
        const good = `run ${evidence.runId} of ${source}: ${needed.join(", ")}`;
        return findings.length === 0
          ? pass(good, expected)
          : failIfAny([...new Set(findings)], good, expected);
      });
    },
    remedy: (config, now) => [
      `Rehearse the migration of this server on a throw-away cluster (${docsPath("rehearsal.md")}):`,
      own("rehearse"),
      "To continue without a rehearsal, waive this check:",
      waive("rehearsal-evidence", "Going on without a rehearsal", config, now),
    ],
  },
];

/** Returns the stages for which this stack has valid evidence. The steps passed-STAGE record them in the journal. */
export function rehearsedStages(state: ClusterState, config: MigrationConfig): Stage[] {
  const view = valueOr(state.rehearsal, undefined);
  if (view === undefined || "fault" in view || view.evidence.runId === valueOr(state.runId, undefined))
    return [];
  return STAGES.filter((stage) => stageProblems(view.evidence, stage, state, config).length === 0);
}

/**
 * Returns the stages that need no evidence on this machine once the data is on Raft, so that anybody can finish the
 * migration: the cutover, and the stages up to land for which an earlier run had evidence of the same plan.
 */
function acceptedEarlier(state: ClusterState, config: MigrationConfig): Stage[] {
  if (!isDataMigrated(state)) return [];
  const digest = planDigest(planPartsOf(state, config));
  const migration = migrationIn(state);
  const recorded = migration
    .step(STAGES.map(passedId))
    .outcomes.flatMap((entry: StepEntry<`passed-${Stage}`>) => {
      const { rehearsed } = entry.observed;
      return rehearsed?.planDigest === digest ? rehearsed.stages : [];
    });
  return STAGES.filter((stage) => reaches(recorded.includes(stage) ? "land" : "cutover", stage));
}

function hasWrittenToGit({ journal }: ClusterState): boolean {
  return recordsIn(journal).step("land-git").isDone;
}

/**
 * Checks that a stack with `rehearsal.throwAway` really targets a disposable namespace. The namespace must
 * have a label too, because a production config may have been copied from the rehearsal's config.
 */
function judgeThrowAway(state: ClusterState, config: MigrationConfig): Judgement {
  const expected = `the config key rehearsal.stack, or the label ${REHEARSAL_LABEL}=true on a namespace whose data may be lost`;
  return judgeExisting(state.namespace, "the namespace", expected, ({ labels }) =>
    labels[REHEARSAL_LABEL] === "true"
      ? notApplicable("this stack is a rehearsal, and its namespace is labelled as one")
      : fail(
          `rehearsal.throwAway is true, but namespace "${config.namespace}" is not labelled as disposable`,
          expected,
          [
            `If this is your real server, remove that key. Otherwise label the namespace (${docsPath("rehearsal.md#with-your-own-release")}).`,
            removeConfig("rehearsal.throwAway"),
          ],
        ),
  );
}

function stageProblems(
  evidence: Evidence,
  stage: Stage,
  state: ClusterState,
  config: MigrationConfig,
): string[] {
  const one = evidence.stages[stage];
  if (one === undefined) return [`stage ${stage} was not passed in run ${evidence.runId}`];
  const age = (timeOf(state.takenAt) ?? 0) - Date.parse(one.passedAt);
  const old =
    age > config.rehearsal.maxAgeHours * HOUR_MS
      ? [`stage ${stage} was passed ${Math.floor(age / HOUR_MS)} h ago`]
      : [];
  const early =
    age < -CLOCK_TOLERANCE_MS ? [`stage ${stage} was passed in the future (${one.passedAt})`] : [];
  const currentPlan = planPartsOf(state, config);
  const rehearsed = {
    ...one.plan,
    ...(one.plan.chart === chartOfRange(state) && { chart: currentPlan.chart }),
    ...(countsForVersion(one.plan.openbao, currentPlan.openbao) && { openbao: currentPlan.openbao }),
  };
  return [...old, ...early, ...unresolved(currentPlan), ...planDifferences(rehearsed, currentPlan)];
}
