import { disowningPatch } from "../../cluster/fieldOwners";
import { KubeError } from "../../cluster/kubeClient";
import type { KubeObject } from "../../cluster/kubeObject";
import { statefulSetsPath, secretsPath } from "../../cluster/paths";
import type { StepContext } from "../../run/step";
import { HELD_SECRET, heldPath } from "../helm/heldRelease";

/** Makes the Secret that stands for the pause where there is no HelmRelease, or writes these annotations into it. */
export async function hold(ctx: StepContext, annotations: Readonly<Record<string, string>>): Promise<void> {
  try {
    await ctx.kube.create<KubeObject>(secretsPath(ctx.input.namespace), {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: HELD_SECRET, annotations },
    });
  } catch (error) {
    if (!(error instanceof KubeError) || error.status !== 409) throw error;
    await ctx.kube.mergePatch(heldPath(ctx.input.namespace), { metadata: { annotations } });
  }
}

/**
 * Takes this program off the owners of the StatefulSet: its steps have scaled it. Helm 4, and whoever else applies on the
 * server's side, would refuse the next change of the replica count.
 */
export async function disown({ kube, input }: StepContext): Promise<void> {
  const path = `${statefulSetsPath(input.namespace)}/${input.release}`;
  const patch = disowningPatch(await kube.get<KubeObject>(path));
  if (patch !== undefined) await kube.mergePatch(path, patch);
}
