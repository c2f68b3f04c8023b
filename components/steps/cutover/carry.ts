// Step carry sees the data copied from the old storage to Raft (carry.sh), and records the result.
// Before: the old server is gone, and the volume contains the old store.
// After: the volume also contains a Raft store. Before any server has started on it, a list of the checksums
// of all entries has shown that it equals the old store. The copy normally runs in an init container of
// openbao-0, and may have finished long before this step. Otherwise the step runs it in a Job. If the copy runs out
// of memory, it runs once more and uses the node's disk.
import { COPY_CONTAINER, copyStateOf, copyStatusOf } from "../../cluster/copyContainer.ts";
import { isMap } from "../../cluster/fields.ts";
import { remedyOf, withRemedy } from "../../config/remedy.ts";
import { logDamage } from "../../jobs/fileDamage.ts";
import type { UnsealKey } from "../../openbao/keys/keySecret.ts";
import { unsealMethodOf } from "../../openbao/keys/unsealMethod.ts";
import { isRestartingWithCopy } from "../../server/copyInPod.ts";
import { provenKey } from "../../server/unseal/provenKey.ts";
import { ensureUnsealed } from "../../server/unseal/unseal.ts";
import { waitForFirstAnswer } from "./firstAnswer.ts";
import { writingIssuers } from "../issuer/writeIssuers.ts";
import { watchCopy } from "./watchCopy.ts";
import { otherWriters } from "../../server/otherWriters.ts";
import { KubeError } from "../../cluster/kubeClient.ts";
import {
  Refused,
  verifiedByAct,
  type Facts,
  type Step,
  type StepContext,
  type Observation,
} from "../../run/step.ts";
import { isBlockedByGuard } from "../../server/volumeGuard.ts";
import { isStarted, readServerState, stopServerRemedy, type ServerState } from "../../server/serverState.ts";
import { runMigrateJob, assertCopied, LIVE_COPY, OTHER_TABLES } from "./runMigrateJob.ts";
import { kubectl, rollback } from "../../config/commands.ts";
import { stopServer } from "../../server/podControl.ts";
import { resultOf, readState } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    /**
     * `tables` and `keyrings` count the entries that the Raft store has in addition to those of the file
     * storage: repaired mount tables and Raft's TLS keyring. The trial migration, which ran on a copy of the
     * data, has prepared both.
     */
    carry: {
      file: "carry";
      facts: Manifest &
        Generation &
        Repair & {
          keptDown: boolean;
          copied: number;
          tables: number;
          keyrings: number;
          copySeconds: number;
          seconds: number;
          /** When the init container finished the copy (RFC 3339), by the clock of its node. */
          finishedAt: string;
          /** True if this step has unsealed the server, so that step unseal-0 finds it unsealed. */
          unsealed: boolean;
        };
    };
  }
}

const READS = ["trial"] as const;

export const carry: Step<"carry", typeof READS, Facts<"carry">> = {
  id: "carry",
  reads: READS,
  needsPause: true,

  async observe(ctx): Promise<Observation<"carry">> {
    const current = await readServerState(ctx);
    const carried = (await resultOf(ctx, "carry"))?.observed;
    if (carried === undefined && hasCopyToWatch(current)) return { state: "todo", observed: {} };
    if (current.isMigrated)
      return { state: "done", observed: { ...carried, note: "the data is on Raft already" } };
    if (isStarted(current)) {
      const runsOnOldStore = current.isOnOldStore;
      if (!runsOnOldStore && current.valuesSelectRaft && carried !== undefined) {
        return { state: "done", observed: { note: "carried; the pod on Raft is starting" } };
      }
      if (isBlockedByGuard(ctx, current)) return { state: "todo", observed: { keptDown: true } };
      return {
        state: "refuse",
        hazard: "F22",
        why: `${ctx.input.release}-0 is running, so clients can still write to the old store. What they have written will be migrated, too`,
        remedy: [
          ...stopServerRemedy(ctx),
          "If the server has run for a long time, the inventory and the test of the unseal key are out of date. In that case roll back instead, which does not stop the server, and begin the migration again:",
          rollback("keep-writes"),
        ],
      };
    }
    return (await otherWriters(ctx)) ?? { state: "todo", observed: {} };
  },

  async act(ctx): Promise<Facts<"carry">> {
    const current = await readServerState(ctx);
    if (hasCopyToWatch(current)) {
      const copied = (await hasFailedInPod(ctx, current)) ? undefined : await watchAndUnseal(ctx);
      if (copied !== undefined) return copied;
      ctx.log(
        `${ctx.input.release}-0 has not copied the data, so a Job does that. This machine must stay connected until OpenBao is available again`,
      );
    }
    // The pod may exist, but the placeholder in place of vault.db (the guard) keeps its server from starting.
    if (isStarted(current)) await stopServer(ctx);
    const result = await runMigrateJob(ctx);
    // The pod has copied the data, and its server has run, before anybody recorded that.
    const { carried, generation } = result.facts;
    if (result.exitCode === LIVE_COPY && isMap(carried))
      return { ...carried, generation: Number(generation) };
    assertCopied(result);
    return result.facts;
  },

  verify: verifiedByAct,
};

function hasCopyToWatch(current: ServerState): boolean {
  if (current.isOnOldStore) return false;
  const state = copyStateOf(current.pod0);
  return current.isMigrated ? state === "done" : isRestartingWithCopy(current);
}

/**
 * Returns true if the copy has failed before this run, or if an earlier run has waited in vain for its start. A Job
 * then takes over, which gets the present config, such as more memory, and does not wait for the kubelet's back-off.
 */
async function hasFailedInPod(ctx: StepContext, { pod0 }: ServerState): Promise<boolean> {
  const state = copyStateOf(pod0);
  if (state === "done" || copyStatusOf(pod0)?.state?.running !== undefined) return false;
  const migration = await readState(ctx);
  if (state === "failed") return migration.step("stop").starts.at(-1)?.holder !== ctx.lease.holder;
  return state === "running" && migration.step("carry").failures.length > 0;
}

/**
 * Waits for the init container, and unseals the server before anything is recorded, because clients are waiting.
 * @returns undefined if a Job has to copy the data instead
 */
async function watchAndUnseal(ctx: StepContext): Promise<Facts<"carry"> | undefined> {
  const key = ctx.input.unseal === "people" ? undefined : provenKey(ctx).catch(() => undefined);
  const result = await watchCopy(ctx);
  if (result === undefined || result.exitCode === OTHER_TABLES) return undefined;
  try {
    assertCopied(result);
  } catch (error) {
    const log = kubectl(["logs", `${ctx.input.release}-0`, "-c", COPY_CONTAINER]);
    throw withRemedy(error as Error, [
      ...remedyOf(error),
      "Kubernetes repeats the copy meanwhile. Its log:",
      log,
    ]);
  }
  const unsealed = await tryToUnseal(ctx, await key);
  logDamage(ctx, result.facts);
  return unsealed ? { ...result.facts, unsealed } : result.facts;
}

/**
 * Returns true if it has unsealed the server. If the server stays sealed, step unseal-0 tries again and explains why.
 * That step also asks the key holders. If the server becomes active now, it gets its issuer of identity tokens at once.
 */
async function tryToUnseal(ctx: StepContext, key: UnsealKey | undefined): Promise<boolean> {
  const { status, silentAt } = await waitForFirstAnswer(ctx);
  if (status?.storageType !== "raft" || !status.initialized) return false;
  const method = unsealMethodOf(ctx.input.unseal, status);
  const unseals = key !== undefined && status.sealed && method === "secret";
  if (status.sealed && !unseals && method !== "itself") return false;
  const unseal = async (): Promise<boolean> => {
    if (unseals)
      await ensureUnsealed(ctx, `${ctx.input.release}-0`, status, { key: () => Promise.resolve(key) });
    return unseals;
  };
  try {
    return await writingIssuers(ctx, unseal, silentAt);
  } catch (error) {
    if (!(error instanceof Refused || error instanceof KubeError)) throw error;
    return false;
  }
}
