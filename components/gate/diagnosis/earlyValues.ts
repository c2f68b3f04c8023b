// Diagnoses what the Helm values for Raft do while the data is still in the old storage. The chart then routes
// its Ingress to the Service NAME-active, and a new pod no longer opens the old store.
import type { EveryStep } from "../../cluster/stepFacts.ts";
import { kubectl, own } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import { pod0, migrationIn } from "../derived/progress.ts";
import { isHeld } from "../read/cluster/readLease.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import type { Finding } from "./finding.ts";
import { ACTIVE_LABEL } from "../../chart/objects.ts";
import { isServerExposed } from "../derived/exposedServer.ts";
import { isOldStorage } from "../../run/state/migrationState.ts";

/** Returns true if the server config selects Raft although `pod` runs on the old storage. */
function isAheadOf(facts: StatusFacts, pod: string): boolean {
  const answer = facts.servers[pod];
  const isOnOldStore =
    answer?.known === true && isOldStorage(migrationIn(facts), answer.value.seal.storageType);
  return isOnOldStore && valueOr(facts.renderedStorage, undefined) === "raft";
}

/**
 * Returns true if a cutover has ended between applying the values for Raft and preparing the copy of the data, so that
 * the server's next pod would start on neither store.
 */
export function isLeftAhead(facts: StatusFacts, pod: string): boolean {
  const lease = valueOr(facts.lease, undefined);
  const isRunning = lease !== undefined && isHeld(lease, Date.parse(facts.takenAt));
  const set = valueOr(facts.statefulSet, undefined);
  const isKept = set?.replicas !== 0 && set?.copiesAtStart !== true && pod0(facts)?.terminating !== true;
  return (
    !isRunning && isKept && isAheadOf(facts, pod) && migrationIn(facts).recorded.phase.name === "switching"
  );
}

/** A user who has just applied the values that the cutover asked for continues it. Everybody else takes them back first. */
export function leftValuesAdvice(facts: StatusFacts, release: string): Pick<Finding, "evidence" | "remedy"> {
  const { last, step } = migrationIn(facts);
  const { asked }: EveryStep = last?.observed ?? {};
  const isAsked = asked === "set" || (last !== undefined && last === step("ask-raft-values").result);
  // The checks stop a cutover whose values the user's tool has applied only in part.
  const isComplete =
    valueOr(facts.statefulSet, undefined)?.setsNodeId === true &&
    (valueOr(facts.activeEndpoints, undefined)?.exists !== false || isServerExposed(facts, { release }));
  if (isAsked && isComplete)
    return {
      evidence: [
        "The Helm values for Raft are applied, so continue the cutover now. If you cannot, the command repair gives the server its old config back.",
      ],
      remedy: [],
    };
  return {
    evidence: ["A cutover has applied Helm values for Raft, and has ended before it stopped the server."],
    remedy: ["Take those values back. You can then continue or roll back:", own("repair")],
  };
}

/**
 * Returns a finding if the Service for the active node has no endpoint because the server runs on file
 * storage. Such a server never labels its own pod.
 */
export function missingActiveLabel(facts: StatusFacts, leader: string): Finding | undefined {
  const endpoints = valueOr(facts.activeEndpoints, undefined);
  if (!isAheadOf(facts, leader) || endpoints?.exists !== true || endpoints.pods.length > 0) return undefined;
  return {
    state: "no-endpoint",
    cause: `clients of Service ${endpoints.service}, such as the chart's Ingress, do NOT reach ${leader}`,
    evidence: [],
    remedy: [
      "Label the pod now, so that those clients reach it again. This restarts nothing:",
      kubectl(["label", "pod", leader, `${ACTIVE_LABEL}=true`, "--overwrite"]),
    ],
  };
}

/** Returns the sentences that explain values for Raft which the cutover has not asked for. */
export function earlyValuesEvidence(facts: StatusFacts, leader: string): string[] {
  if (!isAheadOf(facts, leader)) return [];
  const others = valueOr(facts.pods, []).flatMap(({ name }) => (name === leader ? [] : name));
  return [
    "The Helm values for Raft were applied too early. They are safe only once stage cutover has put its guard on the volume.",
    ...(others.length === 0
      ? []
      : [
          `They have also started ${others.join(" and ")}, without any data. Do not initialise those servers.`,
        ]),
  ];
}

/**
 * Returns a finding if the first server crashes because it was restarted after the cutover had set its guard
 * and had got the values for Raft. It has no remedy, because the next run ends the outage.
 */
export function heldByGuard(
  facts: StatusFacts,
  { release }: MigrationConfig,
  finding: Finding | undefined,
): Finding | undefined {
  const isRaft = valueOr(facts.renderedStorage, undefined) === "raft";
  const isSwitching = migrationIn(facts).recorded.phase.name === "switching";
  if (finding?.state !== "crashing" || !isRaft || !isSwitching) return undefined;
  return {
    state: "stopped",
    cause: `${release}-0 was restarted with the Helm values for Raft, and stays down until stage cutover has copied its data`,
    evidence: ["The data is intact."],
    remedy: [],
  };
}
