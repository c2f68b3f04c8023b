// Decides which drift stops stage land, and describes it to the user. A drift is an unexpected difference in
// the server's pods, the Helm values, the release or its Kubernetes objects. Step resume looks for drift
// before it makes the migration permanent, and step zero-drift looks again afterwards.
import { deliveryOf } from "../../release/deliveryOf.ts";
import type { ReleaseName } from "../../release/release.ts";
import { partsOf, type Remedy } from "../../config/remedy.ts";
import { kubectl } from "../../config/commands.ts";
import type { Drift } from "../../release/landing.ts";
import type { EveryStep } from "../../cluster/stepFacts.ts";
import type { StepRecords } from "../../cluster/stepRecords.ts";

const MAX_LISTED = 12;
const LISTING_ORDER = ["pods", "values", "release", "objects"] as const;

/**
 * Returns the differences that stop the step. A difference in a Kubernetes object is accepted once an
 * earlier refusal has reported it: a controller may change the object again each time that Helm applies it,
 * and then no run would ever succeed.
 */
export function blockingDrifts(drifts: readonly Drift[], migration: StepRecords): Drift[] {
  const { refusals } = migration.step(["resume", "zero-drift"]);
  const reported = refusals.flatMap(({ observed }) => observed.reported ?? []);
  const isReported = ({ object, field, how }: Drift): boolean =>
    reported.some((one) => one.object === object && one.field === field && one.how === how);
  return drifts.filter((drift) => drift.part !== "objects" || !isReported(drift));
}

/** Returns the journal fields that tell the next run which differences the user has already been shown. */
export function driftFacts(drifts: readonly Drift[]): EveryStep {
  const listed = driftsToList(drifts);
  return {
    reported: listed.flatMap(({ part, object, field, how }) =>
      part === "objects" ? { object, field, how } : [],
    ),
    podsChanged: listed.some(({ part }) => part === "pods"),
    chartChanged: listed.some(({ isNewChart }) => isNewChart),
  };
}

/** Returns the message for objects that differ from Helm's manifest while a rollback is still possible. */
export function earlyDriftMessage(drifts: readonly Drift[]): string {
  return (
    `the next Helm upgrade would undo these differences from the manifest that Helm applied: ${listDrifts(drifts)}. ` +
    `Nothing was resumed, and a rollback is still possible. To keep such a change, add it to the Helm values. ` +
    `Otherwise repeat stage land: it accepts a difference that it has reported once`
  );
}

/** Returns the message for the differences that step zero-drift finds once the migration is permanent. */
export function driftMessage(drifts: readonly Drift[]): string {
  return `the cluster differs from what stage land made permanent: ${listDrifts(drifts)}. Expected no difference`;
}

/** Returns the instructions for resolving the differences, in the order in which the message lists them. */
export function driftRemedy(drifts: readonly Drift[], name: ReleaseName): Remedy {
  const { reapply, landing } = deliveryOf(name);
  const parts = LISTING_ORDER.filter((part) => drifts.some((drift) => drift.part === part));
  const remedies: Readonly<Record<Drift["part"], Remedy>> = {
    pods: [
      "The next run accepts the new pods. Find out what restarted them:",
      kubectl(["get", "events", "--sort-by=.lastTimestamp"]),
    ],
    values: landing?.valuesRemedy ?? [],
    release:
      "Change the chart only after the migration. If Git names a newer chart, the next run accepts it.",
    objects:
      "Stop the tool or person that changes these objects. The next run accepts the differences that remain.",
  };
  const mustReapply = parts.some(
    (part) => part === "release" || part === "objects" || (part === "values" && landing?.needsReapply),
  );
  return [
    ...parts.flatMap((part) => partsOf(remedies[part])),
    ...(mustReapply ? partsOf(reapply(name)) : []),
  ];
}

function listDrifts(drifts: readonly Drift[]): string {
  const more = drifts.length > MAX_LISTED ? ` and ${drifts.length - MAX_LISTED} more` : "";
  return `${driftsToList(drifts).map(formatDrift).join("; ")}${more}`;
}

function driftsToList(drifts: readonly Drift[]): Drift[] {
  return LISTING_ORDER.flatMap((part) => drifts.filter((drift) => drift.part === part)).slice(0, MAX_LISTED);
}

function formatDrift({ object, field, how, by }: Drift): string {
  return `${object} ${field} (${how}${by === undefined ? "" : `, by ${by}`})`;
}
