// Diagnoses a return to the old Helm values once the data is on Raft.
import { amount, clean } from "../../text/text.ts";
import { own } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { joinedNodes } from "../../run/joinedNodes.ts";
import { tagOf } from "../../openbao/imageTag.ts";
import { pod0, hasLanded, migrationIn } from "../derived/progress.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import type { Diagnosis } from "./finding.ts";
import { diagnosePod } from "./podDiagnosis.ts";
import { mayReplace, replace } from "./replacePod.ts";
import { revertChange } from "./revertChange.ts";
import { isOfStage } from "../../run/state/deriveState.ts";
import { isOldStorage } from "../../run/state/migrationState.ts";

/** Returns true if this program has put the data on Raft, and no rollback has begun. */
export function needsRaftValues(facts: StatusFacts): boolean {
  const { phase, isOnRaft, rollback, where } = migrationIn(facts);
  return (
    phase.name === "landed" || (isOnRaft && !rollback.isUnderWay && where(isOfStage("cutover")).count > 0)
  );
}

/**
 * Returns how many servers are known to have a vote. The first follower of a pair normally gets its vote together with
 * the second, and both are removed if one of them fails. So it counts only if the unsealed servers have no leader.
 */
export function knownVoters(facts: StatusFacts, config: MigrationConfig): number {
  const joined = joinedNodes(migrationIn(facts), config.replicas);
  const unsealed = Object.values(facts.servers).flatMap((one) =>
    one.known && one.value.seal.storageType === "raft" && !one.value.seal.sealed ? one.value : [],
  );
  const lacksQuorum = unsealed.length > 0 && unsealed.every(({ health }) => health !== 200);
  return joined % 2 === 0 && !lacksQuorum ? joined - 1 : joined;
}

/**
 * Returns a diagnosis if the values select a storage other than Raft, or the first pod still runs with such values.
 * Until stage land it also does if they have stopped the followers, as the old values of a single Raft node do.
 */
export function oldValues(facts: StatusFacts, config: MigrationConfig): Diagnosis | undefined {
  if (!needsRaftValues(facts)) return undefined;
  const pod = pod0(facts);
  const answer = pod && facts.servers[pod.name];
  const first = answer?.known === true ? answer.value : undefined;
  const rendered = valueOr(facts.renderedStorage, undefined) ?? "raft";
  const running = first?.seal.storageType ?? "raft";
  const storage = rendered === "raft" ? running : rendered;
  const voters = knownVoters(facts, config);
  const lacksFollowers =
    !hasLanded(facts) && voters > 1 && valueOr(facts.statefulSet, undefined)?.replicas === 1;
  if (storage === "raft" && !lacksFollowers) return undefined;
  const values = storage === "raft" ? "values for one server" : `values for storage "${clean(storage)}"`;
  const name = `${config.release}-0`;
  const effect =
    first === undefined
      ? `${name} does not answer`
      : running === "raft"
        ? `${name} will not open the store after its next restart`
        : first.seal.sealed
          ? `${name} has started on that storage`
          : isOldStorage(migrationIn(facts), running)
            ? `${name} serves OUT-OF-DATE secrets from that storage`
            : `${name} serves a NEW store there, without your secrets`;
  const isReverted = rendered === "raft" && pod !== undefined && mayReplace(facts, pod);
  const isSilent = diagnosePod(facts, config, name)?.state === "unknown";
  const raftLeads = Object.values(facts.servers).some(
    (one) => one.known && one.value.health === 200 && one.value.seal.storageType === "raft",
  );
  // If the first server is unsealed on the other store, the chart's Service sends clients to it too, even
  // while Raft has a leader.
  const servesOtherStore = running !== "raft" && first?.seal.sealed === false;
  return {
    state: "old-values",
    served: raftLeads && !servesOtherStore ? true : isSilent ? null : false,
    cause: hasLanded(facts)
      ? `somebody has applied ${values} after the migration, and ${effect}`
      : `${lastChange(facts, config)}. That applied the old Helm ${values}, and ${lacksFollowers ? `left 1 of ${amount(voters, "Raft voter")}` : effect}`,
    warning: `The data on Raft is intact. ${running === "raft" ? "Do not restart a pod" : `Do not unseal or initialise ${name} while it runs on the wrong storage`}.`,
    evidence:
      first?.seal.initialized === true && running !== "raft" && !isOldStorage(migrationIn(facts), running)
        ? [
            "Somebody has initialised that other store. Only the original keys unseal the data on Raft, and anything that clients have written since then is only in the other store.",
          ]
        : [],
    remedy: !hasLanded(facts)
      ? repairRemedy(facts, config)
      : isReverted
        ? replace(pod)
        : revertChange(facts, config),
  };
}

/** Names the sync or upgrade that has changed the server's objects, as a clause. */
function lastChange(facts: StatusFacts, config: MigrationConfig): string {
  const application = valueOr(facts.application, undefined);
  if (application?.isPaused === true && application.otherSync !== undefined) return application.otherSync;
  const revision = valueOr(facts.revisions, []).at(-1);
  if (
    deliveryOf(config).upgradedRelease !== undefined &&
    revision !== undefined &&
    revision.storage !== "raft"
  )
    return `somebody upgraded the Helm release to revision ${revision.number}`;
  return `${clean(valueOr(facts.statefulSet, undefined)?.lastWriter ?? "somebody")} changed the StatefulSet`;
}

/** Returns true if the change has also brought another version of OpenBao, which the command repair would keep. */
export function keepsOtherVersion(facts: StatusFacts, config: MigrationConfig): boolean {
  const [running, next] = [pod0(facts)?.image, valueOr(facts.statefulSet, undefined)?.image];
  if (!deliveryOf(config).readsValues || running === undefined || next === undefined) return false;
  return tagOf(running) !== tagOf(next);
}

function repairRemedy(facts: StatusFacts, config: MigrationConfig): RemedyPart[] {
  if (keepsOtherVersion(facts, config)) return revertChange(facts, config);
  const { userAppliesValues, advice } = deliveryOf(config);
  return userAppliesValues
    ? [
        ...advice.revertLast(config),
        "This command waits for that, and brings the servers back:",
        own("repair"),
      ]
    : ["Apply the Helm values of the migration again, and bring the servers back:", own("repair")];
}
