// Switches Argo CD's self-heal off while this program changes the server's Service. With server-side apply,
// self-heal would restore the Service's selector within seconds. Automatic sync itself stays on.
import { booleanAt, labelsAt } from "../../cluster/fields";
import type { KubeObject } from "../../cluster/kubeObject";
import type { StepContext } from "../../run/step";
import {
  applicationPath,
  applicationsOf,
  describeApplication,
  hasAutoSync,
} from "../argocd/argoApplications";
import { ifForbidden } from "../ifForbidden";

/**
 * An annotation on the Service, with the API paths of the Applications whose self-heal this program has
 * switched off. It is not on the pause Secret, because servers are also restarted after stage land.
 */
export const SELF_HEAL_ANNOTATION = "openbao-raft-migration/self-heal-off";

/** @param service the API path of the Service */
export async function pauseSelfHeal(ctx: StepContext, service: string): Promise<void> {
  const healing = (await applicationsOf(ctx.kube, ctx.input).catch(ifForbidden([]))).filter(heals);
  if (healing.length === 0) return;
  const paths = new Set([...recordOn(await ctx.kube.get(service)), ...healing.map(applicationPath)]);
  await writeRecord(ctx, service, [...paths].join(" "));
  for (const one of healing) {
    ctx.log(`switching the self-heal of ${describeApplication(one)} off until the end of this step`);
    await setSelfHeal(ctx, one, false);
  }
}

/** Switches self-heal on again where `pauseSelfHeal` has switched it off, also in a run that was killed. */
export async function resumeSelfHeal(ctx: StepContext, service: string, object: KubeObject): Promise<void> {
  const paths = recordOn(object);
  if (paths.length === 0) return;
  for (const path of paths) {
    const application = await ctx.kube.find<KubeObject>(path);
    // The patch would also enable an automatic sync that somebody has switched off since.
    if (application !== undefined && hasAutoSync(application) && !heals(application))
      await setSelfHeal(ctx, application, true);
  }
  await writeRecord(ctx, service, null);
}

function heals(application: KubeObject): boolean {
  return (
    hasAutoSync(application) && booleanAt(application, "spec", "syncPolicy", "automated", "selfHeal") === true
  );
}

function recordOn(service: KubeObject): string[] {
  return labelsAt(service, "metadata", "annotations")[SELF_HEAL_ANNOTATION]?.split(" ") ?? [];
}

async function writeRecord({ kube }: StepContext, service: string, paths: string | null): Promise<void> {
  await kube.mergePatch(service, { metadata: { annotations: { [SELF_HEAL_ANNOTATION]: paths } } });
}

async function setSelfHeal({ kube }: StepContext, application: KubeObject, selfHeal: boolean): Promise<void> {
  await kube.mergePatch(applicationPath(application), { spec: { syncPolicy: { automated: { selfHeal } } } });
}
