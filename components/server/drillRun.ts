// A restore drill proves that a Raft snapshot can be restored, without changing the real servers. A Job
// (jobs/drill.sh) starts an isolated test server several times. Start N uses the config start-N.hcl, and logs
// "@start N". At start 1 the server is empty and receives the snapshot. At start 2 it is unsealed with the
// user's seal. Start 3 happens only if another image is tested.
import { drillJob } from "../jobs/stepJobs.ts";
import { drillConfigs } from "../openbao/config/loopbackConfig.ts";
import { unsealMethodOf } from "../openbao/keys/unsealMethod.ts";
import type { OpenBao } from "../openbao/openBaoClient.ts";
import { UnexpectedReply } from "../openbao/openBaoStatus.ts";
import { isolatedSnapshot } from "../openbao/snapshot/isolatedSnapshot.ts";
import { forceSnapshot } from "../openbao/snapshot/snapshotTransfer.ts";
import { Refused, type StepContext } from "../run/step.ts";
import { unsealTestServer } from "./testServerPod.ts";
import { isPodReady } from "./endpoints.ts";
import { waitForSealStatus } from "./serverWaits.ts";
import {
  sealTestServer,
  initEmptyServer,
  planTestServerPod,
  runTestServer,
  type TestServerRun,
  type RunningTestServer,
  type TestPodContent,
} from "./testServer.ts";
import { keyPlace, addRightKey } from "../openbao/keys/keySource.ts";
import { findPod } from "./serverPods.ts";
import { readState } from "../run/state/readState.ts";

/** How long to wait for a restore to take effect after the server has responded to it with an error. */
const RESTORE_GRACE_SECONDS = 30;

/** The tests of an image that the real servers do not run yet. Each judge throws `Refused` if the image fails. */
export interface ImageTest {
  /** The lines for jobs/testFiles.sh. */
  readonly fileTests: readonly string[];
  /** Is called before anybody has to unseal the test server. */
  judgeFiles(pod: TestPodContent): void;
  judgeServer(bao: OpenBao): Promise<void>;
}

export interface DrillOptions<T> {
  readonly snapshotFile: string;
  /** The leader's pod. The test server mounts its volume, for the plugins, if openbao-0 is not ready. */
  readonly leader: string;
  /** The storage paths of the mounts whose data may be included in the test copy. */
  readonly includedMounts: readonly string[];
  /** The test server's image. @default that of the StatefulSet */
  readonly image?: string | undefined;
  /** If it is set, the test server is started and unsealed twice on the restored data, and is read after the second start. */
  readonly imageTest?: ImageTest | undefined;
  readonly read: (bao: OpenBao) => Promise<T>;
}

/**
 * Runs the drill, and returns what `read` has read from the restored server.
 * @throws Refused if the snapshot cannot be restored or unsealed
 */
export async function runDrill<T>(
  step: StepContext<"trial">,
  { snapshotFile, leader, includedMounts, image, imageTest, read }: DrillOptions<T>,
): Promise<T> {
  // Once step harden-shares has replaced the stored key, key holders have the key shares, even if the config
  // still names the earlier unseal method.
  const hasKeyHolders = (await readState(step)).step("harden-shares").isDone;
  const ctx: StepContext<"trial"> = hasKeyHolders
    ? { ...step, input: { ...step.input, unseal: "people" } }
    : step;
  const method = unsealMethodOf(ctx.input.unseal, await waitForSealStatus(ctx, leader));
  const { source: serverConfig, trial, ...testPod } = await planTestServerPod(ctx, method);
  const [emptyConfig, restoredConfig] = drillConfigs(serverConfig, testPod.port);
  // Stage backup has proved that a second pod can mount the volume of openbao-0. Those of the followers may
  // refuse one, as OpenEBS does by default.
  const pod0 = await findPod(ctx, `${ctx.input.release}-0`);
  const job = drillJob(ctx.input, {
    unsealMethod: method,
    trial,
    ordinal: isPodReady(pod0) ? 0 : Number(leader.split("-").at(-1)),
    serverImage: image,
    ...(imageTest && { files: { tests: imageTest.fileTests.map((test) => `${test}\n`).join("") } }),
    secretFiles: {
      "start-1.hcl": emptyConfig,
      "start-2.hcl": restoredConfig,
      ...(imageTest && { "start-3.hcl": restoredConfig }),
    },
    env: { TRIAL_ADDRESS: `127.0.0.1:${testPod.port}` },
  });
  const copy: TestServerRun = { name: "drill", job, ...testPod, isDeletedEarly: true };
  const { found } = await runTestServer(ctx, copy, async (running) => {
    await running.waitForLogLine("@start 1", ctx.input.podTimeoutSeconds);
    imageTest?.judgeFiles(running);
    await restoreSnapshot(ctx, running, snapshotFile, includedMounts);
    await unsealRestoredServer(ctx, running, testPod.port);
    if (imageTest !== undefined) {
      ctx.log(
        `the test server with the new image was unsealed on the restored snapshot. Restarting it to test a second start`,
      );
      await sealTestServer(ctx, running, 2);
      await running.waitForLogLine("@start 3", ctx.input.podTimeoutSeconds);
      await unsealRestoredServer(ctx, running, testPod.port);
      await imageTest.judgeServer(running.bao);
    }
    return read(running.bao);
  });
  return found;
}

async function restoreSnapshot(
  ctx: StepContext,
  running: RunningTestServer,
  snapshotFile: string,
  includedMounts: readonly string[],
): Promise<void> {
  const { bao, waitForLogLine } = running;
  const { copyTimeoutSeconds } = ctx.input;
  const token = await initEmptyServer(ctx, running, 1);
  const status = await forceSnapshot(
    bao,
    token,
    await isolatedSnapshot(snapshotFile, includedMounts),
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

function unsealRestoredServer(ctx: StepContext, { pod }: RunningTestServer, port: number): Promise<void> {
  return unsealTestServer(ctx, pod, () => ctx.keys(), port).catch((error: unknown) => {
    if (!(error instanceof UnexpectedReply) || error.status !== 400) throw error;
    throw new Refused(
      `the key in ${keyPlace(ctx.input)} does not unseal the restored snapshot, so it will not unseal a real server after a restart either. ${addRightKey(ctx.input)}`,
      "F29",
    );
  });
}
