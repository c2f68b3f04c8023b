// Describes what a rollback will do, how long its outage takes, and what is lost.
import type { MigrationConfig } from "../../config/configSchema.ts";
import { distanceSeconds, expectedRollbackSeconds } from "../../run/expectedOutage.ts";
import type { ClusterState } from "../read/clusterState.ts";
import { valueOr } from "../read/observed.ts";
import { isDataMigrated, server0, migrationIn } from "../derived/progress.ts";
import { unsealMethodIn } from "../derived/seal.ts";
import { prose } from "../../text/prose.ts";
import { activePod } from "../read/server/readServers.ts";
import { startDelays } from "../derived/startDelays.ts";
import { briefingRow, type Briefing } from "./briefingRow.ts";
import { describeKeyHolderNeed, describeVolumeMove } from "./outageTexts.ts";
import { formatAge } from "../../run/rollbackRefusals.ts";
import { isOldStorage } from "../../run/state/migrationState.ts";

export function rollbackBriefing(state: ClusterState, config: MigrationConfig): Briefing {
  const { lastWrittenAt } = migrationIn(state).oldStore;
  const first = `${config.release}-0`;
  const unsealed = `until that server is unsealed${describeKeyHolderNeed(state, config, " by ")}`;
  if (config.rollback === "one-node") {
    const { keepsStore } = state.method;
    const restarts = keepsStore && valueOr(state.statefulSet, undefined)?.restartsWithConfig === true;
    const end = keepsStore
      ? "It applies your former Helm values, and resumes what is paused."
      : "OpenBao stays on Raft.";
    const lines = [
      ...prose(
        `The rollback makes ${first} the leader, and then removes the other nodes from the cluster. ${end}`,
      ),
      ...briefingRow(
        "Outage",
        restarts ? `one restart of ${first}, ${unsealed}` : "a moment, if the leader changes",
      ),
      ...briefingRow("Lost", "nothing"),
    ];
    return { lines, question: "Roll back to one node on" };
  }
  if (lastWrittenAt === undefined || isOldStorage(migrationIn(state), server0(state)?.seal.storageType)) {
    const lines = prose(
      "The rollback undoes what the migration has changed so far. The server runs on the old storage, and is not stopped.",
    );
    return { lines, question: "Roll back the migration of" };
  }
  if (config.rollback === "discard-writes") {
    const lines = [
      ...prose(`The rollback stops all servers, and starts ${first} on the old store.`),
      ...briefingRow("Outage", [unsealed, describeVolumeMove(state)].filter(Boolean).join("; ")),
      ...briefingRow("LOST", `every write since ${formatAge(lastWrittenAt, new Date(state.takenAt))}`),
      ...briefingRow(
        "Not counted",
        "changes that the API does not show are lost, too: rotated and changed passwords, leases, tokens, AppRole secret ids and issued certificates. What was revoked on Raft becomes valid again, and a database whose password was rotated on Raft will reject the old one",
      ),
    ];
    return { lines, question: "DISCARD the writes on Raft of" };
  }
  const isServed = activePod(state.servers) !== undefined;
  const tries = isServed && isDataMigrated(state);
  const lines = [
    ...prose(
      `The rollback ${tries ? "is first tried on a copy, while OpenBao is still available. Then it stops all servers, copies" : "copies"} the data from Raft back to the old storage, starts ${first} on that storage, and compares the content.`,
    ),
    ...briefingRow(
      "Outage",
      `${tries ? `${estimatedRollback(state)}from when the servers stop ` : ""}${unsealed}`,
    ),
    ...briefingRow("Not counted", describeVolumeMove(state)),
    ...briefingRow(
      "Key shares",
      tries && unsealMethodIn(state, config) === "people"
        ? "3 unseal rounds for the trial copy, 1 for the server"
        : undefined,
    ),
    ...briefingRow("Issuer", describeIssuer(state)),
    ...briefingRow("Lost", "nothing. Raft's files and the old store stay on the volume"),
  ];
  return { lines, question: "Roll back to the old storage on" };
}

/** Returns the beginning of the sentence about the outage, or "" if nothing has been measured. */
function estimatedRollback(state: ClusterState): string {
  const migration = migrationIn(state);
  const distance = distanceSeconds(state.roundTripMs, "run-job");
  const seconds = expectedRollbackSeconds(migration, { ...startDelays(state), distance });
  const isOwn = migration.step("rollback-trial").result?.observed.extractMs !== undefined;
  const basis = isOwn ? "by the rollback's last trial" : "if the store has not grown since the cutover";
  return seconds === undefined ? "" : `about ${seconds} s ${basis}: `;
}

/** Says who writes the issuer of identity tokens after a rollback that keeps every write. */
function describeIssuer({ affectedMounts }: ClusterState): string | undefined {
  const affected = valueOr(affectedMounts, undefined);
  if (affected?.["stored-issuer"] === undefined) return undefined;
  return affected["forbidden-issuer"] === undefined
    ? "the rollback writes the issuer of identity tokens again, directly after the unseal"
    : "the program's token may not write the issuer of identity tokens. If it was changed on Raft, the run asks you to write it after the outage";
}
