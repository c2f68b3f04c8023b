import { isEntryOf } from "../cluster/journal";
import { clean } from "../cluster/text";
import { drillJob } from "../jobs/stepJobs";
import { drillConfigs } from "../openbao/config/loopbackConfig";
import { unsealMethodOf } from "../openbao/keys/unsealMethod";
import type { OpenBao } from "../openbao/openBaoClient";
import { UnexpectedReply } from "../openbao/openBaoStatus";
import { isolatedSnapshot } from "../openbao/snapshot/isolatedSnapshot";
import { forceSnapshot } from "../openbao/snapshot/snapshotTransfer";
import { Refused, type StepContext } from "../run/step";
import { unsealTestServer } from "./copyServer";
import { isPodReady } from "./endpoints";
import { waitForSealStatus } from "./serverWaits";
import {
  sealTestServer,
  initEmptyServer,
  planCopyPod,
  runTestServer,
  type Copy,
  type RunningCopy,
} from "./testServer";
import { keyPlace, addRightKey } from "../openbao/keys/keySource";
import { findPod } from "./serverPods";

/**
 * How long to wait for a restore to take effect after the server has responded to it with an error, in
 * seconds.
 */
const RESTORE_GRACE_SECONDS = 30;

export interface DrillOptions<T> {
  readonly file: string;
  /**
   * The name of a running server pod. The test server runs beside it if the first server is not ready.
   */
  readonly beside: string;
  /** The storage paths of the mounts whose data may be included in the test copy. */
  readonly quiet: readonly string[];
  /**
   * An image to test in place of the server's image. If it is set, the test server is started and unsealed
   * twice on the restored data, and is read after the second start.
   */
  readonly image?: string | undefined;
  readonly read: (bao: OpenBao) => Promise<T>;
}

/**
 * Runs a restore drill: restores a snapshot on an isolated test server, unseals that server with the user's
 * seal, and reads it. The real servers are not changed.
 * @throws Refused if the snapshot cannot be restored or unsealed
 */
export async function runDrill<T>(
  step: StepContext,
  { file, beside, quiet, image, read }: DrillOptions<T>,
): Promise<T> {
  // Once step harden-shares has replaced the stored key, key holders have the key shares, even if the config
  // still names the earlier unseal method.
  const hasShares = (await step.journal.entries()).some(isEntryOf("harden-shares", "done"));
  const ctx: StepContext = hasShares ? { ...step, input: { ...step.input, unseal: "people" } } : step;
  const method = unsealMethodOf(ctx.input.unseal, await waitForSealStatus(ctx, beside));
  const { source, trial, ...pod } = await planCopyPod(ctx, method);
  const [restoring, opening] = drillConfigs(source, pod.port);
  // Stage backup has proved that a second pod can mount the first server's volume. Those of the followers may
  // refuse one, as OpenEBS does by default.
  const first = await findPod(ctx, `${ctx.input.release}-0`);
  const job = drillJob(ctx.input, {
    unsealMethod: method,
    trial,
    ordinal: isPodReady(first) ? 0 : Number(beside.split("-").at(-1)),
    serverImage: image,
    secretFiles: {
      "start-1.hcl": restoring,
      "start-2.hcl": opening,
      ...(image !== undefined && { "start-3.hcl": opening }),
    },
    env: { TRIAL_ADDRESS: `127.0.0.1:${pod.port}` },
  });
  const copy: Copy = { name: "drill", job, ...pod, isDeletedEarly: true };
  const { found } = await runTestServer(ctx, copy, async (running) => {
    await restore(ctx, running, file, quiet);
    await unsealCopy(ctx, running, pod.port);
    if (image !== undefined) {
      ctx.log(
        `the test server with image ${clean(image)} was unsealed on the restored snapshot. Restarting it to test a second start`,
      );
      await sealTestServer(ctx, running, 2);
      await running.waitForLogLine("@start 3", ctx.input.podTimeoutSeconds);
      await unsealCopy(ctx, running, pod.port);
    }
    return read(running.bao);
  });
  return found;
}

function unsealCopy(ctx: StepContext, { pod }: RunningCopy, port: number): Promise<void> {
  return unsealTestServer(ctx, pod, () => ctx.keys(), port).catch((error: unknown) => {
    if (!(error instanceof UnexpectedReply) || error.status !== 400) throw error;
    throw new Refused(
      `the key in ${keyPlace(ctx.input)} does not unseal the restored snapshot, so it will not unseal a real server after a restart either. ${addRightKey(ctx.input)}`,
      "F29",
    );
  });
}

async function restore(
  ctx: StepContext,
  running: RunningCopy,
  file: string,
  quiet: readonly string[],
): Promise<void> {
  const { bao, waitForLogLine } = running;
  const { copyTimeoutSeconds } = ctx.input;
  const token = await initEmptyServer(ctx, running, 1);
  const status = await forceSnapshot(
    bao,
    token,
    await isolatedSnapshot(file, quiet),
    copyTimeoutSeconds * 1000,
  );
  // OpenBao 2.6.1 responds with an error even though it has restored the snapshot, so wait briefly after an
  // error, too (I21).
  await waitForLogLine("@start 2", status < 300 ? copyTimeoutSeconds : RESTORE_GRACE_SECONDS).catch(
    (cause: unknown) => {
      if (status < 300) throw cause;
      throw new Refused(
        `the test server of the restore drill answered HTTP ${status} and did not restore the snapshot. Make sure that its node has free disk space for twice the size of the snapshot`,
        "F86",
      );
    },
  );
}
