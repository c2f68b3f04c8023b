// Step backup-file downloads the backup copy of the old store to the machine that runs this program.
// Before: step file-copy has left a verified backup copy on the volume of openbao-0.
// After: that copy, still encrypted, is in a file on this machine. Each entry in the file was compared with
// the copy's manifest.
import { createWriteStream } from "node:fs";
import { rm, stat } from "node:fs/promises";
import { openPodSocket } from "../../cluster/podSocket.ts";
import { MISSING_TOOL, throwUnlessSucceeded } from "../../jobs/jobResult.ts";
import { removeOwnJob, runJob } from "../../jobs/nodeJob.ts";
import { explainPendingJob } from "../../jobs/start/podStart.ts";
import { backupFileJob } from "../../jobs/stepJobs.ts";
import { archiveProblem } from "../../openbao/backupArchive.ts";
import { announcedSender, receiveArchive, type Sender } from "../../openbao/backupDownload.ts";
import { digestOf } from "../../openbao/snapshot/snapshotTransfer.ts";
import {
  verifiedByAct,
  Refused,
  type Facts,
  type Observation,
  type Step,
  type StepContext,
} from "../../run/step.ts";
import { until } from "../../run/until.ts";
import { podOfJob } from "../../server/testServerPod.ts";
import { readServerState } from "../../server/serverState.ts";
import { writeBackupFile, observeBackupFile } from "../localBackupFile.ts";
import { docsPath } from "../../config/commands.ts";
import { factsWhileDown } from "../../server/stoppedServer.ts";
import { NOTE } from "../../run/stepEvents.ts";
import { resultOf } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "backup-file": { file: "backupFile"; facts: LocalBackupFile & Manifest };
  }
}

const PORT = 18_210;

const READS = ["backupFile"] as const;

export const backupFile: Step<"backup-file", typeof READS, Facts<"backup-file">> = {
  id: "backup-file",
  reads: READS,

  async observe(ctx): Promise<Observation<"backup-file">> {
    const observation = await observeBackupFile(ctx, "backup-file", ctx.input.backupFile);
    if (observation.state !== "todo") return observation;
    const current = await readServerState(ctx);
    if (!current.isMigrated) {
      if ((await factsWhileDown(ctx, "file-copy", current)) === undefined) return observation;
      ctx.log("no backup file is written, because that would prolong the outage");
      return { state: "done", observed: { note: "the cutover has the server down" } };
    }
    ctx.log(
      "no backup file is written, because the data is on Raft already. To back up Raft, set backup.snapshotFile",
    );
    return { state: "done", observed: { note: "the data is on Raft already" } };
  },

  async act(ctx): Promise<Facts<"backup-file">> {
    const copy = await resultOf(ctx, "file-copy");
    const { entries, manifest } = copy?.observed ?? {};
    if (manifest === undefined)
      throw new Refused("the journal does not record a backup copy from step file-copy", "F72");
    const facts = await writeBackupFile(ctx, ctx.input.backupFile, async (draft) => {
      try {
        await fetchCopy(ctx, draft);
        const problem = await archiveProblem(draft, manifest);
        if (problem === undefined) return { sha256: await digestOf(draft), bytes: (await stat(draft)).size };
        throw new Refused(
          `the downloaded backup failed its verification and was not kept: ${problem}. The server was not touched. If the next run fails in the same way, check the disk of ${ctx.input.release}-0`,
          "F83",
        );
      } catch (error) {
        await rm(draft, { force: true });
        throw error;
      }
    });
    ctx.log(
      `"${facts.file}" contains the encrypted store as it was at ${copy?.time}. ${docsPath("backups.md")} describes how to restore a server from it`,
      [],
      NOTE,
    );
    return { ...facts, entries, manifest };
  },

  verify: verifiedByAct,
};

async function fetchCopy(ctx: StepContext, draft: string): Promise<void> {
  const job = backupFileJob(ctx.input, PORT);
  let sender: Sender | undefined;
  const ended = runJob(ctx, job, (line) => void (sender ??= announcedSender(line))).then((result) =>
    throwUnlessSucceeded(result, {
      22: [
        "the backup copy from step file-copy is no longer on the volume. Take a VolumeSnapshot instead, remove backup.file from the config, and waive check backup-off-volume",
        "F83",
      ],
      29: MISSING_TOOL,
    }),
  );
  const abort = new AbortController();
  const signal = AbortSignal.any([abort.signal, AbortSignal.timeout(job.timeoutSeconds * 1000)]);
  const fetched = until(`Job ${job.name} to send the backup copy`, ctx.input.podTimeoutSeconds, async () => {
    signal.throwIfAborted();
    if (sender === undefined) return { seen: "its script has not started" };
    const pod = (await podOfJob(ctx, job.name))?.metadata?.name;
    return pod === undefined ? { seen: "it has no pod" } : download(ctx, { pod, sender }, draft, signal);
  });
  try {
    await Promise.race([fetched, ended.then(() => fetched)]).catch(explainPendingJob(ctx, job.name));
  } finally {
    abort.abort();
    await fetched.catch(() => undefined);
    await removeOwnJob(ctx, job.name);
  }
}

/**
 * Makes one attempt to download the backup through a port-forward. The caller retries, because the Job logs
 * "@listening" a moment before its port is open.
 */
async function download(
  { kube, input }: StepContext,
  { pod, sender }: { readonly pod: string; readonly sender: Sender },
  draft: string,
  signal: AbortSignal,
): Promise<{ value: true } | { seen: string }> {
  await rm(draft, { force: true });
  const socket = await openPodSocket(kube.config, input.namespace, pod, PORT);
  const sink = createWriteStream(draft, { flags: "wx", mode: 0o600, flush: true });
  try {
    await receiveArchive(socket, sender, sink, signal);
    return sink.bytesWritten > 0 ? { value: true } : { seen: "no answer" };
  } catch (error) {
    const { message, code } = error as NodeJS.ErrnoException;
    // TLS reports a connection that ends before its handshake as ECONNRESET.
    const isRefused = message.startsWith("port-forward") || code === "ECONNRESET";
    if (sink.bytesWritten === 0 && isRefused) return { seen: message };
    throw new Error(
      `the download of the backup was interrupted after ${sink.bytesWritten} bytes (${message}). The server was not touched`,
      { cause: error },
    );
  } finally {
    socket.destroy();
  }
}
