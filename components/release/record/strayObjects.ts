// Removes what the Helm values for Raft have added to the release, once the old values are applied again. Helm keeps what
// a failed upgrade has added, because the next upgrade only compares with the last successful revision, and other tools
// remove nothing at all. The chart's PodDisruptionBudget for one server would then block every node drain, and the UI
// Service would still select a leader.
import type { V1StatefulSet } from "@kubernetes/client-node";
import { at, nameOf } from "../../cluster/fields.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { collectionPath, statefulSetsPath } from "../../cluster/paths.ts";
import { record } from "../../openbao/openBaoStatus.ts";
import type { StepContext } from "../../run/step.ts";
import { helmOwnerOf, recordedRelease } from "./helmName.ts";
import { deployedOf, helmRecord, helmRevisions, type HelmRevision } from "./helmRecord.ts";
import { wantsRaft, helmReleaseOf } from "../release.ts";
import { readRelease } from "../releaseReader.ts";
import { objectsOf } from "./manifestObjects.ts";
import { exactPatch } from "../values/originalValues.ts";
import { kubectl, type Command } from "../../config/commands.ts";
import { NOTE } from "../../run/stepEvents.ts";
import { liveObject } from "../edits/liveObject.ts";
import { ifForbidden } from "../ifForbidden.ts";
import { addedObjects, NODE_ID } from "../../chart/objects.ts";
import { nodeIdPatch } from "../../chart/raftRendering.ts";
import { readState } from "../../run/state/readState.ts";

/** These kinds are never deleted or patched from a manifest, because they contain data or run the server. */
const KEPT = ["PersistentVolumeClaim", "Secret", "StatefulSet"];
const INSTANCE = "app.kubernetes.io/instance";

/** An object to delete, or to change by a merge patch. */
interface Leftover {
  readonly object: KubeObject;
  readonly patch?: object | undefined;
}

/** Where this user lacks the permission to remove something, it prints the kubectl commands instead. */
export async function removeStrayObjects(ctx: StepContext): Promise<void> {
  const release = await readRelease(ctx.kube, ctx.input);
  const place = recordedRelease(ctx.input, release);
  const revisions = release.helmRecord ? await helmRevisions(ctx.kube, place).catch(ifForbidden([])) : [];
  const deployed = deployedOf(revisions);
  const wanted = byId(deployed === undefined ? [] : objectsOf(helmRecord(deployed).manifest));
  const set = await ctx.kube.get<V1StatefulSet>(
    `${statefulSetsPath(ctx.input.namespace)}/${ctx.input.release}`,
  );
  const ofUpgrades = deployed === undefined ? [] : leftByUpgrades(ctx, revisions, wanted, set);
  const added = (await addedSinceStart(ctx, set)).filter(([id]) => !wanted.has(id));
  const commands: Command[] = [];
  for (const [id, { object, patch }] of new Map([...ofUpgrades, ...added])) {
    const path = `${collectionPath(object, ctx.input.namespace)}/${nameOf(object)}`;
    try {
      const live = await ctx.kube.find<KubeObject>(path);
      const isOurs = helmOwnerOf(live ?? {}) === place.name || added.some(([other]) => other === id);
      if (live === undefined || !isOurs) continue;
      if (patch !== undefined) await ctx.kube.mergePatch(path, patch);
      else {
        await ctx.kube.remove(path, { preconditions: { uid: live.metadata?.uid } });
        ctx.log(`removed ${object.kind} ${nameOf(object)}, which the values for Raft had added`, [], NOTE);
      }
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
      "your user may not remove everything that the Helm values for Raft have added. Have somebody with more permissions run:",
      commands,
    );
}

/** Compares the manifests of the failed upgrades to Raft with the deployed one. */
function leftByUpgrades(
  { input }: StepContext,
  revisions: readonly HelmRevision[],
  wanted: ReadonlyMap<string, KubeObject>,
  set: V1StatefulSet,
): [string, Leftover][] {
  const { dependency } = helmReleaseOf(input);
  const objects = revisions
    .filter(({ status }) => status === "failed")
    .map(helmRecord)
    .filter(({ config }) =>
      wantsRaft({ values: record(dependency === undefined ? config : config[dependency]) }),
    )
    .flatMap(({ manifest }) => objectsOf(manifest));
  return [...byId(objects)].flatMap(([id, object]): [string, Leftover][] => {
    const own = wanted.get(id);
    if (own?.kind === "StatefulSet" && nameOf(own) === input.release) {
      // Only with the strategy OnDelete does a change of the pod template restart nothing.
      const isStray = hasNodeId(set) && !hasNodeId(own);
      return isStray && set.spec?.updateStrategy?.type === "OnDelete"
        ? [[id, { object, patch: nodeIdPatch(set, false) }]]
        : [];
    }
    const patch = own && removals(exactPatch(record(object), record(own)) ?? {});
    return KEPT.includes(object.kind ?? "") || (own !== undefined && patch === undefined)
      ? []
      : [[id, { object, patch }]];
  });
}

/** Finds the chart's objects for Raft that the release has got since the migration began. That needs no record of Helm. */
async function addedSinceStart(
  { kube, input, journal }: StepContext,
  set: V1StatefulSet,
): Promise<[string, Leftover][]> {
  const { first } = await readState({ journal });
  const instance = set.metadata?.labels?.[INSTANCE];
  if (first === undefined || instance === undefined) return [];
  const live = await Promise.all(
    addedObjects(input.release).map((one) => liveObject(kube, input.namespace, one)),
  );
  const isNew = ({ metadata }: KubeObject): boolean =>
    metadata?.labels?.[INSTANCE] === instance &&
    new Date(metadata.creationTimestamp ?? 0) > new Date(first.time);
  return [...byId(live.filter((one) => typeof one !== "string").filter(isNew))].map(([id, object]) => [
    id,
    { object },
  ]);
}

function hasNodeId(set: object): boolean {
  return JSON.stringify(at(set, "spec", "template")).includes(`"${NODE_ID}"`);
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
