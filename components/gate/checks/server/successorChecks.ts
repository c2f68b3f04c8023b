import { docsPath } from "../../../config/commands.ts";
import { reaches, type MigrationConfig } from "../../../config/configSchema.ts";
import { TO_OLD_STORAGE } from "../../../config/rollbackMode.ts";
import { NEXT_START_CHECK } from "../../../run/stepInput.ts";
import { summarize } from "../../../server/successor/findings.ts";
import { endsOutage, isDataMigrated, isPastStage, migrationIn } from "../../derived/progress.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { valueOr } from "../../read/observed.ts";
import { activePod } from "../../read/server/readServers.ts";
import { fail, judgeObserved, notApplicable, pass, type Check } from "../check.ts";

/** Reports in the preview what the proof before each stop (server/successor/prove.ts) would refuse. */
export const successorChecks: readonly Check[] = [
  {
    id: NEXT_START_CHECK,
    stage: "every",
    hazard: {
      ids: ["F117"],
      loss: "the server is stopped and cannot be started again, not even by a rollback",
    },
    severity: "block",
    waivable: true,
    alsoRollback: true,
    rollbackModes: TO_OLD_STORAGE,
    explains: ["evictable-pods"],
    examines:
      "the Secrets, ConfigMaps and claims of every container in the servers' next pods, the nodes that can reach their volumes, and the ResourceQuotas",
    judge: (state, config) => {
      const expected = "a new pod of the server has a node, and everything that it refers to";
      if (!leadsToStop(state, config)) return notApplicable("this run does not stop a working server");
      return judgeObserved(state.successors, expected, ({ problems }) => {
        const { why, remedy } = summarize(problems);
        if (problems.length > 0)
          return fail(why, expected, [...remedy, "Do not restart the server until then."]);
        // A waiver of a check that passes is an error, but this one also switches off the test pod.
        return isWaived(config)
          ? fail("no test pod will run", expected)
          : pass("nothing is missing", expected);
      });
    },
    remedy: `Restore what the pod needs, and do not restart the server until then (${docsPath("next-pod.md")}).`,
  },
];

/** Returns what the question before a stop must say about the limits of the proof, if anything. */
export function describeUnproven(state: ClusterState, config: MigrationConfig): string | undefined {
  if (!leadsToStop(state, config)) return undefined;
  if (isWaived(config)) return `that the next pod can start, because check ${NEXT_START_CHECK} is waived`;
  return valueOr(state.successors, undefined)?.unproven.join("; ") || undefined;
}

function isWaived({ waivers }: MigrationConfig): boolean {
  return waivers.some(({ check }) => check === NEXT_START_CHECK);
}

/** A run that has a server to unseal is never held up. The steps still guard each deletion of a pod. */
function leadsToStop(state: ClusterState, config: MigrationConfig): boolean {
  const { rollback, stage, harden } = config;
  if (endsOutage(state, config) || activePod(state.servers) === undefined) return false;
  if (rollback) return rollback !== "one-node" && isDataMigrated(state);
  if (Object.values(state.servers).some((one) => !one.known || one.value.seal.sealed)) return false;
  if (!isDataMigrated(state)) return true;
  const isDue = (step: string): boolean => !migrationIn(state).step(step).isDone;
  if (reaches(stage, "verify") && !isPastStage(state, "verify") && isDue("restart-nodes")) return true;
  return stage === "harden" && (harden?.seal ?? harden?.shares) !== undefined && isDue("restart-sealed");
}
