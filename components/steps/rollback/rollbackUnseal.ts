// Step rollback-unseal unseals the server on the old storage, which ends the outage of the rollback.
// Before: the old Helm values are applied, and the StatefulSet has one replica.
// After: openbao-0 is unsealed on the old storage, and has the same cluster id as before the migration. The
// Service routes to it.
import { Refused, type Step, type Facts, type Observation, runByHand } from "../../run/step.ts";
import { ensureUnsealed } from "../../server/unseal/unseal.ts";
import { waitForSealStatus, waitUntilActive, waitForPod } from "../../server/serverWaits.ts";
import { readServerState } from "../../server/serverState.ts";
import { writingIssuers } from "../issuer/writeIssuers.ts";
import { isPaused } from "../../release/pause/pauseRecord.ts";
import { waitForServices } from "../../server/endpoints.ts";
import { endBackOff } from "../../server/podControl.ts";
import { readState, resultOf } from "../../run/state/readState.ts";
import { isOldStorage } from "../../run/state/migrationState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "rollback-unseal": {
      file: "rollbackUnseal";
      facts: { phase: string; sealed: boolean; storageType: string; clusterId: string };
    };
  }
}

export const rollbackUnseal: Step<"rollback-unseal"> = {
  id: "rollback-unseal",
  reads: [],
  needsPause: true,

  async observe(ctx): Promise<Observation<"rollback-unseal">> {
    const { status0, pod0, isMigrated, isOnOldStore, release } = await readServerState(ctx);
    if (status0?.initialized === true && isOnOldStore && !status0.sealed) {
      // A server that was unsealed without this step still has to be verified.
      const isUnverified = isPaused(release) && (await readState(ctx)).outage !== undefined;
      return { state: isUnverified ? "todo" : "done", observed: { clusterId: status0.clusterId } };
    }
    if (
      status0 !== undefined &&
      isOnOldStore &&
      !status0.initialized &&
      !(await readState(ctx)).rollback.isUnderWay
    )
      return { state: "done", observed: { note: "the old store is empty, and no rollback has begun" } };
    if (isMigrated) {
      return {
        state: "refuse",
        hazard: "I4",
        why: `${ctx.input.release}-0 runs on Raft, expected the old storage`,
        remedy: runByHand("rollback-values"),
      };
    }
    return { state: "todo", observed: { phase: pod0?.status?.phase ?? "absent", sealed: status0?.sealed } };
  },

  async act(ctx) {
    const pod = `${ctx.input.release}-0`;
    // The server may have crashed on the config of a newer chart, before that was corrected.
    await endBackOff(ctx, pod);
    await waitForPod(ctx, pod);
    const status = await waitForSealStatus(ctx, pod);
    if (!isOldStorage(await readState(ctx), status.storageType) || !status.initialized) {
      // Never initialise the server here. New keys would overwrite the key Secret, and the real store could
      // no longer be unsealed.
      throw new Refused(
        `${pod}: storage "${status.storageType}", initialized ${status.initialized}; expected the old store with its data. Do not initialise it. Scale the StatefulSet to 0 and check what the data volume contains`,
        "I2",
      );
    }
    // Unseal with the key that is in the key Secret now. Do not require it to be the key that was tested
    // during the migration, because on some migration methods that key belongs to the Raft store.
    await writingIssuers(ctx, async () => {
      if (status.sealed) await ensureUnsealed(ctx, pod, status, { key: () => ctx.keys() });
    });
  },

  async verify(ctx): Promise<Facts<"rollback-unseal">> {
    const pod = `${ctx.input.release}-0`;
    await waitUntilActive(ctx, pod);
    const status = await waitForSealStatus(ctx, pod);
    const before = (await resultOf(ctx, "inventory-cutover"))?.observed.clusterId;
    if (typeof before === "string" && status.clusterId !== before) {
      throw new Refused(
        `the cluster id is ${status.clusterId}, but was ${before} before the migration: this is another store. The release stays paused. Check the volume data-${pod} before anything writes to it`,
        "F97",
      );
    }
    const notRouted = await waitForServices(ctx, "file");
    return { storageType: status.storageType, clusterId: status.clusterId, notRouted };
  },
};
