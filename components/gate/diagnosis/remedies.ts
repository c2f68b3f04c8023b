// The remedies that several states of the diagnosis share.
import { isDeepStrictEqual } from "node:util";
import { amount } from "../../text/text.ts";
import { kubectl, own, type Command } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import { requestedRollbackMode } from "../../config/rollbackMode.ts";
import { baoInPod } from "../../openbao/tlsOptions.ts";
import { waitsToJoin } from "../derived/raftStores.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import { activePod } from "../read/server/readServers.ts";
import type { Finding } from "./finding.ts";
import { describeKeyFile } from "../../openbao/keys/keyFile.ts";
import { migrationIn } from "../derived/progress.ts";
import { isOldStorage } from "../../run/state/migrationState.ts";

/** Returns true if the remedy is the command repair, which has to come before any stage or rollback. */
export function needsRepair({ remedy }: Finding): boolean {
  return remedy.some((part) => isDeepStrictEqual(part, own("repair")));
}

export function showLog(pod: string, run: "current" | "previous"): Command {
  return kubectl(["logs", pod, "--tail=50", ...(run === "previous" ? ["--previous"] : [])]);
}

export function unsealCommand(pod: string, config: MigrationConfig): Command {
  return baoInPod(config, pod, "operator", "unseal");
}

export interface SealedServer {
  readonly pod: string;
  readonly given: number;
  readonly needed: number;
}

/**
 * Returns the sealed servers that accept key shares and can be unsealed now without the risk of losing a
 * write.
 */
export function serversToUnseal(facts: StatusFacts, config: MigrationConfig): SealedServer[] {
  const migration = migrationIn(facts);
  const begun = migration.rollback.isUnderWay ? migration.rollback.mode : undefined;
  // A rollback that discards writes would lose what clients wrote to Raft from now on.
  const raftIsAbandoned = (requestedRollbackMode(config) ?? begun) === "discard-writes";
  // Once the data may have been copied, anything that clients wrote to the old store would be missing on Raft. A step
  // stop that ended before that point has left the old server in charge. A copy in the pod would have fenced that server.
  const mayBeCopied =
    migration.step("stop").hasPassed ||
    valueOr(facts.statefulSet, undefined)?.copiesAtStart === true ||
    (migration.step("stop").hasStarted && migration.rollback.isUnderWay);
  const filesAreAbandoned = mayBeCopied && !migration.step("rollback-values").hasPassed;
  const hasLeader = activePod(facts.servers) !== undefined;
  return Object.entries(facts.servers).flatMap(([pod, answer]) => {
    if (!answer.known || (!hasLeader && waitsToJoin(facts, pod))) return [];
    const { initialized, sealed, threshold, progress, recoverySeal, migrating, storageType } =
      answer.value.seal;
    const takesShares = initialized && sealed && threshold > 0 && recoverySeal !== true && migrating !== true;
    const isAbandoned =
      storageType === "raft" ? raftIsAbandoned : isOldStorage(migration, storageType) && filesAreAbandoned;
    return takesShares && !isAbandoned ? { pod, given: progress, needed: threshold } : [];
  });
}

/** Says how many key shares a sealed server still needs, such as "2 more key shares are needed". */
export function sharesNeeded({ given, needed }: SealedServer): string {
  const left = needed - given;
  return `${amount(left, given > 0 ? "more key share" : "key share")} ${left === 1 ? "is" : "are"} needed`;
}

/** @param hasKeyHolders false if the key Secret or the key file has the unseal key */
export function unsealRemedy(
  servers: readonly SealedServer[],
  config: MigrationConfig,
  hasKeyHolders: boolean,
): RemedyPart[] {
  const [first] = servers;
  if (first === undefined) return [];
  const place =
    config.keyFile === undefined ? `Secret ${config.keySecret.name}` : describeKeyFile(config.keyFile);
  return hasKeyHolders
    ? [
        `${sharesNeeded(first)}. Each key holder types:`,
        ...servers.map(({ pod }) => unsealCommand(pod, config)),
      ]
    : [`${sharesNeeded(first)}. To unseal with the key in ${place}:`, own("unseal")];
}

/** The remedy if neither the volume nor the release's history shows where the data is. */
export const UNKNOWN_STORE =
  "This program cannot tell which storage has your data, or which versions of OpenBao have served it. Delete nothing. Look up in your own records the server config and the image that last served your clients, apply both again, and check the status again.";
