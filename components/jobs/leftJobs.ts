// Removes the program's Jobs at the end of a step, including those of earlier runs. A finished pod that names a claim
// blocks the deletion of that claim, and keeps Longhorn from mounting the volume again for the server's pod.
// No step needs an earlier Job of a script: what it has done is recorded on the volume and in the journal.
import { hasOurLabels } from "../cluster/fieldOwners.ts";
import type { V1Job } from "@kubernetes/client-node";
import { nameOf } from "../cluster/fields.ts";
import { removeIfExists } from "../cluster/kubeClient.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import { LeaseHeld } from "../cluster/lease.ts";
import { kubectl } from "../config/commands.ts";
import type { StepContext } from "../run/step.ts";
import { removeIfFinished } from "./finishedJobs.ts";
import { keepFailedJobLog, readJobLog } from "./jobLog.ts";
import { hasCondition, hasEnded } from "./nodeJob.ts";
import { readState } from "../run/state/readState.ts";

type Job = V1Job & KubeObject;

/** The beginning of the name of each run of a user's Job that fills a new store. */
export const RESEED_JOB_PREFIX = "openbao-reseed-";

/** The longest time for which the removal delays the end of a step. */
const LIMIT_SECONDS = 15;

/**
 * Removes the Jobs. It never throws, because it must not change a step's result, and the next step tries again.
 * @param isRunOver true if no step follows. Otherwise nothing is done during an outage.
 */
export async function removeLeftJobs(ctx: StepContext, isRunOver: boolean): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const limit = new Promise((resolve) => (timer = setTimeout(resolve, LIMIT_SECONDS * 1000)));
  await Promise.race([removeAll(ctx, isRunOver).catch(() => undefined), limit]);
  clearTimeout(timer);
}

async function removeAll(ctx: StepContext, isRunOver: boolean): Promise<void> {
  const migration = await readState(ctx);
  const isOutage = migration.outage !== undefined;
  if (isOutage && !isRunOver) return;
  // Until that step is done, a user's Job is the only record that it has run. Its log is not ours to print, either.
  const isReseeding = migration.step("reseed-jobs").isUnfinished;
  const jobs = `/apis/batch/v1/namespaces/${ctx.input.namespace}/jobs`;

  async function remove(job: Job): Promise<void> {
    const [name, uid = ""] = [nameOf(job), job.metadata?.uid];
    const isUsers = name.startsWith(RESEED_JOB_PREFIX);
    if (isUsers && (isReseeding || !hasEnded(job))) return;
    // A copy that is still under way saves the next run a part of the outage.
    if (isOutage && !(await hasScriptEnded(ctx, job))) return;
    if (!isUsers && hasCondition(job, "Failed") && !ctx.startedJobs.has(uid))
      await keepFailedJobLog(ctx, job);
    try {
      if (await removeIfFinished(ctx, ctx.kube, name)) return;
      await removeIfExists(ctx.kube, `${jobs}/${name}`, { propagationPolicy: "Foreground" });
    } catch (error) {
      if (error instanceof LeaseHeld) return;
      return ctx.log(`Warning: Job ${name} could not be removed (${(error as Error).message}).`, [
        "Its pod can keep Longhorn from mounting the volume again, so delete it after this run:",
        kubectl(["delete", "job", name, "--ignore-not-found"]),
      ]);
    }
    const wait = { what: `Job ${name} to be gone`, timeoutSeconds: LIMIT_SECONDS };
    if (!isOutage) await ctx.kube.waitFor(jobs, name, (seen) => seen === undefined, wait);
  }

  await Promise.allSettled((await ctx.kube.list<Job>(jobs)).filter(isLeft).map(remove));
}

/** A suspended Job has no pod. It is the template for a reseed. */
function isLeft(job: Job): boolean {
  return hasOurLabels(job) && job.spec?.suspend !== true && job.metadata?.deletionTimestamp === undefined;
}

/** The Job's status follows the script's last line only after some seconds. */
async function hasScriptEnded(ctx: StepContext, job: Job): Promise<boolean> {
  return hasEnded(job) || (await readJobLog(ctx, job)).some((line) => line.startsWith("@result "));
}
