import { docsPath } from "../../config/commands.ts";
import { reaches, type MigrationConfig } from "../../config/configSchema.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { amount } from "../../text/text.ts";
import { diagnose } from "../diagnosis/diagnosis.ts";
import {
  endsOutage,
  hasLanded,
  hasValuesAheadOfStop,
  isDataMigrated,
  isPastStage,
  migrationHasBegun,
} from "../derived/progress.ts";
import type { ClusterState } from "../read/clusterState.ts";
import { valueOr } from "../read/observed.ts";
import type { EditsView } from "../read/readEdits.ts";
import {
  fail,
  judgeObserved,
  notApplicable,
  pass,
  shortList,
  unclear,
  type Check,
  type Judgement,
} from "./check.ts";

/** Checks that applying the chart changes only what the preview shows. The steps repeat this before each apply. */
export const editChecks: readonly Check[] = [
  {
    id: "live-edits",
    stage: "every",
    hazard: {
      ids: ["F102"],
      loss: "the migration applies the chart, which undoes these edits, and a rollback does not bring them back",
    },
    severity: "block",
    waivable: false,
    alsoRollback: true,
    // The remedy of the first is a sync, which would undo the edits.
    explains: ["application-synced", "version-target", "immutable-fields"],
    examines:
      "the live objects of the release, compared with what the next apply of the chart would make of them, and the release's post-renderers",
    judge: (state, config) => {
      const expected = "no edit in the cluster that the Helm values lack";
      if (hasValuesAheadOfStop(state)) return judgeWithoutRefusal(state, config, expected);
      if (endsOutage(state, config) || diagnose(state, config).served !== true)
        return notApplicable("OpenBao is not available");
      if (!isApplyAhead(state, config)) return notApplicable("the chart is not applied next");
      if (mustSettleFirst(state, config))
        return notApplicable("the objects are compared once Helm's newest revision is deployed");
      return judgeObserved(state.lostEdits, expected, (view) =>
        view === undefined
          ? notApplicable("the release or its server was not found")
          : judgeView(view, config, expected),
      );
    },
    remedy: `Add the Helm values that the finding shows, or give the edits up with the config key discardEdits (${docsPath("delivery.md#edits-that-the-helm-values-lack")}).`,
  },
];

/**
 * Judges a release whose values for Raft are applied already. Its server would not survive a restart, so only a step may
 * refuse, because a step can take the values back.
 */
function judgeWithoutRefusal(state: ClusterState, config: MigrationConfig, expected: string): Judgement {
  const view = valueOr(state.lostEdits, undefined);
  return view === undefined || view.lost !== undefined || view.overridden !== undefined
    ? notApplicable("the values for Raft are applied already, so the steps judge any edit")
    : judgeView(view, config, expected);
}

function judgeView(view: EditsView, config: MigrationConfig, expected: string): Judgement {
  const { lost, overridden, whyNot, compared, left } = view;
  if (overridden !== undefined)
    return fail(overridden.why, "no post-renderer that overrides them", overridden.remedy);
  if (lost !== undefined) return fail(lost.why, expected, lost.remedy);
  if (whyNot === undefined) {
    const rest = left.length === 0 ? "" : `; not compared in full: ${shortList(left)}`;
    return pass(`no edit in ${amount(compared.length, "object")}${rest}`, expected);
  }
  const found = `there is no manifest to compare the live objects with. ${whyNot}`;
  // With the other deliveries, a missing record or Application is the finding of another check.
  if (!deliveryOf(config).userAppliesValues) return notApplicable(found);
  const remedy =
    "Have your tool show what an apply of the chart would change. Add the edits that you want to keep to the Helm values. The stages cutover and replicas also compare the server's objects before and after your apply, but an edit is undone by then.";
  return { ...unclear(found, expected, remedy), isOnlyWarning: true };
}

/** What an unfinished Helm upgrade has changed is no edit. Check release-settled reports it, before the chart is applied. */
function mustSettleFirst(state: ClusterState, { rollback, waivers }: MigrationConfig): boolean {
  const release = valueOr(state.release, undefined);
  const isWaived = waivers.some(({ check }) => check === "release-settled");
  return release?.stuck !== undefined && rollback === false && !migrationHasBegun(state) && !isWaived;
}

function isApplyAhead(state: ClusterState, config: MigrationConfig): boolean {
  if (hasLanded(state)) return false;
  if (config.rollback !== false) return isDataMigrated(state);
  if (!isPastStage(state, "replicas")) return true;
  // Flux upgrades the release once more when stage land resumes it.
  return reaches(config.stage, "land") && deliveryOf(config).patched !== undefined;
}
