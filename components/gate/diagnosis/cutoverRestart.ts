// Diagnoses the pod restart with which the cutover copies the data and starts the server on Raft. The cluster
// goes through it whether or not a run watches.
import { COPY_CONTAINER } from "../../cluster/copyContainer.ts";
import { kubectl } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import { pod0, migrationIn } from "../derived/progress.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import { unsealMethodIn } from "../derived/seal.ts";
import type { Finding } from "./finding.ts";
import { unsealCommand } from "./remedies.ts";
import { troubleOf } from "./evidence.ts";

/**
 * Returns how far that restart has come, or undefined if the server is down for another reason.
 * @param ofPod what is wrong with the first pod, without regard to the cutover
 */
export function cutoverRestart(
  facts: StatusFacts,
  config: MigrationConfig,
  ofPod: Finding | undefined,
): Finding | undefined {
  const { outage, copiesInPod, isOnRaft } = migrationIn(facts);
  const set = valueOr(facts.statefulSet, undefined);
  if (outage?.of !== "cutover" || !copiesInPod || set?.replicas !== 1) return undefined;
  const [pod, name] = [pod0(facts), `${config.release}-0`];
  const method = unsealMethodIn(facts, config);
  const log = kubectl(["logs", name, "-c", COPY_CONTAINER]);
  const seen = ofPod?.evidence ?? [];
  const goesOn = (cause: string, remedy: Finding["remedy"] = []): Finding => ({
    state: "stopped",
    cause,
    evidence: [
      `The server needs no run to start on Raft, and then ${method === "itself" ? "unseals itself" : "has to be unsealed"}.`,
      ...seen,
    ],
    remedy,
    needsNoRun: true,
  });
  if (pod === undefined || pod.terminating) {
    const isRefused =
      troubleOf(facts, name)?.warnings.some((one) => one.includes(": FailedCreate:")) === true;
    return set.copiesAtStart && !isRefused ? goesOn(`${name} is being replaced for the cutover`) : undefined;
  }
  if (pod.copy === "running")
    return goesOn(`${name} is copying the data to Raft, or is about to`, [
      "To see the log of the copy:",
      log,
    ]);
  if (pod.copy === "failed")
    return {
      state: "stopped",
      cause: `the copy to Raft in ${name} has failed`,
      evidence: [
        // The store may have been damaged before, which only the log can tell.
        "The copy has deleted none of your data. Kubernetes repeats it, and starts no server until it succeeds.",
        ...seen,
      ],
      remedy: ["The log of the copy says why it has failed:", log],
    };
  if (!isOnRaft || ofPod?.state === "crashing" || ofPod?.state === "empty") return undefined;
  if (ofPod?.state !== "sealed") return goesOn(`${name} is starting on Raft`);
  if (ofPod.acceptsKey !== true && method !== "itself") return undefined;
  const byHand = ["Without that key, type this once for each key share:", unsealCommand(name, config)];
  return {
    ...ofPod,
    state: "stopped",
    evidence: [
      "The data is on Raft, and was verified. The outage ends when the server is unsealed.",
      ...seen,
    ],
    remedy: [...ofPod.remedy, ...(method === "secret" ? byHand : [])],
    needsNoRun: true,
  };
}

/** Returns what a user should know about a server that is available on Raft before the journal says so. */
export function unrecordedEvidence(facts: StatusFacts): string[] {
  const { outage, isOnRaft } = migrationIn(facts);
  return outage?.of === "cutover" && isOnRaft
    ? ["The server is unsealed on Raft, but no run has recorded that, so stage cutover is not complete."]
    : [];
}
