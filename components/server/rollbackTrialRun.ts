import { migrateConfigs } from "../jobs/migrateConfigs.ts";
import { fitsMemory, trialBackJob } from "../jobs/stepJobs.ts";
import { blankConfig, trialConfig } from "../openbao/config/loopbackConfig.ts";
import type { Inventory } from "../openbao/inventory/entries.ts";
import { takeInventory, withoutSelfMade } from "../openbao/inventory/inventory.ts";
import { inventoryKey } from "../openbao/inventory/inventoryStore.ts";
import { joinMountTables } from "../openbao/mountTables.ts";
import type { OpenBao } from "../openbao/openBaoClient.ts";
import { sealStatusIfUp } from "../openbao/openBaoStatus.ts";
import { pipeSnapshot } from "../openbao/snapshot/snapshotTransfer.ts";
import type { Facts, StepContext } from "../run/step.ts";
import { until } from "../run/until.ts";
import {
  initEmptyServer,
  planTestServerPod,
  runTestServer,
  type TestServerRun,
  type RunningTestServer,
} from "./testServer.ts";
import { createStartHandler } from "./trialRun.ts";
import { readUnsealMethod } from "./unseal/unseal.ts";
import { windowFor } from "../openbao/inventory/readWindow.ts";
import { headlessService } from "../chart/objects.ts";
import type { SourceKind } from "../sources/sourceKind.ts";
import { oldStoreOf } from "../run/state/readState.ts";

/**
 * The max_entry_size of the temporary Raft store on which the rollback is tried. It is very large, because
 * that store must accept every entry of the real store.
 */
const ANY_ENTRY_BYTES = 2 ** 30;

export interface RollbackTrialOptions {
  /**
   * The active node, from which a snapshot is taken to try the rollback on a copy. If it is absent, no server
   * is running, and the Raft store on the volume is copied instead.
   */
  readonly leader?: OpenBao;
  /** The Kubernetes node that has the data volume. */
  readonly node: string | undefined;
  /** The storage paths of the mounts whose data may be included in the test copy. */
  readonly quiet: readonly string[];
  /** The size of the store, if it is known. */
  readonly size: Pick<Facts<"rollback-trial">, "entries" | "bytes"> | undefined;
  /** Chooses from a listing the secrets whose values are read. @default all are read, without a listing first */
  readonly chooseSample?: ((listing: Inventory) => ReadonlySet<string> | undefined) | undefined;
}

/**
 * The result of trying the rollback on a copy: the inventory (the list of the content) of the test copy on
 * Raft, and its inventory at the second start on the old storage.
 */
export interface RollbackTrialResult {
  readonly facts: Facts<"rollback-trial">;
  readonly onRaft: Inventory;
  readonly onFiles: Inventory;
  /** True if both have the values of only a sample of the secrets. */
  readonly sampled: boolean;
}

/**
 * Tests the rollback from Raft to the old storage on a copy of the data, without changing the real store. For
 * file storage, the Job leaves the mount tables in its format on the volume for the real rollback.
 * @throws Refused with the test server's own error message if it cannot start on the copy
 */
export async function runRollbackTrial(
  ctx: StepContext<"trial">,
  options: RollbackTrialOptions,
): Promise<RollbackTrialResult> {
  const { kind } = await oldStoreOf(ctx);
  const copy = await planCopy(ctx, options, kind);
  const hmacKey = await inventoryKey(ctx.kube, ctx.input.namespace);
  const { facts, found } = await runTestServer(ctx, copy, async (running) => {
    if (options.leader !== undefined) await streamSnapshotToCopy(ctx, options.leader, running);
    // Use the current key, and not the one that was tested before the migration. The store may have been
    // rekeyed since, and this trial of the rollback tests the current key.
    const during = await createStartHandler(ctx, copy, running, () => ctx.keys());
    const window = await windowFor(ctx.kube, ctx.input.namespace, running.pod);
    const { onRaft, sample } = await during(1, async (bao, token) => {
      const { chooseSample } = options;
      const listing = chooseSample && (await takeInventory(bao, token, { hmacKey, window, namesOnly: true }));
      const sample = listing && chooseSample(listing);
      const read = await takeInventory(bao, token, { hmacKey, window, before: listing, sample });
      if (!kind.isDatabase) await joinMountTables(bao, token);
      return { onRaft: withoutSelfMade(read), sample };
    });
    await during(2, () => Promise.resolve());
    const onFiles = await during(3, (bao, token) =>
      takeInventory(bao, token, { hmacKey, before: onRaft, window, sample }),
    );
    return { onRaft, onFiles, sampled: sample !== undefined };
  });
  return { facts, ...found };
}

async function planCopy(
  ctx: StepContext<"trial">,
  { leader, node, quiet, size }: RollbackTrialOptions,
  kind: SourceKind,
): Promise<TestServerRun> {
  const { release } = ctx.input;
  const { source, trial, ...pod } = await planTestServerPod(ctx, await readUnsealMethod(ctx));
  const server = {
    nodeId: `${release}-0`,
    address: `${release}-0.${headlessService(release)}:8201`,
    port: pod.port,
    maxEntryBytes: ANY_ENTRY_BYTES,
  };
  const fileConfig = trialConfig(source, {
    ...server,
    path: "/scratch/file",
    oldStorage: kind.type,
    rawStorage: false,
  });
  const job = trialBackJob(ctx.input, {
    unsealMethod: pod.unsealMethod,
    trial,
    files: { ...migrateConfigs(release, ANY_ENTRY_BYTES), quiet: quiet.map((path) => `${path}\n`).join("") },
    secretFiles: {
      "start-0.hcl": blankConfig({ ...server, path: "/scratch/source" }),
      "start-1.hcl": trialConfig(source, { ...server, path: "/scratch/raft", rawStorage: true }),
      "start-2.hcl": fileConfig,
      "start-3.hcl": fileConfig,
    },
    env: { TRIAL_ADDRESS: `127.0.0.1:${pod.port}`, COPY_OF: leader === undefined ? "volume" : "snapshot" },
    // `size` counts the raw bytes of a snapshot. The extracted files store them in base64, which takes a third more.
    memory: fitsMemory({ ...size, bytes: (Number(size?.bytes) * 4) / 3 }),
    node,
  });
  return { name: "rollback trial", job, ...pod };
}

/**
 * Streams a snapshot from the leader into the empty test server, because Raft's database file cannot be
 * copied while it is being written. The test server's temporary keys do not fit the restored data, so it
 * seals itself, and the Job then continues with that server's database file.
 */
export async function streamSnapshotToCopy(
  ctx: StepContext,
  leader: OpenBao,
  running: RunningTestServer,
): Promise<void> {
  const { bao } = running;
  const { copyTimeoutSeconds } = ctx.input;
  const token = await initEmptyServer(ctx, running, 0);
  await pipeSnapshot({ bao: leader, token: await ctx.token() }, { bao, token }, copyTimeoutSeconds * 1000);
  // Keep polling the test server, because the Job stops a server that receives no requests.
  await until("the trial's empty server to restore the snapshot", copyTimeoutSeconds, async () =>
    (await sealStatusIfUp(bao))?.sealed === false ? { seen: "not yet" } : { value: true },
  );
}
