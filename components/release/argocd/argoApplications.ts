import { isDeepStrictEqual } from "node:util";
import { at, booleanAt, labelsAt, listAt, nameOf, textAt, textsAt } from "../../cluster/fields.ts";
import { itemsOf, type KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { clean } from "../../text/text.ts";
import type { ReleaseName } from "../release.ts";
import { snippetOf, type Remedy } from "../../config/remedy.ts";
import { COMPARE_OPTIONS, mayDiffOnServer, usersCompareOptions } from "./compareOptions.ts";
import { toYaml } from "../../text/toYaml.ts";

export const ARGO = "/apis/argoproj.io/v1alpha1";
export const APPLICATIONS = `${ARGO}/applications`;
export const TRACKING = "argocd.argoproj.io/tracking-id";
const SYNC_POLICY = /^[./]spec[./]syncPolicy(?:[./]automated)?$/;
const OPTIONS_POINTER = `/metadata/annotations/${COMPARE_OPTIONS.replace("/", "~1")}`;
/** Matches a JSON pointer or a jq path for all annotations, or for the one with the compare options. */
const OPTIONS_PATH = /^[./]metadata[./]annotations(?:$|.*compare-options)/;

/**
 * An ApplicationSet or parent Application that manages an Argo CD Application, and so could revert a change
 * to its sync policy.
 */
export interface SyncOwner {
  /** The name for messages, such as `ApplicationSet argocd/apps`. */
  readonly name: string;
  /** True if this owner is already configured not to revert a change to the sync policy. */
  readonly ignoresSyncPolicy: boolean;
  /** True if this owner leaves `automated.enabled: false` in place, because its manifest does not have that field. */
  readonly keepsDisabledSync: boolean;
  /** True if the Application may use a server-side diff, and this owner would undo the annotation that switches it off. */
  readonly restoresServerSideDiff: boolean;
  /** True if this owner has exactly the rule that `remedy` asks for. */
  readonly hasOurRule: boolean;
  /** How to make it ignore the sync policy, and that annotation if necessary. */
  readonly remedy: Remedy;
}

/** Returns the Argo CD Applications in this cluster that manage the server's StatefulSet. */
export async function applicationsOf(kube: KubeReader, name: Server): Promise<KubeObject[]> {
  return (await allApplications(kube)).filter((one) => applies(one, name));
}

export async function allApplications(kube: KubeReader): Promise<KubeObject[]> {
  return itemsOf(APPLICATIONS, await kube.find(APPLICATIONS));
}

export type Server = Pick<ReleaseName, "namespace" | "release">;

export function applies(application: unknown, { namespace, release }: Server): boolean {
  return managedObject(application, "StatefulSet", { namespace, name: release }) !== undefined;
}

/** Returns the Application's entry for the object, if it lists that among its managed resources. */
function managedObject(
  application: unknown,
  kind: string,
  { namespace, name }: KubeObject["metadata"] = {},
): unknown {
  return listAt(application, "status", "resources").find(
    (object) =>
      textAt(object, "kind") === kind &&
      textAt(object, "name") === name &&
      textAt(object, "namespace") === namespace,
  );
}

export function applicationPath(application: KubeObject): string {
  const { namespace, name } = application.metadata ?? {};
  return `${ARGO}/namespaces/${namespace}/applications/${name}`;
}

export function describeApplication(application: KubeObject): string {
  return clean(
    `Argo CD's Application ${textAt(application, "metadata", "namespace")}/${nameOf(application)}`,
  );
}

/**
 * Returns true if the object has Argo CD's tracking annotation. Argo CD sets it even when it deploys from
 * another cluster.
 */
export function isTracked(object: KubeObject): boolean {
  return labelsAt(object, "metadata", "annotations")[TRACKING] !== undefined;
}

/**
 * Returns true if the Application has automatic sync enabled. `automated: null` counts as disabled, and so
 * does `enabled: false`, which Argo CD supports since 3.1.
 */
export function hasAutoSync(application: unknown): boolean {
  const automated = at(application, "spec", "syncPolicy", "automated");
  return automated !== undefined && automated !== null && booleanAt(automated, "enabled") !== false;
}

/**
 * Returns the ApplicationSet or parent Application that manages this Application, or undefined if there is
 * none.
 */
export async function syncOwner(kube: KubeReader, application: KubeObject): Promise<SyncOwner | undefined> {
  const setName = applicationSetOf(application);
  if (setName !== undefined) return ownerSet(kube, setName, application);
  const parent = findParent(await allApplications(kube), application);
  return parent === undefined ? undefined : ownerApplication(parent, application);
}

/** Returns the owner that would switch the Application's automatic sync on again after this program's pause. */
export async function syncRestorer(
  kube: KubeReader,
  application: KubeObject,
): Promise<SyncOwner | undefined> {
  const owner = hasAutoSync(application) ? await syncOwner(kube, application) : undefined;
  return owner?.ignoresSyncPolicy === false && !owner.keepsDisabledSync ? owner : undefined;
}

/**
 * Returns true if the Application manages this very object. Another Application may deploy one of the
 * same name to another cluster.
 */
export function deploysHere(application: KubeObject, object: KubeObject | undefined): boolean {
  const owner = labelsAt(object, "metadata", "annotations")[TRACKING]?.split(":")[0];
  const name = nameOf(application);
  if (owner !== undefined) return [name, `${application.metadata?.namespace}_${name}`].includes(owner);
  const destination = at(application, "spec", "destination");
  return (
    textAt(destination, "server") === "https://kubernetes.default.svc" ||
    textAt(destination, "name") === "in-cluster"
  );
}

/** Returns the Application that manages the child, or its ApplicationSet. */
export function findParent(all: readonly KubeObject[], child: KubeObject): KubeObject | undefined {
  const parents = all.filter((one) => childEntry(one, child));
  return parents.find((one) => deploysHere(one, child)) ?? parents[0];
}

/**
 * Returns the entry for the child, or for its ApplicationSet, among the managed resources of a parent. A tracking
 * label or annotation would not show the parent reliably, because Argo CD's config decides which of the two is written.
 */
export function childEntry(parent: KubeObject, child: KubeObject): unknown {
  const name = applicationSetOf(child);
  return name === undefined
    ? managedObject(parent, "Application", child.metadata)
    : managedObject(parent, "ApplicationSet", { ...child.metadata, name });
}

/** Returns the name of the ApplicationSet that has created this Application, if there is one. */
export function applicationSetOf(application: unknown): string | undefined {
  const owners = listAt(application, "metadata", "ownerReferences");
  return textAt(
    owners.find((one) => textAt(one, "kind") === "ApplicationSet"),
    "name",
  );
}

async function ownerSet(kube: KubeReader, setName: string, application: KubeObject): Promise<SyncOwner> {
  const namespace = textAt(application, "metadata", "namespace") ?? "";
  const set = await kube.find<KubeObject>(`${ARGO}/namespaces/${namespace}/applicationsets/${setName}`);
  const rules = listAt(set, "spec", "ignoreApplicationDifferences");
  const updates = !["create-only", "create-delete"].includes(
    textAt(set, "spec", "syncPolicy", "applicationsSync") ?? "",
  );
  const name = clean(`ApplicationSet ${namespace}/${setName}`);
  const keepsOptions =
    !updates ||
    rules.some((one) => covers(one, application, OPTIONS_PATH)) ||
    textsAt(set, "spec", "preservedFields", "annotations").includes(COMPARE_OPTIONS);
  const restoresServerSideDiff = mayDiffOnServer(application) && !keepsOptions;
  const [rule, widerRule] = ourRules({ name: nameOf(application) }, "/spec/syncPolicy");
  return {
    name,
    ignoresSyncPolicy: rules.some((one) => covers(one, application, SYNC_POLICY)) || !updates,
    keepsDisabledSync: false,
    restoresServerSideDiff,
    hasOurRule: rules.some((one) => isDeepStrictEqual(one, rule) || isDeepStrictEqual(one, widerRule)),
    remedy: addToManifest(name, {
      ignoreApplicationDifferences: [restoresServerSideDiff ? widerRule : rule],
    }),
  };
}

function ownerApplication(parent: KubeObject, application: KubeObject): SyncOwner {
  const respect = "RespectIgnoreDifferences=true";
  const syncOptions = textsAt(parent, "spec", "syncPolicy", "syncOptions");
  const rules = listAt(parent, "spec", "ignoreDifferences").filter(
    (one) =>
      ["argoproj.io", "*"].includes(textAt(one, "group") ?? "") &&
      ["Application", "*"].includes(textAt(one, "kind") ?? ""),
  );
  const ignores = syncOptions.includes(respect) && rules.some((one) => covers(one, application, SYNC_POLICY));
  const replaces = [
    ...syncOptions,
    application.metadata?.annotations?.["argocd.argoproj.io/sync-options"] ?? "",
  ].some((options) => options.includes("Replace=true"));
  // A parent takes an added annotation for no difference, and undoes a changed one at once only with self-heal.
  const restoresServerSideDiff =
    mayDiffOnServer(application) &&
    usersCompareOptions(application) !== "" &&
    hasAutoSync(parent) &&
    booleanAt(parent, "spec", "syncPolicy", "automated", "selfHeal") === true &&
    !rules.some((one) => covers(one, application, OPTIONS_PATH));
  const name = describeApplication(parent);
  const selector = { group: "argoproj.io", kind: "Application", name: nameOf(application) };
  const [rule, widerRule] = ourRules(selector, "/spec/syncPolicy/automated");
  return {
    name,
    ignoresSyncPolicy: !hasAutoSync(parent) || ignores,
    keepsDisabledSync:
      !replaces && booleanAt(application, "spec", "syncPolicy", "automated", "enabled") !== true,
    restoresServerSideDiff,
    hasOurRule: rules.some((one) => isDeepStrictEqual(one, rule) || isDeepStrictEqual(one, widerRule)),
    remedy: addToManifest(name, {
      ignoreDifferences: [restoresServerSideDiff ? widerRule : rule],
      syncPolicy: { syncOptions: [respect] },
    }),
  };
}

/** Returns the rule that ignores the sync policy, and the one that also ignores the compare options. */
function ourRules(selector: object, policyPointer: string): [object, object] {
  return [
    { ...selector, jsonPointers: [policyPointer] },
    { ...selector, jsonPointers: [policyPointer, OPTIONS_POINTER] },
  ];
}

/** Returns true if an owner's rule for ignored differences covers this field of this Application. */
function covers(rule: unknown, application: KubeObject, field: RegExp): boolean {
  const isNamed = ["name", "namespace"].every((key) =>
    [undefined, "", textAt(application, "metadata", key)].includes(textAt(rule, key)),
  );
  const paths = [...textsAt(rule, "jsonPointers"), ...textsAt(rule, "jqPathExpressions")];
  return isNamed && paths.some((path) => field.test(path));
}

function addToManifest(owner: string, spec: object): Remedy {
  return [
    `Add this to the manifest that defines ${owner}, and keep the entries that it already has:`,
    snippetOf(toYaml({ spec })),
  ];
}
