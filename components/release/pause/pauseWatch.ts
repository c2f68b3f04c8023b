import { setTimeout as delay } from "node:timers/promises";
import { KubeError } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { deliveryInfo } from "../deliveryInfo.ts";
import { releasePath } from "../releaseReader.ts";
import { isOwner, pauseBroken, resumedBySomebody, writersOf, writerOf } from "./pauseRecord.ts";
import { Refused, type StepContext, type Obstacle } from "../../run/step.ts";
import { withAbortableWaits } from "../../run/waitGuard.ts";
import { underLease } from "../../access/underLease.ts";
import type { InputField } from "../../run/stepInput.ts";

/** The polling interval for the objects that are not watched: the CronJobs and Helm's revisions. */
const POLL_INTERVAL_MS = 5_000;
/**
 * The delay before a watch is restarted. It prevents a busy loop if a watch reports a change that the full
 * check does not confirm.
 */
const RECHECK_MS = 1_000;
const WATCH_SECONDS = 3_600;

/**
 * Checks once that the whole pause is still intact.
 * @throws Refused if the pause is broken (hazard F53)
 */
export type StillPaused = () => Promise<void>;

/**
 * Runs `work` while watching the HelmRelease and the Kustomization that applies it. If somebody ends the
 * pause, every wait in `work` is aborted, and its next check of the Lease throws. This keeps `work` from
 * writing or restoring anything on the basis of outdated information.
 * @throws Refused that names who ended the pause (hazard F53)
 */
export async function whilePaused<T, Reads extends InputField = never>(
  ctx: StepContext<Reads>,
  work: (watched: StepContext<Reads>, stillPaused: StillPaused) => Promise<T>,
  pollIntervalMs = POLL_INTERVAL_MS,
): Promise<T> {
  const [ended, broken] = [new AbortController(), new AbortController()];
  const stillPaused: StillPaused = async () => {
    broken.signal.throwIfAborted();
    const obstacle = await pauseBroken(ctx).catch((error: unknown) => deletedObject(ctx, error));
    if (obstacle === undefined) return;
    broken.abort(new Refused(obstacle.why, "F53", obstacle.remedy));
    broken.signal.throwIfAborted();
  };
  const checkPause = () => stillPaused().catch(() => undefined);
  void followWriters(ctx, ended.signal, checkPause);
  const timer = setInterval(() => void checkPause(), pollIntervalMs);
  try {
    return await withAbortableWaits(broken.signal, () =>
      work(watchedContext(ctx, broken.signal, stillPaused), stillPaused),
    );
  } finally {
    clearInterval(timer);
    ended.abort();
  }
}

/**
 * Returns a step context whose waits are aborted when the pause is broken, and which checks the pause
 * together with the Lease before each write.
 */
function watchedContext<Reads extends InputField>(
  ctx: StepContext<Reads>,
  broken: AbortSignal,
  stillPaused: StillPaused,
): StepContext<Reads> {
  const lease = {
    holder: ctx.lease.holder,
    value: ctx.lease.value,
    withoutPause: ctx.lease.withoutPause ?? ctx.lease,
    async assertHeld() {
      const paused = stillPaused();
      // Both are read at once. A lost Lease takes precedence, because a step cleans up after a broken pause.
      paused.catch(() => undefined);
      await ctx.lease.assertHeld();
      await paused;
    },
  };
  const watched = underLease(ctx, lease);
  watched.kube.waitFor = (collection, which, done, options) => {
    const signal = options.signal === undefined ? broken : AbortSignal.any([broken, options.signal]);
    return ctx.kube.waitFor(collection, which, done, { ...options, signal });
  };
  return watched;
}

/**
 * Watches the release and its Kustomization for signs of a broken pause. Never throws: if a watch fails, the
 * periodic check still detects a broken pause, only later.
 */
async function followWriters(
  ctx: StepContext,
  ended: AbortSignal,
  checkPause: () => Promise<void>,
): Promise<void> {
  try {
    const release = releasePath(ctx.input);
    const paths = (await writersOf(ctx))
      .filter((writer) => writer.path === release || isOwner(writer))
      .map(({ path }) => path);
    await Promise.all(paths.map((path) => follow(ctx, path, ended, checkPause)));
  } catch (error) {
    if (!ended.aborted)
      ctx.log(
        `cannot watch whether the release stays paused, so it is checked every few seconds instead: ${String(error)}`,
      );
  }
}

async function follow(
  ctx: StepContext,
  path: string,
  ended: AbortSignal,
  checkPause: () => Promise<void>,
): Promise<void> {
  const collection = path.split("/").slice(0, -1).join("/");
  const name = path.split("/").at(-1)!;
  const options = { what: `${name} to be resumed`, timeoutSeconds: WATCH_SECONDS, signal: ended };
  while (!ended.aborted) {
    try {
      await ctx.kube.waitFor<KubeObject>(collection, name, (seen) => mayBeBroken(ctx, path, seen), options);
      await checkPause();
    } catch (error) {
      if (!(error instanceof KubeError && error.reason === "Timeout")) throw error;
    }
    await delay(RECHECK_MS, undefined, { signal: ended });
  }
}

/**
 * Returns true if this one object suggests that the pause is broken. The caller confirms that with a full
 * check.
 */
function mayBeBroken(ctx: StepContext, path: string, object: KubeObject | undefined): boolean {
  if (object === undefined) return true;
  const release = releasePath(ctx.input);
  if (path === release) return deliveryInfo(ctx.input).suggestsBrokenPause?.(ctx.input, object) ?? false;
  return resumedBySomebody([writerOf(path, object)], release).length > 0;
}

/**
 * Reports a 404 error as a broken pause, because a deleted HelmRelease or Kustomization is no longer paused.
 * Other errors say nothing about the pause, and are rethrown.
 */
function deletedObject({ input }: StepContext, error: unknown): Obstacle {
  if (!(error instanceof KubeError) || error.status !== 404) throw error;
  return {
    why: `${error.message}: somebody deleted it during the migration. Nothing was changed since`,
    remedy: deliveryInfo(input).advice.restoreDeleted,
  };
}
