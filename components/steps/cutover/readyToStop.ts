// Checks the preconditions of the migration methods that start with an empty Raft store. The checks run while
// the old server is still available, because a problem that is found after that server has stopped would
// extend the outage until somebody fixes it.
import { resolve } from "node:path";
import { sourceStorage, httpReadTimeout } from "../../openbao/config/serverConfig.ts";
import { MISSING_TOOL, throwUnlessSucceeded } from "../../jobs/jobResult.ts";
import { provenKey } from "../../server/unseal/provenKey.ts";
import { removeOwnJob, runJob } from "../../jobs/nodeJob.ts";
import { serverConfig } from "../../server/renderedConfig.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import {
  recordedSnapshot,
  verifySnapshotAndKey,
  refuseUnwritable,
  snapshotPath,
} from "../../server/snapshotFile.ts";
import { oldRaftAsideJob } from "../../jobs/stepJobs.ts";
import { kubectl, setConfig } from "../../config/commands.ts";
import { readStatefulSet } from "../../server/serverPods.ts";
import { refuseLosingEdits } from "../editGuard.ts";
import { configMapName } from "../../chart/objects.ts";

/**
 * The safety factor for estimating a snapshot's upload time from its download time. The upload may be slower,
 * and the store may have grown.
 */
const UPLOAD_FACTOR = 2;

/**
 * Checks that the steps that follow the stop of the old server can succeed, if the migration method starts
 * with an empty store.
 * @param node the node of openbao-0
 * @throws Refused (F14, F26, F28, F29, F65, I18)
 */
export async function refuseUnready(
  ctx: StepContext<"snapshot" | "discardEdits">,
  node: string | undefined,
): Promise<void> {
  const { method } = ctx.input;
  if (!method.startsEmpty) return;
  await refuseLosingEdits(ctx);
  await refuseSubfolder(ctx);
  await refuseMissingTools(ctx, node);
  if (method.makesNewKeys) return;
  const read = (await recordedSnapshot(ctx))?.observed ?? {};
  if (method.finalSnapshot) {
    await refuseUnwritable(`${snapshotPath(ctx)}.final`);
    await refuseSlowUpload(ctx, Number(read.seconds));
  }
  const file = String(read.file);
  if (method.fromSnapshotFile) {
    await provenKey(
      ctx,
      "Set openbao-migration:snapshot.file to a snapshot that was taken with the new keys, and repeat stage backup.",
    );
    await verifySnapshotAndKey(ctx, file, String(read.sha256));
  } else await provenKey(ctx, `Move "${file}" away, and repeat stage backup, which tests the new key.`);
}

/**
 * Refuses a Raft store that is not at the root of its volume. The Jobs copy the store, and move it out of the
 * way, only there, so a store in a subfolder would stay in place and the server would start on it again.
 */
async function refuseSubfolder(ctx: StepContext): Promise<void> {
  const { type, path } = sourceStorage(await serverConfig(ctx));
  const set = await readStatefulSet(ctx);
  const mounts = set.spec?.template.spec?.containers.flatMap(({ volumeMounts }) => volumeMounts ?? []);
  const root = mounts?.find(({ name }) => name === "data")?.mountPath;
  if (type !== "raft" || path === undefined || root === undefined || resolve(path) === resolve(root)) return;
  throw new Refused(
    `the Raft store is in "${path}", but must be at the root of the data volume, "${root}". The server keeps running`,
    "I18",
    [
      "Either stop the server, move the store there, and change the path in its config. Or leave the store where it is:",
      setConfig({ carry: "none" }),
    ],
  );
}

/**
 * Runs the Job that moves the old store out of the way (step set-aside) in a mode that only checks that the
 * image has the required tools. The Job mounts no volume, because the running server may have exclusive
 * access to it.
 */
async function refuseMissingTools(ctx: StepContext, node: string | undefined): Promise<void> {
  const job = oldRaftAsideJob(ctx.input, { env: { MIGRATION: "none", LOOK_ONLY: "yes" }, node });
  try {
    throwUnlessSucceeded(await runJob(ctx, { ...job, volumes: [] }), { 29: MISSING_TOOL });
  } finally {
    await removeOwnJob(ctx, job.name);
  }
}

/**
 * Refuses if uploading the snapshot would probably exceed the listener's http_read_timeout.
 * @param seconds how long the download of the snapshot took in stage backup
 */
async function refuseSlowUpload(ctx: StepContext, seconds: number): Promise<void> {
  // The duration is unknown if the run died right after it had written the snapshot file.
  if (Number.isNaN(seconds)) return;
  const limit = httpReadTimeout(await serverConfig(ctx));
  if (seconds * UPLOAD_FACTOR <= limit) return;
  const wanted = Math.ceil((seconds * UPLOAD_FACTOR * 2) / 60);
  const { release } = ctx.input;
  throw new Refused(
    `the upload of the snapshot would probably time out: it took ${seconds.toFixed(0)} s to download, and OpenBao ends each request after ${limit} s. The server keeps running`,
    "F14",
    [
      `Add http_read_timeout = "${wanted}m" to the listener. Only the upload needs that setting, so give this edit up when the next preview reports it. Edit the ConfigMap itself, because the release is paused:`,
      kubectl(["edit", "configmap", configMapName(release)]),
      "Then restart the server, so that it reads the new setting:",
      kubectl(["delete", "pod", `${release}-0`]),
    ],
  );
}
