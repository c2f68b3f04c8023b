import { hasOurLabels } from "../../cluster/fieldOwners.ts";
import type { V1Job } from "@kubernetes/client-node";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { deliveryOf } from "../deliveryOf.ts";
import { readRelease, releasePath } from "../releaseReader.ts";
import {
  isReconciling,
  describeReadyCondition,
  runSeconds,
  type Kustomization,
} from "../flux/fluxObjects.ts";
import { removeOwnJob } from "../../jobs/nodeJob.ts";
import {
  isMarked,
  isOwner,
  isOwnerPaused,
  isPaused,
  ownerPause,
  writersOf,
  type Writer,
} from "./pauseRecord.ts";
import type { Facts, StepContext } from "../../run/step.ts";
import { until, adviseOnTimeout } from "../../run/until.ts";
import { helmReleaseOf } from "../release.ts";
import { kubectl } from "../../config/commands.ts";
import { ownerPath } from "../flux/fluxOwner.ts";
import { helmReleaseIn } from "../flux/helmRelease.ts";
import { isResourceSet, hasAnswered, type ResourceSet } from "../flux/resourceSet.ts";
import { waitForResourceSet } from "../flux/resourceSetResume.ts";

/** True when nothing is left for `pauseAll` to do. */
export async function allPaused(ctx: StepContext): Promise<boolean> {
  const release = await readRelease(ctx.kube, ctx.input);
  const writers = await writersOf(ctx, release);
  return (
    isPaused(release) &&
    deliveryOf(ctx.input).isPauseComplete(release) &&
    writers.every(({ suspended }) => suspended) &&
    writers.filter(isOwner).every((owner) => isOwnerPaused(owner) && isOwnerIdle(owner))
  );
}

/**
 * Pauses the owners, the release and the CronJobs. An owner is first, and its running
 * reconciliation must finish, because it would otherwise remove `suspend` from the other objects.
 */
export async function pauseAll(ctx: StepContext): Promise<void> {
  for (const writer of await writersOf(ctx)) {
    if (writer.path === releasePath(ctx.input)) {
      // Read the release again. The Kustomization's last reconciliation may have changed its values, which
      // are now recorded for a rollback.
      await deliveryOf(ctx.input).pause(ctx, await readRelease(ctx.kube, ctx.input));
    } else if (isOwner(writer)) await pauseOwner(ctx, writer);
    else await suspend(ctx, writer);
  }
}

/**
 * Waits, with a timeout, until no controller is working on the release and no Job is running in the
 * namespace. A Job that a killed run of this program left behind is deleted.
 */
export async function waitUntilIdle(ctx: StepContext): Promise<Facts<"pause" | "rollback-begin">> {
  for (const owner of (await writersOf(ctx)).filter(isOwner)) await ownerIdle(ctx, owner);
  const release = await deliveryOf(ctx.input).waitIdle(ctx);
  const running = await ctx.kube.list<V1Job & KubeObject>(
    `/apis/batch/v1/namespaces/${ctx.input.namespace}/jobs`,
  );
  for (const job of running.filter((j) => (j.status?.active ?? 0) > 0)) {
    const name = job.metadata?.name ?? "";
    // This run owns the Lease, so the Job belongs to a run that died. Do not wait for it: it could run for
    // another hour while the server is down (hazard F17).
    if (hasOurLabels(job)) {
      await removeOwnJob(ctx, name);
      continue;
    }
    await ctx.kube
      .waitFor<V1Job & KubeObject>(
        `/apis/batch/v1/namespaces/${ctx.input.namespace}/jobs`,
        name,
        (object) => (object?.status?.active ?? 0) === 0,
        {
          what: `Job ${name} to end, because it may write to OpenBao`,
          timeoutSeconds: ctx.input.podTimeoutSeconds,
        },
      )
      .catch(
        adviseOnTimeout([
          "If the Job is itself waiting for OpenBao, delete it:",
          kubectl(["delete", "job", name]),
        ]),
      );
  }
  const jobs = (await writersOf(ctx)).filter(
    (writer) => writer.path.includes("/cronjobs/") && isMarked(writer),
  );
  return {
    helmRelease: helmReleaseOf(ctx.input).name,
    kustomization: ownerPath(helmReleaseIn(release)) ?? null,
    cronJobs: jobs.map(({ object }) => object?.metadata?.name),
  };
}

/**
 * Pauses the owner and waits until it is idle. It is annotated even if the user had already suspended
 * it, because a parent Kustomization could resume it with `suspend: false` from Git (I38).
 */
async function pauseOwner(ctx: StepContext, owner: Writer): Promise<void> {
  if (!isOwnerPaused(owner)) await ctx.kube.mergePatch(owner.path, ownerPause(owner.path, ctx.lease.holder));
  await ownerIdle(ctx, owner);
}

/**
 * Waits for a reconciliation that began before the Kustomization was suspended. That reconciliation keeps
 * writing until it finishes or reaches the Kustomization's own timeout.
 */
async function ownerIdle(ctx: StepContext, { path, object }: Writer): Promise<void> {
  if (isResourceSet(path)) return waitForResourceSet(ctx, path);
  const what = `Kustomization ${object?.metadata?.name} to finish the run that began before it was suspended`;
  await until(what, ctx.input.podTimeoutSeconds + runSeconds(object as Kustomization), async () => {
    const seen = await ctx.kube.get<Kustomization>(path);
    return isReconciling(seen)
      ? { seen: `still reconciling, ${describeReadyCondition(seen)}` }
      : { value: true };
  }).catch(
    adviseOnTimeout(
      "If its controller was stopped during that run, resume the Kustomization, and wait until it is ready.",
    ),
  );
}

function isOwnerIdle({ path, object }: Writer): boolean {
  return isResourceSet(path) ? hasAnswered(object as ResourceSet) : !isReconciling(object as Kustomization);
}

async function suspend(ctx: StepContext, { path, suspended }: Writer): Promise<void> {
  // A CronJob that was already suspended gets no pause annotation, so it stays suspended after the migration.
  if (suspended) return;
  await ctx.kube.mergePatch(path, ownerPause(path, ctx.lease.holder));
}
