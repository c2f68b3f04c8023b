import { retryTransient } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { logProgress, Refused, type StepContext } from "../../run/step.ts";
import { until, adviseOnTimeout } from "../../run/until.ts";
import { requestNow } from "./fluxPause.ts";
import { APPLYING_ANNOTATION } from "../release.ts";
import { releasePlace } from "./fluxFacts.ts";
import { releasePath } from "../releaseReader.ts";
import { whatFluxWaitsFor, describeRelease } from "./fluxCommands.ts";
import { rollback } from "../../config/commands.ts";
import { condition, type HelmRelease } from "./helmRelease.ts";
import { withoutLeaseCheck } from "../../access/uncheckedWriter.ts";
import { isRollbackStep } from "../../cluster/stepIds.ts";
import { keepImageTag } from "./fluxPins.ts";

/**
 * How long Flux may retry an upgrade that failed before Helm stored a revision, for example because the
 * chart's schema rejected the values.
 */
const RETRY_MS = 30_000;

/**
 * Resumes the HelmRelease so that helm-controller applies its values once, and waits until `missing` reports
 * that the live objects are complete. The HelmRelease is then suspended again, even after a failure, because
 * nothing else may upgrade the release during the migration.
 * @throws Refused if the upgrade fails (F54)
 */
export async function applyOnce(
  ctx: StepContext,
  missing: () => Promise<string | undefined>,
  retryMs = RETRY_MS,
): Promise<void> {
  await keepImageTag(ctx);
  const resumed = await setReleaseSuspended(ctx, false);
  const generation = resumed.metadata?.generation ?? 0;
  logProgress(ctx, "waiting for Flux to upgrade the release");
  const wait = {
    what: "Flux to upgrade the release",
    timeoutSeconds: ctx.input.podTimeoutSeconds,
  };
  const deadline = Date.now() + wait.timeoutSeconds * 1000;
  let failedAt: number | undefined;
  try {
    await until(wait.what, wait.timeoutSeconds, async () => {
      const ended = (one: HelmRelease | undefined) => upgradeResult(one, generation) !== undefined;
      const timeoutSeconds = Math.max(1, Math.ceil((deadline - Date.now()) / 1000));
      const options = { ...wait, timeoutSeconds };
      const release = await ctx.kube.waitFor<HelmRelease>(...releasePlace(ctx.input), ended, options);
      const result = upgradeResult(release, generation);
      if (result !== "applied") {
        failedAt ??= Date.now();
        if (result === "failed" || Date.now() - failedAt >= retryMs) throw upgradeRefusal(ctx, release);
        return { seen: "UpgradeFailed, and Flux tries again" };
      }
      const lack = await missing();
      return lack === undefined ? { value: true } : { seen: lack };
    }).catch(adviseOnTimeout(whatFluxWaitsFor(ctx.input)));
  } finally {
    await retryTransient(() => suspendAgain({ ...ctx, kube: withoutLeaseCheck(ctx.kube) }));
  }
}

/**
 * Builds the error for a failed upgrade. It omits Flux's own message, in which Helm may quote a secret value.
 */
function upgradeRefusal({ input }: StepContext, release: HelmRelease | undefined): Refused {
  const mayRollBack = !input.method.startsEmpty && !isRollbackStep(input.step);
  return new Refused(`Flux could not upgrade the release: ${condition(release, "Ready")?.reason}`, "F54", [
    "Fix the cause, which this command shows:",
    describeRelease(input),
    ...(mayRollBack ? ["To roll back instead, keeping every write:", rollback("keep-writes")] : []),
  ]);
}

/**
 * Returns the outcome that Flux reports for the upgrade to this generation, or undefined while the upgrade is
 * in progress. "retrying" means that it failed before Helm stored a revision. Flux does not count such a
 * failure, and retries forever.
 */
export function upgradeResult(
  release: HelmRelease | undefined,
  generation: number,
): "applied" | "failed" | "retrying" | undefined {
  const isNew = (type: string): boolean => (condition(release, type)?.observedGeneration ?? -1) >= generation;
  // Do not wait for the chart's test. It runs after the upgrade, against a server that is sealed or still
  // starting.
  if (isNew("Released") && condition(release, "Released")?.status === "True") return "applied";
  const { status, reason = "" } = condition(release, "Ready") ?? {};
  if ((release?.status?.observedGeneration ?? 0) < generation)
    return isNew("Ready") && status === "False" && reason === "UpgradeFailed" ? "retrying" : undefined;
  if (status === "True" || reason === "TestFailed") return "applied";
  return status === "False" && reason.endsWith("Failed") ? "failed" : undefined;
}

/**
 * Suspends the HelmRelease again, but only if it still has the annotation with which this run resumed it. If
 * the annotation is gone, somebody else has taken control (hazard F53).
 */
async function suspendAgain(ctx: StepContext): Promise<void> {
  const { metadata } = await ctx.kube.get<HelmRelease>(releasePath(ctx.input));
  if (metadata?.annotations?.[APPLYING_ANNOTATION] === ctx.lease.holder) await setReleaseSuspended(ctx, true);
}

/** Temporarily resumes the HelmRelease, or suspends it again. The other paused objects stay suspended. */
async function setReleaseSuspended(ctx: StepContext, suspended: boolean): Promise<HelmRelease> {
  return ctx.kube.mergePatch<HelmRelease & KubeObject>(releasePath(ctx.input), {
    metadata: {
      annotations: {
        [APPLYING_ANNOTATION]: suspended ? null : ctx.lease.holder,
        ...(!suspended && requestNow()),
      },
    },
    spec: { suspend: suspended },
  });
}
