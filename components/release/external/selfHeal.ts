// Switches Argo CD's self-heal off while this program changes the server's Service. With server-side apply,
// self-heal would restore the Service's selector within seconds. Automatic sync itself stays on, unless a parent
// Application would switch self-heal on again.
import { booleanAt, labelsAt } from "../../cluster/fields.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import type { StepContext } from "../../run/step.ts";
import {
  applicationPath,
  applicationsOf,
  describeApplication,
  hasAutoSync,
  syncOwner,
} from "../argocd/argoApplications.ts";
import { ifForbidden } from "../ifForbidden.ts";

/**
 * An annotation on the Service, with the API paths of the Applications whose self-heal this program has
 * switched off. It is not on the pause Secret, because servers are also restarted after stage land.
 */
export const SELF_HEAL_ANNOTATION = "openbao-raft-migration/self-heal-off";
/** Follows a path in that annotation if the whole automatic sync was switched off. */
const WHOLE_SYNC = "#enabled";

/** @param service the API path of the Service */
export async function pauseSelfHeal(ctx: StepContext, service: string): Promise<void> {
  const healing = (await applicationsOf(ctx.kube, ctx.input).catch(ifForbidden([]))).filter(heals);
  for (const one of healing) {
    const owner = await syncOwner(ctx.kube, one).catch(ifForbidden(undefined));
    const isWhole = owner?.ignoresSyncPolicy === false && owner.keepsDisabledSync;
    const [path, others] = [applicationPath(one), recordOn(await ctx.kube.get(service))];
    await writeRecord(ctx, service, [...new Set([...others, isWhole ? path + WHOLE_SYNC : path])].join(" "));
    const what = isWhole ? "automatic sync" : "self-heal";
    ctx.log(`switching the ${what} of ${describeApplication(one)} off until the end of this step`);
    await setAutomated(ctx, path, isWhole ? { enabled: false } : { selfHeal: false });
  }
}

/** Switches self-heal on again where `pauseSelfHeal` has switched it off, also in a run that was killed. */
export async function resumeSelfHeal(ctx: StepContext, service: string, object: KubeObject): Promise<void> {
  const paths = recordOn(object);
  if (paths.length === 0) return;
  for (const entry of paths) {
    const path = entry.replace(WHOLE_SYNC, "");
    const application = await ctx.kube.find<KubeObject>(path);
    // Each patch would also enable an automatic sync that somebody has removed since.
    if (entry !== path && booleanAt(application, "spec", "syncPolicy", "automated", "enabled") === false)
      await setAutomated(ctx, path, { enabled: null });
    else if (hasAutoSync(application) && !heals(application))
      await setAutomated(ctx, path, { selfHeal: true });
  }
  await writeRecord(ctx, service, null);
}

function heals(application: unknown): boolean {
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

async function setAutomated({ kube }: StepContext, path: string, automated: object): Promise<void> {
  await kube.mergePatch(path, { spec: { syncPolicy: { automated } } });
}
