// Diagnoses servers that belong to different Raft clusters, because somebody has initialised one that had lost its data.
import { docsPath } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import { raftStores } from "../derived/raftStores.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import type { Finding } from "./finding.ts";
import { allHaveJoined } from "./lostQuorum.ts";

/** A sealed server reports no cluster id, so only the unsealed ones are compared. */
export function splitCluster(facts: StatusFacts, config: MigrationConfig): Finding | undefined {
  if (!allHaveJoined(facts, config)) return undefined;
  const clusters = new Map<string, string[]>();
  for (const store of raftStores(facts, config)) {
    const id = store.kind === "data" && !store.status.seal.sealed ? store.status.seal.clusterId : undefined;
    if (id !== undefined) clusters.getOrInsert(id, []).push(store.pod);
  }
  if (clusters.size < 2) return undefined;
  return {
    state: "split",
    cause: "the servers belong to different Raft clusters, so clients may reach one without their secrets",
    warning:
      "Somebody has probably initialised an empty server, and your secrets may be only on a server that is not active. Do not delete a claim or any key.",
    evidence: [...clusters.values()].map((pods) => `One cluster consists of ${pods.join(" and ")}.`),
    remedy: [
      `Stop any Job or operator that initialises servers, and follow ${docsPath("lost-quorum.md#an-empty-server-was-initialised")}.`,
    ],
  };
}
