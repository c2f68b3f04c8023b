import { setConfig } from "../../../config/commands.ts";
import { reaches, type MigrationConfig } from "../../../config/configSchema.ts";
import type { RemedyPart } from "../../../config/remedy.ts";
import { hasLanded, isPastStage } from "../../derived/progress.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import type { Check } from "../check.ts";

/**
 * Wraps a check of a protection that has to work for all servers before stage land. It only warns if the user may not
 * read its facts, and once the migration is permanent, because a half-done stage land has to finish.
 */
export function untilLanded(judge: Check["judge"]): Check["judge"] {
  return (state, config) => {
    const judgement = judge(state, config);
    const isExempt = hasLanded(state) || judgement.unread === "forbidden";
    return isExempt ? { ...judgement, isOnlyWarning: true } : judgement;
  };
}

/** Returns the start of a remedy that needs all servers on Raft. It is empty once stage verify is done. */
export function afterVerify(state: ClusterState, { stage }: MigrationConfig): RemedyPart[] {
  if (isPastStage(state, "verify")) return [];
  return reaches(stage, "land")
    ? [
        "Migrate only up to stage verify for now:",
        setConfig({ stage: "verify" }),
        "Then do the following, and go on to stage land.",
      ]
    : ["Do the following after stage verify, when all servers are on Raft."];
}
