// Compares the live objects with the manifest in Helm's record. The next upgrade applies that manifest again, apart from
// the migration's own changes.
import { isDeepStrictEqual } from "node:util";
import { at } from "../../cluster/fields";
import type { KubeReader } from "../../cluster/kubeClient";
import type { KubeObject } from "../../cluster/kubeObject";
import { record } from "../../openbao/openBaoStatus";
import { merged } from "../values/mergeValues";
import { recordedRelease } from "../record/helmName";
import {
  deployedOf,
  helmRecord,
  helmRevisions,
  type HelmRecord,
  type HelmRevision,
} from "../record/helmRecord";
import { objectsOf } from "../record/manifestDrift";
import { effectiveValues, helmReleaseOf, type Release, type ReleaseName } from "../release";
import type { ApplyMethod } from "./afterApply";
import { placeOf, wholeObject, type Edit } from "./edit";
import { keepingValues } from "./keepingValues";
import { liveObject } from "./liveObject";
import { objectEdits } from "./objectEdits";

interface UpgradeOptions {
  /** True if the upgrade replaces each object, unless it uses server-side apply. @default false */
  readonly replaces?: boolean;
  /** True if the upgrade drops the values of somebody else's failed upgrade. @default false */
  readonly retriesOnlyOurs?: boolean;
}

/** Secrets are not read, and neither are cluster-scoped kinds, or Jobs and pods, which end by themselves. */
const BUILT_IN =
  /^(?:ConfigMap|Service|ServiceAccount|StatefulSet|Deployment|DaemonSet|CronJob|PodDisruptionBudget|NetworkPolicy|Ingress|Role|RoleBinding)$/;
const CUSTOM = /^(?:(?:HTTP|TLS)?Route|BackendTLSPolicy|CiliumNetworkPolicy|ServiceMonitor|PrometheusRule)$/;

/** Returns the edits that the next Helm upgrade would undo. There are none if Helm has no record of the release. */
export async function recordedEdits(
  kube: KubeReader,
  name: ReleaseName,
  release: Release,
  { replaces = false, retriesOnlyOurs = false }: UpgradeOptions = {},
): Promise<Edit[]> {
  const readRevisions = (): Promise<HelmRevision[]> => helmRevisions(kube, recordedRelease(name, release));
  const deployed = deployedOf(await readRevisions());
  if (deployed === undefined) return [];
  const recorded = helmRecord(deployed);
  let edits = await manifestEdits(kube, name, recorded, replaces);
  if (edits.length === 0) return [];
  // An upgrade that has failed or is still pending may have changed the live objects. Its changes are not edits.
  for (const later of await readRevisions()) {
    if (later.revision <= deployed.revision || (retriesOnlyOurs && !later.ours)) continue;
    const places = (await manifestEdits(kube, name, helmRecord(later), replaces)).map(placeOf);
    edits = edits.filter((edit) => places.includes(placeOf(edit)));
  }
  // The values of a suspended release can have an edit that Helm has yet to apply.
  const [applied, desired] = [chartValues(name, recorded), effectiveValues(release)];
  return edits.filter((edit) => {
    const needed = keepingValues(edit, name.release);
    if (needed === undefined) return true;
    const hasNeeded = (values: Record<string, unknown>): boolean =>
      isDeepStrictEqual(merged(values, needed), merged(values, {}));
    return !hasNeeded(desired) || hasNeeded(applied);
  });
}

function chartValues(name: ReleaseName, { config }: HelmRecord): Record<string, unknown> {
  const { dependency } = helmReleaseOf(name);
  return dependency === undefined ? config : record(config[dependency]);
}

async function manifestEdits(
  kube: KubeReader,
  name: ReleaseName,
  recorded: HelmRecord,
  replaces: boolean,
): Promise<Edit[]> {
  const method: ApplyMethod = recorded.serverSide ? "server-side" : replaces ? "replace" : "patch";
  const objects = objectsOf(recorded.manifest).filter(
    ({ kind = "" }) => BUILT_IN.test(kind) || CUSTOM.test(kind),
  );
  const edits = objects.map(async (wanted): Promise<Edit[]> => {
    const live = await liveObject(kube, name.namespace, wanted);
    if (typeof live === "string") return live === "missing" ? [wholeObject(wanted, "gone")] : [];
    const isTwoWay = method === "patch" && CUSTOM.test(live.kind ?? "");
    const applied = isTwoWay ? changedByRaft(wanted, chartValues(name, recorded)) : wanted;
    return objectEdits(kube, name.namespace, applied, live, method);
  });
  return (await Promise.all(edits)).flat();
}

/**
 * Helm patches a custom resource only where two manifests differ. That is so for the rules of a Gateway API route,
 * which the values for Raft point at the active Service.
 */
function changedByRaft(wanted: KubeObject, values: object): object {
  const key = { HTTPRoute: "httpRoute", TLSRoute: "tlsRoute" }[wanted.kind ?? ""];
  const changes = key !== undefined && at(values, "server", "gateway", key, "activeService") !== false;
  return changes ? { spec: { rules: at(wanted, "spec", "rules") } } : {};
}
