// Finds the edits that this program's next sync would undo. Argo CD keeps no manifest in the cluster, but a client-side
// apply leaves one in an annotation of each object. Otherwise only the field managers show an edit.
import { at, isMap, labelsAt, nameOf, textsAt } from "../../cluster/fields.ts";
import { managersAt, managersOf } from "../../cluster/fieldOwners.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import {
  editsBetween,
  isSetByHand,
  notCompared,
  titleOf,
  UNKNOWN_VALUE,
  type Comparison,
  type Edit,
} from "../edits/edit.ts";
import { liveServerObjects } from "../edits/liveObject.ts";
import { objectEdits } from "../edits/objectEdits.ts";
import { LAST_APPLIED, lastApplied } from "../edits/otherAppliers.ts";
import { contentOf } from "../record/manifestObjects.ts";
import type { ReleaseName } from "../release.ts";
import { mayCover, rulesFor } from "./ignoredDifferences.ts";
import { readPin } from "./pinnedRelease.ts";
import { findServerApplication } from "./serverApplication.ts";
import { serverObjects, unsyncedObjects } from "./serverObjects.ts";
import { uiService } from "../../chart/objects.ts";

const KUBECTL_APPLY = "kubectl-client-side-apply";
/** Matches the fields that the chart renders with any values. */
const ALWAYS_RENDERED =
  /containers\[openbao\]\.(?:image|args|command|readinessProbe)|^data\["extraconfig|^spec\.(?:updateStrategy\.type|publishNotReadyAddresses|rules)/;

export async function syncedEdits(kube: KubeReader, name: ReleaseName): Promise<Comparison> {
  const pin = await readPin(kube, name);
  const application =
    pin === undefined
      ? at(await findServerApplication(kube, name), "application")
      : await kube.find(pin.path);
  if (application === undefined) return notCompared("The server's Argo CD Application was not found");
  const objects = (await liveServerObjects(kube, name.namespace, name.release)).filter((live) =>
    serverObjects(name).some((one) => one.kind === live.kind && one.name === nameOf(live)),
  );
  const all = await Promise.all(
    objects.map((live) => compare(kube, name, application, live, pin !== undefined)),
  );
  return {
    edits: all.flatMap(({ edits }) => edits),
    compared: objects.filter((_, n) => all[n]!.isComplete).map(titleOf),
    left: objects.filter((_, n) => !all[n]!.isComplete).map(titleOf),
  };
}

/** The result is not complete if only the field managers could be asked, which miss a field that was removed. */
async function compare(
  kube: KubeReader,
  name: ReleaseName,
  application: unknown,
  live: KubeObject,
  isPaused: boolean,
): Promise<{ edits: Edit[]; isComplete: boolean }> {
  const own = labelsAt(live, "metadata", "annotations")["argocd.argoproj.io/sync-options"] ?? "";
  const options = [...textsAt(application, "spec", "syncPolicy", "syncOptions"), ...own.split(/,\s*/)];
  const rules = rulesFor(application, live);
  const isIgnored = (edit: Edit): boolean => rules.some((rule) => mayCover(rule, edit));
  const respectsRules = options.includes("RespectIgnoreDifferences=true");
  const replaces = options.includes("Replace=true");
  // If Git has caught up with an edit, Argo CD sees no reason to sync, and the object still looks edited.
  // After a sync of this program, an object is OutOfSync anyway, and a replacement has not changed its field managers.
  const isOutOfSync = unsyncedObjects(application, name).includes(titleOf(live)) && !(replaces && isPaused);
  // "Synced" says nothing about the fields that Argo CD ignores.
  const mayDiffer = (edit: Edit): boolean => isOutOfSync || isIgnored(edit);
  if (!isOutOfSync && !replaces && (respectsRules || rules.length === 0))
    return { edits: [], isComplete: true };
  const manifest = replaces ? undefined : lastSynced(live);
  const edits =
    manifest === undefined
      ? editsBetween(live, unknownValues(contentOf(live))).filter(
          (edit) => isEditedByHand(edit) && (isRendered(edit) ? mayDiffer(edit) : replaces),
        )
      : (await objectEdits(kube, name.namespace, manifest, live, "patch")).filter(mayDiffer);
  return {
    edits: edits.filter((edit) => !(respectsRules && isIgnored(edit))),
    isComplete: manifest !== undefined,
  };
}

/** Returns the manifest of Argo CD's last client-side apply, unless `kubectl apply` has overwritten it. */
function lastSynced(live: KubeObject): KubeObject | undefined {
  const isServerSide = managersOf(live).some(
    ({ manager, operation }) => manager === "argocd-controller" && operation === "Apply",
  );
  const isOverwritten = managersAt(live, ["metadata", "annotations", LAST_APPLIED]).includes(KUBECTL_APPLY);
  return isServerSide || isOverwritten ? undefined : lastApplied(live);
}

/** Argo CD applies the chart, so even `kubectl apply` makes an edit. */
function isEditedByHand(edit: Edit): boolean {
  const managers = managersAt(edit.object, edit.path);
  return (
    isSetByHand(edit) ||
    (managers.length > 0 && managers.every((one) => /^kubectl(?:$|-client-side-apply)/.test(one)))
  );
}

function isRendered({ object, field }: Edit): boolean {
  return ALWAYS_RENDERED.test(field) || (field === "spec.type" && nameOf(object).endsWith(uiService("")));
}

/** Replaces each value, except the names by which the items of a list are matched. */
function unknownValues(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(unknownValues);
  if (!isMap(value)) return UNKNOWN_VALUE;
  return Object.fromEntries(
    Object.entries(value).map(([key, one]) => [key, key === "name" ? one : unknownValues(one)]),
  );
}
