// Step final-snapshot takes a Raft snapshot of the stopped store, from a temporary server that a Job runs on
// a copy of it.
// Before: the old server, which ran on Raft, is stopped. Stage backup has taken an earlier snapshot of it.
// After: a snapshot of the stopped store is saved next to the earlier snapshot. It contains every
// acknowledged write (F23).
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { loopbackConfig } from "../../openbao/config/loopbackConfig.ts";
import { auditDevices } from "../../openbao/config/serverConfig.ts";
import { removePartials, saveSnapshot } from "../../openbao/snapshot/snapshotTransfer.ts";
import { waitForTestServerPod, unsealTestServer } from "../../server/testServerPod.ts";
import { migrationEnv } from "../../server/emptyStore.ts";
import { backUpTestedKeys } from "../../server/unseal/keyBackup.ts";
import { removeOwnJob, startJob } from "../../jobs/nodeJob.ts";
import { serverConfig } from "../../server/renderedConfig.ts";
import {
  verifiedByAct,
  Refused,
  type Facts,
  type Step,
  type StepContext,
  type Observation,
} from "../../run/step.ts";
import { nodeAtStop } from "../../server/serverPods.ts";
import {
  recordedSnapshot,
  verifySnapshotAndKey,
  refuseUnwritable,
  snapshotFacts,
  snapshotPath,
} from "../../server/snapshotFile.ts";
import { finalSnapshotJob } from "../../jobs/stepJobs.ts";
import { isStarted, readServerState, stopServerRemedy, type ServerState } from "../../server/serverState.ts";
import { resultOf } from "../../run/state/readState.ts";
import type { StepEntry } from "../../cluster/stepRecords.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "final-snapshot": { file: "finalSnapshot"; facts: Snapshot & Generation };
  }
}

const READS = ["snapshot"] as const;

export const finalSnapshot: Step<"final-snapshot", typeof READS, Facts<"final-snapshot">> = {
  id: "final-snapshot",
  reads: READS,
  needsPause: true,

  async observe(ctx): Promise<Observation<"final-snapshot">> {
    const current = await readServerState(ctx);
    if (current.isMigrated)
      return { state: "done", observed: { note: "the data is in its new place already" } };
    const done = await resultOf(ctx, "final-snapshot");
    const isSetAside = (await resultOf(ctx, "set-aside")) !== undefined;
    // Once the old Raft store has been moved to another folder of the volume, this step is not repeated. If
    // the snapshot file is not on this machine, step restore takes the snapshot again.
    if (done !== undefined && (isSetAside || !(await needsFinalSnapshot(ctx, current))))
      return { state: "done", observed: done.observed };
    if (isStarted(current))
      return { state: "refuse", hazard: "F22", why: stillRunningMessage(ctx), remedy: stopServerRemedy(ctx) };
    return { state: "todo", observed: {} };
  },

  act: snapshotStopped,

  verify: verifiedByAct,
};

/**
 * Returns true if the stopped store needs a new snapshot: there is none, its file is on another machine
 * (F28), or a server may have accepted writes since it was taken (F68). The StatefulSet's generation shows
 * the last case, because every scaling increments it.
 */
export async function needsFinalSnapshot(ctx: StepContext, { statefulSet }: ServerState): Promise<boolean> {
  const taken = await resultOf(ctx, "final-snapshot");
  return (
    taken === undefined ||
    taken.observed.generation !== statefulSet.metadata?.generation ||
    !isOnThisMachine(taken)
  );
}

function isOnThisMachine({ observed }: StepEntry<"final-snapshot">): boolean {
  return existsSync(String(observed.file));
}

/**
 * Takes the snapshot of the stopped old Raft store again, and records it in the journal. This is needed if
 * the last one is on another machine, or if somebody has started the old server since. In both cases only the
 * stopped store has all the data.
 */
export async function snapshotAgain(ctx: StepContext<"snapshot">): Promise<void> {
  ctx.log("the last snapshot is not on this machine or out of date, so it is taken again");
  const observed = await snapshotStopped(ctx);
  await ctx.journal.append({ step: "final-snapshot", beat: "done", observed });
}

/**
 * Takes the snapshot of the stopped store.
 * @throws Refused if the server is running
 */
async function snapshotStopped(ctx: StepContext<"snapshot">): Promise<Facts<"final-snapshot">> {
  const current = await readServerState(ctx);
  if (isStarted(current)) throw new Refused(stillRunningMessage(ctx), "F22", stopServerRemedy(ctx));
  const { nodeId, address } = (await recordedSnapshot(ctx))?.observed ?? {};
  if (typeof nodeId !== "string" || typeof address !== "string")
    throw new Refused(
      "the journal does not record the Raft node id of the old server; run stage backup",
      "F72",
    );
  const source = await serverConfig(ctx);
  const folders = auditDevices(source).flatMap((device) =>
    device.file_path?.startsWith("/") === true ? [dirname(device.file_path)] : [],
  );
  const job = finalSnapshotJob(ctx.input, {
    // The config is passed as a secret file, because the options of an audit device may contain a credential.
    secretFiles: { "server.hcl": loopbackConfig(source, { path: "/scratch/data", nodeId, address }) },
    env: {
      BAO_RAFT_NODE_ID: nodeId,
      BAO_CLUSTER_ADDR: `https://${address}`,
      ...(await migrationEnv(ctx)),
    },
    scratchAt: [...new Set(folders)],
    node: await nodeAtStop(ctx),
  });
  // Each snapshot gets a new file name, so that no file is ever overwritten.
  const prefix = `${snapshotPath(ctx)}.final-`;
  const file = `${prefix}${new Date().toISOString().replace(/[:.]/g, "")}`;
  await removePartials(prefix);
  // Check the file first, so that a second OpenBao with all the data is not started in vain.
  await refuseUnwritable(file);
  try {
    await startJob(ctx, job);
    const taken = await snapshotCopy(ctx, await waitForTestServerPod(ctx, job.name), file);
    return { ...taken, generation: current.statefulSet.metadata?.generation };
  } finally {
    await removeOwnJob(ctx, job.name);
  }
}

function stillRunningMessage(ctx: StepContext): string {
  return `${ctx.input.release}-0 is running, so clients can still write to the old store. What they have written will be migrated, too`;
}

async function snapshotCopy(ctx: StepContext, pod: string, file: string): Promise<Facts<"final-snapshot">> {
  const bao = ctx.bao(pod);
  const key = await ctx.keys();
  const { unsealKey } = key;
  await unsealTestServer(ctx, pod, () => Promise.resolve(key));
  await saveSnapshot(bao, await ctx.token(), file, ctx.input.copyTimeoutSeconds * 1000);
  const read = await verifySnapshotAndKey(ctx, file);
  return { ...snapshotFacts(file, read, unsealKey), keyCopy: await backUpTestedKeys(ctx, unsealKey) };
}
