// Cleans up after a failed Helm upgrade to Raft. Helm keeps what a failed upgrade has added, because the next
// upgrade only compares with the last successful revision. Without this cleanup, after a rollback the chart's
// PodDisruptionBudget for one server would block every node drain, and the UI Service would still select a
// leader.
import { nameOf } from "../../cluster/fields";
import type { KubeObject } from "../../cluster/kubeObject";
import { collectionPath } from "../../cluster/paths";
import { record } from "../../openbao/openBaoStatus";
import type { StepContext } from "../../run/step";
import { helmOwnerOf, recordedRelease, type HelmName } from "./helmName";
import { helmRecord, helmRevisions } from "./helmRecord";
import { wantsRaft, type Release, helmReleaseOf } from "../release";
import { objectsOf } from "./manifestDrift";
import { exactPatch } from "../values/originalValues";
import { kubectl, type Command } from "../../config/commands";
import { ifForbidden } from "../ifForbidden";

/** These kinds are never cleaned up, because they contain data or changing them restarts the server. */
const KEPT = ["PersistentVolumeClaim", "Secret", "StatefulSet"];

/**
 * Removes the objects and fields that failed upgrades to Raft have left behind. Where this user lacks the
 * permission, it prints the kubectl commands instead.
 */
export async function removeStrayObjects(ctx: StepContext, release: Release): Promise<void> {
  if (release.helmRecord === undefined) return;
  const { dependency } = helmReleaseOf(ctx.input);
  const place = recordedRelease(ctx.input, release);
  const revisions = await helmRevisions(ctx.kube, place).catch(ifForbidden([]));
  const deployed = revisions.at(-1);
  if (deployed?.status !== "deployed") return;
  const wanted = byId(objectsOf(helmRecord(deployed).manifest));
  const failedObjects = revisions
    .filter(({ status }) => status === "failed")
    .map(helmRecord)
    .filter(({ config }) =>
      wantsRaft({ values: record(dependency === undefined ? config : config[dependency]) }),
    )
    .flatMap(({ manifest }) => objectsOf(manifest));
  const commands: Command[] = [];
  for (const [id, object] of byId(failedObjects)) {
    const own = wanted.get(id);
    const patch = own && removals(exactPatch(record(object), record(own)) ?? {});
    if (KEPT.includes(object.kind ?? "") || (own !== undefined && patch === undefined)) continue;
    try {
      await removeLeftover(ctx, place.name, object, patch);
    } catch (error) {
      const args =
        patch === undefined
          ? ["delete", "--ignore-not-found", id]
          : ["patch", id, "--type=merge", "-p", JSON.stringify(patch)];
      commands.push(ifForbidden(kubectl(args))(error));
    }
  }
  if (commands.length > 0)
    ctx.log(
      "your user may not remove everything that the failed upgrade to Raft has left. Have somebody with more permissions run:",
      commands,
    );
}

/**
 * Patches or deletes a leftover object, but only if it belongs to this Helm release.
 * @param patch the merge patch, or undefined to delete the object
 */
async function removeLeftover(
  ctx: StepContext,
  owner: HelmName,
  object: KubeObject,
  patch: object | undefined,
): Promise<void> {
  const path = `${collectionPath(object, ctx.input.namespace)}/${nameOf(object)}`;
  const live = await ctx.kube.find<KubeObject>(path);
  if (live === undefined || helmOwnerOf(live) !== owner) return;
  if (patch !== undefined) return void (await ctx.kube.mergePatch(path, patch));
  await ctx.kube.remove(path, { preconditions: { uid: live.metadata?.uid } });
  ctx.log(`removed ${object.kind} ${nameOf(object)}, which the failed upgrade to Raft had left`);
}

function byId(objects: readonly KubeObject[]): Map<string, KubeObject> {
  return new Map(objects.map((object) => [`${object.kind?.toLowerCase()}/${nameOf(object)}`, object]));
}

/** Reduces a merge patch to the entries that remove a field. Helm has already restored the other fields. */
function removals(patch: object): object | undefined {
  const kept = Object.entries(patch).flatMap(([key, value]) => {
    const part = value === null ? null : removals(record(value));
    return part === undefined ? [] : [[key, part] as const];
  });
  return kept.length === 0 ? undefined : Object.fromEntries(kept);
}
