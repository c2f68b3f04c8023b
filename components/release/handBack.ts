// Removes what the migration has left in the metadata of the user's objects. A field that one of this program's field
// managers owns makes a later server-side apply fail with a conflict, and stays when it is removed from Git.
import { CHART_REVISION } from "../cluster/copyContainer.ts";
import { disowningPatch } from "../cluster/fieldOwners.ts";
import { KubeError } from "../cluster/kubeClient.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import { podsPath, statefulSetsPath } from "../cluster/paths.ts";
import type { StepContext } from "../run/step.ts";
import { until } from "../run/until.ts";
import { deliveryOf } from "./deliveryOf.ts";
import { ifForbidden } from "./ifForbidden.ts";
import { shortName, writersOf } from "./pause/pauseRecord.ts";
import { readRelease, releasePath } from "./releaseReader.ts";

/** The statuses with which RBAC or an admission policy refuses a patch. */
const DENIED = [400, 403, 422];

/**
 * Returns the next patch for each object that still has something of this program, by API path.
 * @param more the paths of further objects that a step has patched
 */
export async function handBackPatches(
  ctx: StepContext,
  more: readonly string[] = [],
): Promise<Map<string, object>> {
  const patches = new Map<string, object>();
  for (const [path, object] of await readPatchedObjects(ctx, more)) {
    const patch = object && nextPatch(ctx, path, object);
    // A patch replaces all of managedFields, so it must not overtake another write.
    const resourceVersion = object?.metadata?.resourceVersion;
    if (patch !== undefined) patches.set(path, { metadata: { ...patch.metadata, resourceVersion } });
  }
  return patches;
}

/**
 * Hands the objects back, and restarts nothing. OpenBao does not depend on this, so a denied patch is only reported.
 * @returns the number of objects whose patch was denied
 */
export async function handBackObjects(ctx: StepContext, more?: readonly string[]): Promise<number> {
  await deliveryOf(ctx.input).adoptValues?.(ctx);
  const denied = new Set<string>();
  return until<number>(
    "this program's field managers to be removed",
    ctx.input.podTimeoutSeconds,
    async () => {
      const due = [...(await handBackPatches(ctx, more))].filter(([path]) => !denied.has(path));
      for (const [path, patch] of due) if (await isDenied(ctx, path, patch)) denied.add(path);
      return due.length === 0
        ? { value: denied.size }
        : { seen: due.map(([path]) => shortName(path)).join(", ") };
    },
  );
}

/** Sends the patch, and returns true if the API server denies it. After a conflict, the caller has to try again. */
async function isDenied(ctx: StepContext, path: string, patch: object): Promise<boolean> {
  try {
    await ctx.kube.mergePatch(path, patch);
    return false;
  } catch (error) {
    const status = error instanceof KubeError ? error.status : 0;
    if (status === 404 || status === 409) return false;
    if (!DENIED.includes(status)) throw error;
    const effect = path.startsWith(`${podsPath(ctx.input.namespace)}/`)
      ? "Its StatefulSet may count it as outdated until its next restart"
      : "Its next server-side apply may need --force-conflicts";
    ctx.log(`Warning: the patch of ${shortName(path)} was denied (HTTP ${status}). ${effect}.`);
    return true;
  }
}

async function readPatchedObjects(
  ctx: StepContext,
  more: readonly string[],
): Promise<Map<string, KubeObject | undefined>> {
  const { kube, input } = ctx;
  const release = await readRelease(kube, input);
  const [writers, ofTool = []] = await Promise.all([
    writersOf(ctx, release),
    deliveryOf(input).patchedObjects?.(ctx, release).catch(ifForbidden([])),
  ]);
  const objects = new Map<string, KubeObject | undefined>(writers.map(({ path, object }) => [path, object]));
  const paths = [
    // The release's object is only a view if OpenBao's chart is a dependency, so it is read as it is stored.
    ...(objects.get(releasePath(input)) === undefined ? [] : [releasePath(input)]),
    `${statefulSetsPath(input.namespace)}/${input.release}`,
    `${podsPath(input.namespace)}/${input.release}-0`,
    ...ofTool,
    ...more,
  ];
  await Promise.all(
    paths.map(async (path) => objects.set(path, await kube.find(path).catch(ifForbidden(undefined)))),
  );
  return objects;
}

function nextPatch(
  { input }: StepContext,
  path: string,
  object: KubeObject,
): { metadata: object } | undefined {
  // The first pod started with an extra init container, which copied the data, so the StatefulSet counts it as outdated.
  // The annotation names the StatefulSet's revision without that container.
  const revision = object.metadata?.annotations?.[CHART_REVISION];
  if (revision)
    return {
      metadata: { labels: { "controller-revision-hash": revision }, annotations: { [CHART_REVISION]: null } },
    };
  return deliveryOf(input).handBackPatch?.(input, path, object) ?? disowningPatch(object);
}
