// Finds what an interrupted command, or a change of the Helm values, has left unfinished on servers that work.
import type { PodView } from "../../cluster/readWorkload.ts";
import { clean } from "../../text/text.ts";
import { reaches, type MigrationConfig } from "../../config/configSchema.ts";
import { SELF_HEAL_ANNOTATION } from "../../release/external/selfHeal.ts";
import { LEADER_ONLY_ANNOTATION } from "../../server/leaderOnly.ts";
import { nextStartOf } from "../diagnosis/nextStart.ts";
import { isOutdated } from "../diagnosis/replacePod.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import { awaitsMigration } from "../derived/raftSource.ts";
import { sealOf } from "../derived/seal.ts";
import { isDone } from "../../run/state/migrationState.ts";
import { migrationIn } from "../derived/progress.ts";

/** Returns false before a migration, and while it or a rollback decides when the pods restart. */
export function allowsRestart(facts: StatusFacts, config: MigrationConfig): boolean {
  if (awaitsMigration(facts, config)) return false;
  const migration = migrationIn(facts);
  const { phase, completed } = migration.recorded;
  // Users may delete the journal after the migration.
  return migration.hasAnyStep
    ? phase.name === "landed" || isDone(completed, "land")
    : (sealOf(facts)?.storageType ?? valueOr(facts.renderedStorage, undefined)) === "raft";
}

/** Returns one sentence for each unfinished change. It assumes that no run is in progress. */
export function unfinishedChanges(facts: StatusFacts, config: MigrationConfig): string[] {
  // A server on Raft without a journal may also be one whose migration has not begun.
  const hasBegun = migrationIn(facts).hasAnyStep || reaches(config.stage, "land");
  const mayRollOut = hasBegun && allowsRestart(facts, config) && nextStartOf(facts).opensStore !== false;
  return [...serviceChanges(facts, config), ...(mayRollOut ? podChanges(facts) : [])];
}

function serviceChanges({ services }: StatusFacts, { release }: MigrationConfig): string[] {
  const annotations = valueOr(services, []).find(({ name }) => name === release)?.annotations ?? [];
  return Object.entries({
    [LEADER_ONLY_ANNOTATION]: `An interrupted run has pointed Service ${release} at the leader alone, and has not restored it.`,
    [SELF_HEAL_ANNOTATION]: "An interrupted run has left Argo CD's self-heal or automatic sync switched off.",
  }).flatMap(([annotation, sentence]) => (annotations.includes(annotation) ? sentence : []));
}

/** Names the pods that the command restart would replace (server/outdatedPods.ts). */
function podChanges(facts: StatusFacts): string[] {
  const set = valueOr(facts.statefulSet, undefined);
  const pods = valueOr(facts.pods, []).filter(({ terminating }) => !terminating);
  // With another update strategy, Kubernetes itself replaces the pods of an older template.
  if (set === undefined || (set.updateStrategy !== "OnDelete" && pods.some((pod) => isOutdated(facts, pod))))
    return [];
  const changedAt = valueOr(facts.nextPod, undefined)?.configChangedAt ?? 0;
  const missingChange = (pod: PodView): string | undefined => {
    // An admission webhook may rewrite the image of every pod, so another image alone does not show an upgrade.
    if (isOutdated(facts, pod))
      return pod.image === set.image
        ? "The last change of the pod template"
        : `The image ${clean(set.image)}`;
    return pod.createdAt < changedAt ? "The last change of the server's ConfigMap" : undefined;
  };
  return [...new Set(pods.flatMap((pod) => missingChange(pod) ?? []))].map((change) => {
    const names = pods.filter((pod) => missingChange(pod) === change).map(({ name }) => name);
    return `${change} has not reached ${names.join(", ")} yet.`;
  });
}
