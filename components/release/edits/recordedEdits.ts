// Compares the live objects with the manifest in Helm's record. The next upgrade applies that manifest again, apart from
// the migration's own changes.
import { at } from "../../cluster/fields.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { recordedRelease } from "../record/helmName.ts";
import {
  deployedOf,
  helmRecord,
  helmRevisions,
  type HelmRecord,
  type HelmRevision,
} from "../record/helmRecord.ts";
import { objectsOf } from "../record/manifestObjects.ts";
import { chartValues, effectiveValues, type Release, type ReleaseName } from "../release.ts";
import type { ApplyMethod } from "./afterApply.ts";
import { notCompared, placeOf, titleOf, wholeObject, type Comparison, type Edit } from "./edit.ts";
import { hasValues, keepingValues } from "./keepingValues.ts";
import { liveObject } from "./liveObject.ts";
import { objectEdits } from "./objectEdits.ts";
import { valueIn, VALUES } from "../../chart/values.ts";

interface UpgradeOptions {
  /**
   * Returns how the next upgrade applies the objects.
   * @param wasServerSide true if the newest revision was applied server-side
   * @default as that revision was applied
   */
  readonly methodAfter?: (wasServerSide: boolean) => ApplyMethod | Promise<ApplyMethod>;
  /** True if the upgrade drops the values of somebody else's failed upgrade. @default false */
  readonly retriesOnlyOurs?: boolean;
  /** Returns why Helm's record no longer says what the next apply does, if that is so. */
  readonly whyOutdated?: (deployed: HelmRevision) => Promise<string | undefined>;
}

/** Secrets are not read, and neither are cluster-scoped kinds, or Jobs and pods, which end by themselves. */
const BUILT_IN =
  /^(?:ConfigMap|Service|ServiceAccount|StatefulSet|Deployment|DaemonSet|CronJob|PodDisruptionBudget|NetworkPolicy|Ingress|Role|RoleBinding)$/;
const CUSTOM = /^(?:(?:HTTP|TLS)?Route|BackendTLSPolicy|CiliumNetworkPolicy|ServiceMonitor|PrometheusRule)$/;

export const NO_RECORD = "Helm has no record of the release";

/** Finds the edits that the next Helm upgrade would undo. */
export async function recordedEdits(
  kube: KubeReader,
  name: ReleaseName,
  release: Release,
  { methodAfter, retriesOnlyOurs = false, whyOutdated }: UpgradeOptions = {},
): Promise<Comparison> {
  const readRevisions = (): Promise<HelmRevision[]> => helmRevisions(kube, recordedRelease(name, release));
  const revisions = await readRevisions();
  const [deployed, newest] = [deployedOf(revisions), revisions.at(-1)];
  if (deployed === undefined || newest === undefined) return notCompared(NO_RECORD);
  const outdated = await whyOutdated?.(deployed);
  if (outdated !== undefined) return notCompared(outdated);
  const recorded = helmRecord(deployed);
  const { serverSide } = newest === deployed ? recorded : helmRecord(newest);
  const method = (await methodAfter?.(serverSide)) ?? (serverSide ? "server-side" : "patch");
  const comparison = await compareManifest(kube, name, recorded, method);
  let { edits } = comparison;
  if (edits.length === 0) return comparison;
  // An upgrade that has failed or is still pending may have changed the live objects. Its changes are not edits.
  for (const later of await readRevisions()) {
    if (later.revision <= deployed.revision || (retriesOnlyOurs && !later.ours)) continue;
    const places = (await compareManifest(kube, name, helmRecord(later), method)).edits.map(placeOf);
    edits = edits.filter((edit) => places.includes(placeOf(edit)));
  }
  // The values of a suspended release can have an edit that Helm has yet to apply.
  const isPending = (edit: Edit): boolean => {
    const needed = keepingValues(edit, name.release);
    return (
      needed !== undefined &&
      hasValues(effectiveValues(release), needed) &&
      !hasValues(chartValues(name, recorded.config), needed)
    );
  };
  return { ...comparison, edits: edits.filter((edit) => !isPending(edit)) };
}

async function compareManifest(
  kube: KubeReader,
  name: ReleaseName,
  recorded: HelmRecord,
  method: ApplyMethod,
): Promise<Comparison> {
  const appliedValues = chartValues(name, recorded.config);
  const editsOf = async (wanted: KubeObject): Promise<Edit[] | undefined> => {
    const { kind = "" } = wanted;
    if (!BUILT_IN.test(kind) && !CUSTOM.test(kind)) return undefined;
    const live = await liveObject(kube, name.namespace, wanted);
    if (typeof live === "string") return live === "missing" ? [wholeObject(wanted, "gone")] : undefined;
    const isTwoWay = method === "patch" && CUSTOM.test(kind);
    const applied = isTwoWay ? changedByRaft(wanted, appliedValues) : wanted;
    return objectEdits(kube, name.namespace, applied, live, method);
  };
  const objects = objectsOf(recorded.manifest);
  const edits = await Promise.all(objects.map(editsOf));
  return {
    edits: edits.flatMap((ofObject) => ofObject ?? []).map((edit) => ({ ...edit, appliedValues })),
    compared: objects.filter((_, n) => edits[n] !== undefined).map(titleOf),
    left: objects.filter((_, n) => edits[n] === undefined).map(titleOf),
  };
}

/**
 * Helm patches a custom resource only where two manifests differ. That is so for the rules of a Gateway API route,
 * which the values for Raft point at the active Service.
 */
function changedByRaft(wanted: KubeObject, values: object): object {
  const name = { HTTPRoute: VALUES.httpRouteToActive, TLSRoute: VALUES.tlsRouteToActive }[wanted.kind ?? ""];
  const changes = name !== undefined && valueIn(values, name) !== false;
  return changes ? { spec: { rules: at(wanted, "spec", "rules") } } : {};
}
