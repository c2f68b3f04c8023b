import { KubeError, type KubeClient } from "../../../components/cluster/kubeClient.ts";
import { PAUSED_ANNOTATION } from "../../../components/release/release.ts";
import { HELM_RELEASE } from "../../../rehearsal/source/sourceServer.ts";
import type { HelmRelease } from "../../../components/release/flux/helmRelease.ts";

/**
 * Resumes the HelmRelease, as a colleague who knows of no migration might. Flux then applies the old values
 * (I1).
 */
export async function resumeRelease(kube: KubeClient): Promise<void> {
  await kube.mergePatch(HELM_RELEASE, { spec: { suspend: false } });
}

/** Suspends the HelmRelease again, but only if the migration has not yet ended its pause. */
export async function suspendAgain(kube: KubeClient): Promise<void> {
  const release = await kube.find<HelmRelease>(HELM_RELEASE).catch((error: unknown) => {
    // The HelmRelease CRD does not exist before the first source is installed.
    if (error instanceof KubeError && error.status === 404) return undefined;
    throw error;
  });
  const paused = release?.metadata?.annotations?.[PAUSED_ANNOTATION] !== undefined;
  if (paused && release.spec?.suspend !== true)
    await kube.mergePatch(HELM_RELEASE, { spec: { suspend: true } });
}
