// Words as questions those findings that need a decision from the user, and not a repair.
import { z } from "zod";
import { clean } from "../../text/text.ts";
import { configKey } from "../../config/configSchema.ts";
import type { Row } from "../checks/check.ts";
import type { Gate } from "../evaluate.ts";
import { shownRows } from "../findingLines.ts";
import { isDataMigrated, isDown } from "../derived/progress.ts";
import { valueOr } from "../read/observed.ts";
import { waiverValues } from "../waivers.ts";
import { UNSEEN_READERS_CHECK } from "../checks/git/sharingChecks.ts";

export const decisionSchema = z.strictObject({
  id: z.enum(["one-node", "retain-volume", "only-reader", "no-rehearsal"]),
  /** What was found, and the consequence of a yes. */
  text: z.string(),
  question: z.string(),
  /** Why a rehearsal is due. The command offers one first, and asks the question only if none passes. */
  whyRehearse: z.string().optional(),
  /** What a yes does: it sets config keys, or it gives a PersistentVolume the reclaim policy Retain. */
  effect: z.union([
    z.strictObject({ config: z.record(z.string(), z.string()) }),
    z.strictObject({
      retainVolume: z.string(),
      context: z.string().optional(),
      namespaceUid: z.string().optional(),
    }),
  ]),
});

export type Decision = z.infer<typeof decisionSchema>;

/** The checks that fail if the cluster has no room for the followers. */
const ROOM_CHECKS: readonly string[] = ["nodes-for-replicas", "free-volumes", "followers-quota"];
const RECLAIM_CHECK = "reclaim-policy";
const REHEARSAL_CHECK = "rehearsal-evidence";

/**
 * Returns the decisions that together remove all findings which block this run. There are none while any other finding
 * blocks it, because a yes would then change something for a migration that may never start.
 */
export function decisionsOf(gate: Gate): Decision[] {
  const { config, report, state } = gate;
  if (report.unhealthy !== undefined || report.isGuessed === true || report.blind !== undefined) return [];
  if (isDown(state)) return [];
  const blocking = shownRows(report).filter(({ outcome }) => outcome === "FAIL" || outcome === "UNKNOWN");
  const failed = blocking.filter(({ outcome }) => outcome === "FAIL");
  const decisions = [oneNode, retainVolume, onlyReader, noRehearsal].flatMap(
    (decide) => decide(failed, gate) ?? [],
  );
  const curesRows = blocking.every((row) => decisions.some(({ id }) => cures(id, row, gate)));
  // The decision about the rehearsal renews its own expired waiver.
  const waiver = config.waivers.findIndex(({ check }) => check === REHEARSAL_CHECK);
  const renews = decisions.some(({ id }) => id === "no-rehearsal");
  const curesConfig = report.config.every(({ key }) => renews && key === configKey(`waivers[${waiver}]`));
  return curesRows && curesConfig ? decisions : [];
}

function cures(decision: Decision["id"], { check }: Row, { config, state, report }: Gate): boolean {
  const withOneNode = { ...config, stage: report.goal ?? config.stage, replicas: 1 };
  switch (decision) {
    case "one-node":
      return (
        check.followersOnly === true ||
        ["pass", "not-applicable"].includes(check.judge(state, withOneNode).verdict)
      );
    case "retain-volume":
      return check.id === RECLAIM_CHECK;
    case "only-reader":
      return check.id === UNSEEN_READERS_CHECK;
    case "no-rehearsal":
      return check.id === REHEARSAL_CHECK;
  }
}

function oneNode(failed: readonly Row[], gate: Gate): Decision | undefined {
  const { config, state } = gate;
  const rows = failed.filter(({ check }) => ROOM_CHECKS.includes(check.id));
  const passesAlone = rows.every((row) => cures("one-node", row, gate));
  // A server that is on Raft already gains nothing from a run that adds no node.
  if (rows[0] === undefined || !passesAlone || isDataMigrated(state) || state.method.keepsStore)
    return undefined;
  return {
    id: "one-node",
    text: `This cluster has no room for ${config.replicas} servers: ${rows[0].judgement.found}. With one Raft node, each restart is an outage, as it is today. You can add nodes later.`,
    question: "Migrate to one node?",
    effect: { config: { replicas: "1" } },
  };
}

function retainVolume(failed: readonly Row[], { config, state, report }: Gate): Decision | undefined {
  const claim = valueOr(state.claims, []).find(({ name }) => name === `data-${config.release}-0`);
  if (claim === undefined || !failed.some(({ check }) => check.id === RECLAIM_CHECK)) return undefined;
  return {
    id: "retain-volume",
    text: `Deleting the claim ${config.namespace}/${clean(claim.name)} would also delete the volume with your secrets. With the reclaim policy Retain, the volume would stay.`,
    question: "Set the volume's reclaim policy to Retain now?",
    // The kubeconfig's current context may change while the question is open.
    effect: {
      retainVolume: claim.volume,
      context: report.place?.context,
      namespaceUid: valueOr(state.namespace, undefined)?.uid,
    },
  };
}

function onlyReader(failed: readonly Row[], { config, state }: Gate): Decision | undefined {
  const row = failed.find(({ check }) => check.id === UNSEEN_READERS_CHECK);
  if (row === undefined) return undefined;
  return {
    id: "only-reader",
    text: `The migration commits to Git, and ${row.judgement.found}. A server that gets the new values without a migration starts empty. A yes records a waiver.`,
    question: "Is this the only cluster that reads those files?",
    effect: { config: waiverValues(UNSEEN_READERS_CHECK, "Decided at the terminal", config, state.takenAt) },
  };
}

function noRehearsal(failed: readonly Row[], { config, state }: Gate): Decision | undefined {
  const row = failed.find((one) => one.check.id === REHEARSAL_CHECK);
  if (row === undefined || config.rehearsal.throwAway) return undefined;
  const hasTrial = state.method.copiesEntries && !isDataMigrated(state);
  const risk = hasTrial
    ? "Without a rehearsal, the migration is tried on a copy of your data, but its other steps first run on your real server."
    : "Without a rehearsal, the remaining steps first run on your real server.";
  return {
    id: "no-rehearsal",
    whyRehearse: row.judgement.found,
    text: `${risk} A yes records a waiver.`,
    question: hasTrial ? "Go on with only the trial on a copy?" : "Go on without a rehearsal?",
    effect: { config: waiverValues(REHEARSAL_CHECK, "Decided at the terminal", config, state.takenAt) },
  };
}
