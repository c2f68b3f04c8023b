import { deliveryOf } from "../../release/deliveryOf";
import type { ReleaseName } from "../../release/release";
import { partsOf, type Remedy } from "../../config/remedy";
import { kubectl } from "../../config/commands";
import type { Drift } from "../../release/landing";
import { isEntryOf, type JournalEntry } from "../../cluster/journal";
import { hasReported } from "../../cluster/olderEntries";
import type { EveryStep } from "../../cluster/stepFacts";

const SHOWN = 12;
const PARTS = ["pods", "values", "release", "objects"] as const;

/** What to do about the drifts, in the order in which they are listed. */
export function driftRemedy(drifts: readonly Drift[], name: ReleaseName): Remedy {
  const { reapply, landing } = deliveryOf(name);
  const parts = PARTS.filter((part) => drifts.some((one) => one.part === part));
  const remedies: Readonly<Record<Drift["part"], Remedy>> = {
    pods: [
      "The next run accepts the new pods. Find out what restarted them:",
      kubectl(["get", "events", "--sort-by=.lastTimestamp"]),
    ],
    values: landing?.valuesRemedy ?? [],
    release:
      "Change the chart only after the migration. If Git names a newer chart, the next run accepts it.",
    objects:
      "Stop the tool or person that changes these objects. The next run accepts the differences that remain, such as changes by an admission webhook.",
  };
  const mustReapply = parts.some(
    (part) => part === "release" || part === "objects" || (part === "values" && landing?.needsReapply),
  );
  return [
    ...parts.flatMap((part) => partsOf(remedies[part])),
    ...(mustReapply ? partsOf(reapply(name)) : []),
  ];
}

/** Returns one message for all differences. It lists the pods first, and at most 12 differences. */
export function driftMessage(drifts: readonly Drift[]): string {
  return `the cluster differs from what stage land made permanent: ${listDrifts(drifts)}. Expected no difference`;
}

/** Returns the message for objects that differ from Helm's manifest while a rollback is still possible. */
export function earlyDriftMessage(drifts: readonly Drift[]): string {
  return (
    `the cluster differs from the manifest that Helm applied: ${listDrifts(drifts)}. ` +
    `Nothing was resumed, and a rollback is still possible. Undo these changes, because the next Helm upgrade may undo them. ` +
    `If they are intended, as those of an admission webhook are, repeat stage land: it accepts a difference that it has reported once`
  );
}

function listDrifts(drifts: readonly Drift[]): string {
  const more = drifts.length > SHOWN ? ` and ${drifts.length - SHOWN} more` : "";
  return `${shownOf(drifts).map(formatDrift).join("; ")}${more}`;
}

function shownOf(drifts: readonly Drift[]): Drift[] {
  return PARTS.flatMap((part) => drifts.filter((one) => one.part === part)).slice(0, SHOWN);
}

function formatDrift({ object, field, how, by }: Drift): string {
  return `${object} ${field} (${how}${by === undefined ? "" : `, by ${by}`})`;
}

/** Returns the journal fields that tell the next run which differences the user has already been shown. */
export function driftFacts(drifts: readonly Drift[]): EveryStep {
  const shown = shownOf(drifts);
  return {
    reported: shown.flatMap(({ part, object, field, how }) =>
      part === "objects" ? { object, field, how } : [],
    ),
    podsChanged: shown.some(({ part }) => part === "pods"),
    chartChanged: shown.some(({ isNewChart }) => isNewChart),
  };
}

/**
 * Returns the differences that still count. A difference in a Kubernetes object no longer counts once an
 * earlier refusal has reported it: an admission webhook may change the object each time that Helm applies it,
 * and then no run would ever succeed.
 */
export function newDrifts(drifts: readonly Drift[], journal: readonly JournalEntry[]): Drift[] {
  const refusals = journal.filter(isEntryOf(["resume", "zero-drift"], "refused"));
  return drifts.filter((one) => one.part !== "objects" || !refusals.some((entry) => hasReported(entry, one)));
}
