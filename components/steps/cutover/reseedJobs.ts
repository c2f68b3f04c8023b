// Step reseed-jobs runs the user's Jobs that fill the new, empty store, in a migration that does not copy the
// old data (migration method reseed).
// Before: the new store is initialised, unsealed and active, and its keys are in the key Secret.
// After: each Job that the config names has completed once on the new store, in the order of the config.
import type { V1Job, V1Pod } from "@kubernetes/client-node";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { RESEED_JOB_PREFIX } from "../../jobs/leftJobs.ts";
import { hasEnded, removeJob, removeOwnJob, waitForJobEnd, hasCondition } from "../../jobs/nodeJob.ts";
import { describeLastState } from "../../cluster/kubeClient.ts";
import { podsPath } from "../../cluster/paths.ts";
import { explainPendingJob, PodNotStarted, podSelector } from "../../jobs/start/podStart.ts";
import { until } from "../../run/until.ts";
import { jobsPath, removeTemplates, readTemplate, type ReseedJob } from "../backup/reseedTemplates.ts";
import {
  logProgress,
  Refused,
  type Step,
  type StepContext,
  type Facts,
  type Observation,
} from "../../run/step.ts";
import { waitForSealStatus } from "../../server/serverWaits.ts";
import { readServerState } from "../../server/serverState.ts";
import { kubectl } from "../../config/commands.ts";
import { OUR_LABELS } from "../../cluster/fieldOwners.ts";
import { resultOf, readState } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "reseed-jobs": {
      file: "reseedJobs";
      facts: {
        /**
         * The number of pending Jobs in the journal entry for the step's start ("act"), and the names of all
         * Jobs in the entry for its end ("done").
         */
        jobs: number | readonly string[];
      };
    };
  }
}

/**
 * The annotation that records the cluster id of the store that a Job has filled. A Job that filled the store
 * of an earlier attempt has another id, and does not count as done.
 */
const STORE = "openbao-raft-migration/store";

const READS = ["reseed"] as const;

export const reseedJobs: Step<"reseed-jobs", typeof READS> = {
  id: "reseed-jobs",
  reads: READS,
  needsPause: true,

  async observe(ctx): Promise<Observation<"reseed-jobs">> {
    const done = await resultOf(ctx, "reseed-jobs");
    const pending = await pendingJobs(ctx);
    if (done !== undefined && pending.length === 0) return { state: "done", observed: done.observed };
    const { isMigrated, status0 } = await readServerState(ctx);
    if (!isMigrated || status0?.sealed !== false)
      return { state: "refuse", hazard: "F94", why: "the new store is sealed, so no Job can fill it" };
    return { state: "todo", observed: { jobs: pending.length } };
  },

  async act(ctx) {
    for (const [index, job] of await pendingJobs(ctx)) await runOnce(ctx, job, index);
    await removeTemplates(ctx);
  },

  async verify(ctx): Promise<Facts<"reseed-jobs">> {
    for (const [index, job] of await pendingJobs(ctx)) {
      const created = await ctx.kube.get<V1Job & KubeObject>(`${jobsPath(ctx)}/${nameOf(job, index)}`);
      if (!hasCondition(created, "Complete")) throw new Error(`Job ${nameOf(job, index)} is not complete`);
    }
    return { jobs: ctx.input.reseed?.jobs.map(({ name }) => name) ?? [] };
  },
};

/**
 * Returns the Jobs that have not run yet, each with its index in the config. The user may have added Jobs
 * since the last run. A Job that has run is not repeated even if its index has changed, because clients may
 * have changed what it created.
 */
async function pendingJobs(ctx: StepContext<"reseed">): Promise<(readonly [at: number, job: ReseedJob])[]> {
  const done = (await readState(ctx)).step("reseed-jobs").results;
  const ran = done.flatMap(({ observed: { jobs } }) => (typeof jobs === "object" ? jobs : []));
  return [...(ctx.input.reseed?.jobs ?? []).entries()].filter(([, { name }]) => !ran.includes(name));
}

/**
 * Runs one of the user's Jobs that fill the new, empty store, and waits for its end. A completed Job is not
 * run again, but a failed or interrupted Job is.
 */
async function runOnce(ctx: StepContext, job: ReseedJob, index: number): Promise<void> {
  const name = nameOf(job, index);
  const store = (await waitForSealStatus(ctx, `${ctx.input.release}-0`)).clusterId ?? "";
  const found = await ctx.kube.find<V1Job & KubeObject>(`${jobsPath(ctx)}/${name}`);
  const earlier = found?.metadata?.annotations?.[STORE] === store ? found : undefined;
  if (earlier !== undefined && hasCondition(earlier, "Complete")) return;
  if (earlier === undefined || hasCondition(earlier, "Failed")) {
    const spec = await readTemplate(ctx, job);
    if (found !== undefined) {
      await removeJob(ctx.kube, ctx.input.namespace, name);
    }
    await ctx.kube.create<V1Job & KubeObject>(jobsPath(ctx), {
      apiVersion: "batch/v1",
      kind: "Job",
      metadata: {
        name,
        labels: OUR_LABELS,
        annotations: { [STORE]: store },
      },
      spec,
    });
  }
  logProgress(ctx, `waiting for ${job.kind} ${job.name} to fill the store`);
  await waitForStart(ctx, name);
  const ended = await waitForJobEnd(ctx.kube, ctx.input.namespace, name, {
    timeoutSeconds: ctx.input.copyTimeoutSeconds,
  });
  if (hasCondition(ended, "Failed")) {
    throw new Refused(`Job ${name} failed, so content is missing from the new store`, "F94", [
      "Fix the cause, which its log shows:",
      kubectl(["logs", `job/${name}`]),
    ]);
  }
}

/** Waits until a container of the Job has run. Otherwise it removes the Job, which must not write to the store later. */
async function waitForStart(ctx: StepContext, name: string): Promise<void> {
  const { kube, input } = ctx;
  const hasStarted = ({ status }: V1Pod): boolean =>
    status?.phase !== "Pending" ||
    status.initContainerStatuses?.some(({ state }) => state?.running !== undefined) === true;
  try {
    await until(`the pod of Job ${name} to start`, input.podTimeoutSeconds, async () => {
      const job = await kube.find<V1Job & KubeObject>(`${jobsPath(ctx)}/${name}`);
      if (job === undefined || hasEnded(job)) return { value: true };
      const pods = await kube.list<V1Pod & KubeObject>(podsPath(input.namespace), podSelector(job));
      return pods.some(hasStarted) ? { value: true } : { seen: describeLastState(pods[0]) };
    }).catch(explainPendingJob(ctx, name));
  } catch (error) {
    if (error instanceof PodNotStarted) await removeOwnJob(ctx, name);
    throw error;
  }
}

function nameOf(job: ReseedJob, index: number): string {
  return `${RESEED_JOB_PREFIX}${index}-${job.name}`.slice(0, 63).replace(/[-.]+$/, "");
}
