import { bao } from "../../../config/commands.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import { requestedRollbackMode } from "../../../config/rollbackMode.ts";
import { describeMounts } from "../../../openbao/differences/differences.ts";
import { describeCachedKeys } from "../../../openbao/differences/unstoredKeys.ts";
import { TRANSIT_CACHE_CHECK, UNUSED_KV_CHECK } from "../../../run/stepInput.ts";
import { dueStages } from "../../approval/dueStages.ts";
import { hasStopped, server0 } from "../../derived/progress.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { fail, notApplicable, type Check } from "../check.ts";
import { storeKeysAndWaive, writePolicy } from "../shared/remedyParts.ts";
import { isSource } from "../../../sources/sourceKinds.ts";

/**
 * Checks for data that a Raft leader keeps in its memory although it has failed to store it. If the mounts cannot be read
 * here, the steps decide, which repeat both checks. Neither check ever passes, so that its waiver stays valid after the cure.
 */
export const memoryChecks: readonly Check[] = [
  {
    id: TRANSIT_CACHE_CHECK,
    stage: "every",
    hazard: {
      ids: ["F118"],
      loss: "a restart or a change of leader destroys such a key, and its ciphertexts can never be decrypted",
    },
    severity: "block",
    waivable: true,
    alsoRollback: true,
    rollbackModes: ["keep-writes", "one-node"],
    examines:
      "the transit mounts of a Raft leader or a server on PebbleDB that runs with the cache. It only warns unless the run may stop that server or change the leader",
    judge: (state, config) => {
      if (!state.cachingMounts.known) return notApplicable("no active server has listed its mounts");
      if (state.cachingMounts.value === undefined)
        return notApplicable("no server on Raft or PebbleDB caches transit keys");
      return {
        ...fail(
          describeCachedKeys(state.cachingMounts.value),
          "no transit mount that caches its keys on Raft or PebbleDB",
        ),
        isOnlyWarning: !mayChangeLeader(state, config),
      };
    },
    remedy: storeKeysAndWaive,
  },
  {
    id: UNUSED_KV_CHECK,
    stage: "cutover",
    hazard: {
      ids: ["F118"],
      loss: "if the mount's very first write fails on Raft, the next change of leader loses all of its secrets",
    },
    severity: "block",
    waivable: true,
    examines: "whether the token may write and delete one secret in each KV v2 mount that has none",
    judge: (state) => {
      if (state.method.comparedWith !== "cutover" || hasStopped(state))
        return notApplicable("the old server's mounts are not about to be moved");
      if (!state.affectedMounts.known) return notApplicable("no active server has listed its mounts");
      const forbidden = state.affectedMounts.value["forbidden-kv"];
      return forbidden === undefined
        ? notApplicable("no unused KV v2 mount is closed to the token")
        : fail(
            `the token may not make the first write to the unused KV v2 mount ${describeMounts(forbidden)}`,
            "a first write to each KV v2 mount before clients use it on Raft",
          );
    },
    remedy: [
      "Update the token's policy. The change takes effect at once:",
      writePolicy(),
      "Or write one secret to each such mount yourself, and leave it there until stage verify has passed:",
      bao("kv", "put", "-cas=0", "MOUNT/first", "written=yes"),
    ],
  },
];

function mayChangeLeader(state: ClusterState, config: MigrationConfig): boolean {
  const mode = requestedRollbackMode(config);
  if (mode !== undefined && isSource(server0(state)?.seal.storageType)) return false;
  if (mode !== undefined) return mode !== "one-node" || server0(state)?.isLeader !== true;
  const due = dueStages(state, config);
  return (
    (due.includes("cutover") && !hasStopped(state)) ||
    due.includes("verify") ||
    (due.includes("harden") && (config.harden?.seal ?? config.harden?.shares) !== undefined)
  );
}
