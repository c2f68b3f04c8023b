import { disowningPatch, managersOf, OUR_MANAGERS } from "../../cluster/fieldOwners.ts";
import { KubeError, removeIfExists } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { statefulSetsPath, secretsPath } from "../../cluster/paths.ts";
import type { StepContext } from "../../run/step.ts";
import type { Release } from "../release.ts";
import { ownSecret } from "../../cluster/ownSecret.ts";

/**
 * The name of the Secret that records the pause when there is no Flux HelmRelease. It exists from step pause
 * until the release is resumed. It has the annotations that a HelmRelease would get, and stores the Helm
 * values that individual steps set. It is a Secret because Helm values can contain secrets.
 */
export const PAUSE_SECRET = "openbao-raft-migration-release";

export function pauseSecretPath(namespace: string): string {
  return `${secretsPath(namespace)}/${PAUSE_SECRET}`;
}

export function secretData(key: string, value: object): Record<string, string> {
  return { [key]: Buffer.from(JSON.stringify(value)).toString("base64") };
}

export function storedIn<T>(pauseSecret: KubeObject | undefined, key: string): T | undefined {
  const text = (pauseSecret as { data?: Record<string, string> } | undefined)?.data?.[key];
  return text === undefined ? undefined : (JSON.parse(Buffer.from(text, "base64").toString("utf8")) as T);
}

/**
 * Returns the fields of a `Release` that the pause Secret and the ConfigMap of the Raft layer determine. That
 * ConfigMap still exists after stage land.
 */
export function storedState(
  pauseSecret: KubeObject | undefined,
  raftLayer: KubeObject | undefined,
): Pick<Release, "suspended" | "annotations" | "hasRaftLayer"> {
  return {
    suspended: pauseSecret !== undefined,
    annotations: pauseSecret?.metadata?.annotations ?? {},
    hasRaftLayer: managersOf(raftLayer ?? {}).some(({ manager }) => manager === OUR_MANAGERS.values),
  };
}

/**
 * Creates the Secret that records the pause when there is no HelmRelease. If the Secret exists, the
 * annotations are merged into it.
 */
export async function writePauseSecret(
  ctx: StepContext,
  annotations: Readonly<Record<string, string>>,
): Promise<void> {
  try {
    await ctx.kube.create(secretsPath(ctx.input.namespace), ownSecret({ name: PAUSE_SECRET, annotations }));
  } catch (error) {
    if (!(error instanceof KubeError) || error.status !== 409) throw error;
    await ctx.kube.mergePatch(pauseSecretPath(ctx.input.namespace), { metadata: { annotations } });
  }
}

/** Ends the pause that the Secret records, and leaves the StatefulSet to the tool that applies the chart. */
export async function removePauseSecret(ctx: StepContext): Promise<void> {
  await releaseStatefulSetFields(ctx);
  await removeIfExists(ctx.kube, pauseSecretPath(ctx.input.namespace));
}

/**
 * Removes this program from the StatefulSet's field managers, which it joined by scaling the StatefulSet.
 * Otherwise Helm 4, or any other tool that uses server-side apply, would get a conflict on the next change of
 * the replica count.
 */
export async function releaseStatefulSetFields({ kube, input }: StepContext): Promise<void> {
  const path = `${statefulSetsPath(input.namespace)}/${input.release}`;
  const patch = disowningPatch(await kube.get<KubeObject>(path));
  if (patch !== undefined) await kube.mergePatch(path, patch);
}
