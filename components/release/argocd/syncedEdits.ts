// Finds the edits that this program's next sync would undo. Argo CD keeps no manifest in the cluster, but a client-side
// apply leaves one in an annotation of each object. Otherwise only the field managers show an edit.
import { at, isMap, labelsAt, listAt, nameOf, textAt, textsAt } from "../../cluster/fields";
import { managersAt, managersOf } from "../../cluster/fieldOwners";
import type { KubeReader } from "../../cluster/kubeClient";
import type { KubeObject } from "../../cluster/kubeObject";
import { editsBetween, isSetByHand, UNKNOWN_VALUE, type Edit } from "../edits/edit";
import { liveServerObjects } from "../edits/liveObject";
import { objectEdits } from "../edits/objectEdits";
import { contentOf } from "../record/manifestDrift";
import type { ReleaseName } from "../release";
import { readPin } from "./pinnedRelease";
import { findServerApplication } from "./serverApplication";
import { serverObjects, unsyncedObjects } from "./serverObjects";

const LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration";
/** Matches the fields that the chart renders with any values. */
const ALWAYS_RENDERED =
  /containers\[openbao\]\.(?:image|args|command|readinessProbe)|^data\["extraconfig|^spec\.(?:updateStrategy\.type|publishNotReadyAddresses|rules)/;

export async function syncedEdits(kube: KubeReader, name: ReleaseName): Promise<Edit[]> {
  const pin = await readPin(kube, name);
  const application =
    pin === undefined
      ? at(await findServerApplication(kube, name), "application")
      : await kube.find(pin.path);
  if (application === undefined) return [];
  const objects = (await liveServerObjects(kube, name.namespace, name.release)).filter((live) =>
    serverObjects(name).some((one) => one.kind === live.kind && one.name === nameOf(live)),
  );
  return (
    await Promise.all(objects.map((live) => editsOf(kube, name, application, live, pin !== undefined)))
  ).flat();
}

async function editsOf(
  kube: KubeReader,
  name: ReleaseName,
  application: unknown,
  live: KubeObject,
  isPaused: boolean,
): Promise<Edit[]> {
  const own = labelsAt(live, "metadata", "annotations")["argocd.argoproj.io/sync-options"] ?? "";
  const options = [...textsAt(application, "spec", "syncPolicy", "syncOptions"), ...own.split(/,\s*/)];
  const ignored = listAt(application, "spec", "ignoreDifferences").filter(
    (rule) =>
      [live.kind, "*"].includes(textAt(rule, "kind")) &&
      (textAt(rule, "name") ?? nameOf(live)) === nameOf(live),
  );
  const respected = options.includes("RespectIgnoreDifferences=true") ? ignored : [];
  const replaces = options.includes("Replace=true");
  // If Git has caught up with an edit, Argo CD sees no reason to sync, and the object still looks edited.
  const isSynced = !unsyncedObjects(application, name).includes(`${live.kind} ${nameOf(live)}`);
  // After a sync of this program, an object is OutOfSync anyway, and a replacement has not changed its field managers.
  const mayDiffer = ignored.length > respected.length || (!isSynced && !(replaces && isPaused));
  if (!mayDiffer && !replaces) return [];
  const isServerSide = managersOf(live).some(
    ({ manager, operation }) => manager === "argocd-controller" && operation === "Apply",
  );
  const last = live.metadata?.annotations?.[LAST_APPLIED];
  const edits =
    last === undefined || isServerSide || replaces
      ? editsBetween(live, unknownValues(contentOf(live))).filter(
          (edit) => isSetByHand(edit) && (isRendered(edit) ? mayDiffer : replaces),
        )
      : await objectEdits(kube, name.namespace, JSON.parse(last) as KubeObject, live, "patch");
  return edits.filter((edit) => !respected.some((rule) => mayCover(rule, edit)));
}

function isRendered({ object, field }: Edit): boolean {
  return ALWAYS_RENDERED.test(field) || (field === "spec.type" && nameOf(object).endsWith("-ui"));
}

/** Replaces each value, except the names by which the items of a list are matched. */
function unknownValues(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(unknownValues);
  if (!isMap(value)) return UNKNOWN_VALUE;
  return Object.fromEntries(
    Object.entries(value).map(([key, one]) => [key, key === "name" ? one : unknownValues(one)]),
  );
}

/** A jq expression is not evaluated. It may cover a field if all of its keys outside a `select` lead to that field. */
function mayCover(rule: unknown, { object, path }: Edit): boolean {
  const pointers = textsAt(rule, "jsonPointers").map((pointer) =>
    pointer
      .split("/")
      .slice(1)
      .filter((key) => !/^\d+$/.test(key))
      .map((key) => key.replaceAll("~1", "/")),
  );
  const expressions = textsAt(rule, "jqPathExpressions").map(
    (text) => text.replace(/select\(.*\)|"[^"]*"/g, "").match(/(?<=\.)[A-Za-z]\w*/g) ?? [],
  );
  return (
    [...pointers, ...expressions].some((keys) => keys.every((key) => path.includes(key))) ||
    managersAt(object, path).some((manager) => textsAt(rule, "managedFieldsManagers").includes(manager))
  );
}
