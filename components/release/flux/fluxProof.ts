import { KubeError } from "../../cluster/kubeClient.ts";
import { logProgress, Refused, type StepContext, type Obstacle } from "../../run/step.ts";
import { fluxNeeds, missingNeeds, unknownNeed } from "./fluxNeeds.ts";
import { requestNow } from "./fluxPause.ts";
import { helmReleaseOf } from "../release.ts";
import { releasePlace } from "./fluxFacts.ts";
import { releasePath } from "../releaseReader.ts";
import { whatFluxWaitsFor } from "./fluxCommands.ts";
import { condition, type HelmRelease } from "./helmRelease.ts";

/**
 * Matches the condition reasons which show that Flux got as far as running Helm. Helm's own failures are
 * covered by the check release-settled.
 */
const BY_HELM = /^(Install|Upgrade|Test|Rollback|Uninstall)/;
/**
 * Matches the condition reasons whose messages are safe to show, because they only name objects. Other
 * messages may quote a Helm value.
 */
const NAMES_OBJECTS = /^(DependencyNotReady|SourceNotReady|ArtifactFailed|AccessDenied)$/;
const STILL_RUNNING = "The server still runs. If it were stopped now, it would stay down until this is fixed";

/**
 * Describes the dependencies that keep Flux from upgrading the HelmRelease. Returns undefined if no readable
 * dependency blocks it.
 */
export async function fluxObstacle(ctx: StepContext): Promise<Obstacle | undefined> {
  const { kube, input } = ctx;
  const release = await kube.get<HelmRelease>(releasePath(input));
  const { namespace } = helmReleaseOf(input);
  const needs = await fluxNeeds(kube, release, namespace);
  const [missing, unknown] = [missingNeeds(needs), unknownNeed(needs)];
  // The user has waived the check flux-needs, or this is a rollback, which an unknown source must not prevent.
  if (unknown !== undefined) ctx.log(`Warning: ${unknown}`);
  if (missing === undefined) return undefined;
  return {
    why: `Flux would not upgrade the HelmRelease now: ${missing}. ${STILL_RUNNING}`,
    remedy: whatFluxWaitsFor(input),
  };
}

/**
 * Has Flux reconcile the HelmRelease once, to prove that its dependencies, chart and values are usable. Does
 * nothing if the HelmRelease is already suspended, because Flux would ignore the request.
 * @throws Refused if Flux does not get as far as running Helm (F54)
 */
export async function reconcileOnce(ctx: StepContext): Promise<void> {
  const { kube, input } = ctx;
  if ((await kube.get<HelmRelease>(releasePath(input))).spec?.suspend === true) return;
  const request = requestNow();
  await kube.mergePatch(releasePath(input), { metadata: { annotations: request } });
  logProgress(ctx, "waiting for Flux to reconcile the HelmRelease once, while the server runs");
  let seen: HelmRelease | undefined;
  const isProved = (release: HelmRelease | undefined): boolean => {
    seen = release;
    const isHandled = Object.values(request).includes(release?.status?.lastHandledReconcileAt ?? "");
    const { status, reason = "" } = condition(release, "Ready") ?? {};
    return isHandled && (status === "True" || (status === "False" && BY_HELM.test(reason)));
  };
  const wait = { what: "Flux to reconcile the HelmRelease", timeoutSeconds: input.podTimeoutSeconds };
  try {
    await kube.waitFor<HelmRelease>(...releasePlace(input), isProved, wait);
  } catch (error) {
    if (!(error instanceof KubeError && error.reason === "Timeout")) throw error;
    throw new Refused(
      `${describeStuckRelease(seen, wait.timeoutSeconds)}. ${STILL_RUNNING}`,
      "F54",
      whatFluxWaitsFor(input),
    );
  }
}

function describeStuckRelease(release: HelmRelease | undefined, seconds: number): string {
  const { status, reason = "", message = "" } = condition(release, "Ready") ?? {};
  if (status !== "False") return `Flux did not reconcile the HelmRelease within ${seconds} s`;
  const detail = NAMES_OBJECTS.test(reason) ? `${reason}, ${message.slice(0, 300)}` : reason;
  return `Flux cannot upgrade the HelmRelease: ${detail}`;
}
