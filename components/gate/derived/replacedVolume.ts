import type { ClusterState } from "../read/clusterState.ts";
import { valueOr } from "../read/observed.ts";
import { isNewerThanOldStore } from "../../run/rollbackRefusals.ts";
import { migrationIn } from "./progress.ts";

/**
 * Returns true if the first server's data claim was created after the cutover had stopped the old server. The old
 * store was on the earlier claim, and a node that joins gets only Raft's data.
 */
export function isFirstClaimReplaced({ claims, journal }: Pick<ClusterState, "claims" | "journal">): boolean {
  const claim = valueOr(claims, []).find(({ template, ordinal }) => template === "data" && ordinal === 0);
  return isNewerThanOldStore(claim?.createdAt, migrationIn({ journal }));
}
