// Keeps templates of the user's Jobs that fill the new, empty store (migration method reseed). Kubernetes
// deletes a Job with a TTL within minutes, and Flux cannot recreate it while it is paused for the cutover. So
// a suspended copy of each Job is created while the old server is still running. Like its original, the copy
// may contain credentials, and the same users can read it.
import type { V1CronJob, V1Job, V1JobSpec } from "@kubernetes/client-node";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { removeJob, removeOwnJob } from "../../jobs/nodeJob.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { OUR_LABELS } from "../../cluster/fieldOwners.ts";

/** The annotation that records the UID of the Job from which a copy was made. */
const ORIGINAL = "openbao-raft-migration/original";

export type ReseedJob = NonNullable<StepContext<"reseed">["input"]["reseed"]>["jobs"][number];

/**
 * Returns the name of a Job's copy. It fits the limit of 63 characters, because the config allows at most 52
 * for the original's name.
 */
export function copyName(job: string): string {
  return `reseed-of-${job}`;
}

/**
 * Creates or updates a suspended copy of each of the user's Jobs that will fill the new, empty store.
 * @throws Refused if neither the Job nor a copy of it exists
 */
export async function keepTemplates(ctx: StepContext<"reseed">): Promise<void> {
  const wanted = configuredJobs(ctx);
  if (wanted.length === 0) return;
  const existing = await ctx.kube.list<V1Job & KubeObject>(jobsPath(ctx));
  const findJob = (name: string) => existing.find(({ metadata }) => metadata?.name === name);
  for (const job of wanted) {
    const [original, copy] = [findJob(job.name), findJob(copyName(job.name))];
    if (original === undefined && copy === undefined) throw missingTemplateError(ctx, job);
    const uid = original?.metadata?.uid ?? "";
    if (original === undefined || copy?.metadata?.annotations?.[ORIGINAL] === uid) continue;
    if (copy !== undefined) await removeOwnJob(ctx, copyName(job.name));
    await ctx.kube.create<V1Job & KubeObject>(jobsPath(ctx), {
      apiVersion: "batch/v1",
      kind: "Job",
      metadata: {
        name: copyName(job.name),
        labels: OUR_LABELS,
        annotations: { [ORIGINAL]: uid },
      },
      spec: { ...reusableSpec(original.spec), suspend: true },
    });
  }
}

/** Removes the suspended copies of the user's Jobs, once those Jobs have filled the new store. */
export async function removeTemplates(ctx: StepContext<"reseed">): Promise<void> {
  for (const { name } of configuredJobs(ctx)) {
    await removeJob(ctx.kube, ctx.input.namespace, copyName(name));
  }
}

/**
 * Returns the spec for a new run of one of the user's Jobs that fill the new, empty store, taken from the
 * CronJob, the Job, or the Job's suspended copy.
 * @throws Refused if none of them exists
 */
export async function readTemplate(ctx: StepContext, job: ReseedJob): Promise<V1JobSpec> {
  if (job.kind === "CronJob") {
    const path = `/apis/batch/v1/namespaces/${ctx.input.namespace}/cronjobs/${job.name}`;
    const cron = await ctx.kube.find<V1CronJob & KubeObject>(path);
    if (cron?.spec === undefined) throw missingTemplateError(ctx, job);
    return reusableSpec(cron.spec.jobTemplate.spec);
  }
  const find = (name: string) => ctx.kube.find<V1Job & KubeObject>(`${jobsPath(ctx)}/${name}`);
  const found = (await find(job.name)) ?? (await find(copyName(job.name)));
  if (found?.spec === undefined) throw missingTemplateError(ctx, job);
  return reusableSpec(found.spec);
}

/**
 * Returns a copy of a Job's spec that can be used for a new Job. It drops the selector and the labels that
 * Kubernetes generated for the original, and the TTL, which could delete the new Job before its result is
 * read.
 */
export function reusableSpec(spec: V1JobSpec | undefined): V1JobSpec {
  const { selector: _selector, ttlSecondsAfterFinished: _ttl, manualSelector: _own, ...rest } = spec!;
  const labels = Object.entries(rest.template.metadata?.labels ?? {}).filter(
    ([key]) => !/^(batch\.kubernetes\.io\/)?(controller-uid|job-name)$/.test(key),
  );
  const metadata = { ...rest.template.metadata, labels: Object.fromEntries(labels) };
  return { ...rest, suspend: false, template: { ...rest.template, metadata } };
}

function missingTemplateError({ input: { namespace } }: StepContext, { kind, name }: ReseedJob): Refused {
  return new Refused(
    `there is no ${kind} "${name}" in namespace "${namespace}", but openbao-migration:reseed names it. If Kubernetes has removed it after its TTL, apply its manifest again`,
    "F94",
  );
}

function configuredJobs({ input }: StepContext<"reseed">): readonly ReseedJob[] {
  return (input.reseed?.jobs ?? []).filter(({ kind }) => kind === "Job");
}

export function jobsPath({ input }: StepContext): string {
  return `/apis/batch/v1/namespaces/${input.namespace}/jobs`;
}
