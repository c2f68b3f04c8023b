// Keeps the server's objects from before an apply in the pause Secret, because another run may have to compare them.
import { isDeepStrictEqual } from "node:util";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import type { StepContext } from "../../run/step.ts";
import { deliveryOf } from "../deliveryOf.ts";
import { pauseSecretPath, secretData, storedIn } from "../pause/pauseSecret.ts";
import { liveServerObjects } from "./liveObject.ts";
import { withLaterEdits } from "./unplannedChanges.ts";

/** The key of the pause Secret with the objects from before an apply. Its name has the version of the format. */
const BEFORE_KEY = "objects-before-1.json";

/** Stores the server's objects before an apply whose manifest is not known. Those of an earlier run are kept. */
export async function rememberObjects(ctx: StepContext): Promise<void> {
  const { kube, input } = ctx;
  if (deliveryOf(input).readsValues) return;
  const [earlier, live] = await Promise.all([
    rememberedObjects(ctx),
    liveServerObjects(kube, input.namespace, input.release),
  ]);
  const objects = earlier === undefined ? live : withLaterEdits(earlier, live, input.release);
  if (isDeepStrictEqual(objects, earlier)) return;
  await kube.mergePatch(pauseSecretPath(input.namespace), { data: secretData(BEFORE_KEY, objects) });
}

export async function rememberedObjects({ kube, input }: StepContext): Promise<KubeObject[] | undefined> {
  return storedIn<KubeObject[]>(await kube.find<KubeObject>(pauseSecretPath(input.namespace)), BEFORE_KEY);
}

export async function forgetObjects({ kube, input }: StepContext): Promise<void> {
  await kube.mergePatch(pauseSecretPath(input.namespace), { data: { [BEFORE_KEY]: null } });
}
