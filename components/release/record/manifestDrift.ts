import { parseAllDocuments } from "yaml";
import { isOurs, managersOf, toFieldOwner, ownersOf, describeOwner } from "../../cluster/fieldOwners";
import type { KubeReader } from "../../cluster/kubeClient";
import type { KubeObject } from "../../cluster/kubeObject";
import { collectionPath } from "../../cluster/paths";
import { GO_YAML } from "../values/goYaml";
import { fieldDrift, type FieldDifference } from "./fieldDrift";

/** A difference between a live object and the manifest that Helm applied. */
export interface ObjectDrift {
  /** The object's kind and name, such as `StatefulSet openbao`. */
  readonly object: string;
  readonly field: string;
  readonly how: FieldDifference["how"];
  /** The other field manager that made the change, according to `managedFields`. */
  readonly by?: string;
}

export interface ManifestComparison {
  readonly drift: readonly ObjectDrift[];
  /** Objects that were compared. */
  readonly compared: readonly string[];
  /** Objects that were not compared, for example because the steps have no permission to read their kind. */
  readonly left: readonly string[];
}

/**
 * The apiVersion and kind of the objects that are compared: those that run, expose, protect and configure the
 * server.
 */
const COMPARED: readonly string[] = [
  "v1 ConfigMap",
  "v1 Service",
  "apps/v1 StatefulSet",
  "policy/v1 PodDisruptionBudget",
  "networking.k8s.io/v1 NetworkPolicy",
  "cilium.io/v2 CiliumNetworkPolicy",
];
/** Field managers that cause no drift, because they write only the manifest's content or the status. */
const APPLIERS = /^(helm|helm-controller|kube-controller-manager)$/;

/**
 * Compares each object of a Helm manifest with the live object, in every field that the manifest sets.
 * @throws Error if the manifest cannot be parsed, without quoting it; KubeError.
 */
export async function manifestDrift(
  kube: KubeReader,
  namespace: string,
  manifest: string,
): Promise<ManifestComparison> {
  const drift: ObjectDrift[] = [];
  const [compared, left]: [string[], string[]] = [[], []];
  for (const wanted of objectsOf(manifest)) {
    const object = `${wanted.kind} ${wanted.metadata?.name}`;
    const path = pathOf(wanted, namespace);
    if (path === undefined) {
      left.push(object);
      continue;
    }
    compared.push(object);
    const live = await kube.find<KubeObject>(path);
    if (live === undefined) drift.push({ object, field: "(all)", how: "gone" });
    else drift.push(...driftOf(object, wanted, live));
  }
  return { drift, compared, left };
}

function driftOf(object: string, wanted: KubeObject, live: KubeObject): ObjectDrift[] {
  return fieldDrift(contentOf(wanted), live).map(({ field, within, how }) => {
    const by = otherWriter(live, within);
    return { object, field, how, ...(by !== undefined && { by }) };
  });
}

/** Returns the parts of an object that a chart can change: all but its identity and its status. */
export function contentOf(object: KubeObject): Record<string, unknown> {
  const { metadata, status: _status, kind: _kind, apiVersion: _version, ...rest } = object as NamedObject;
  return { metadata: { labels: metadata?.labels ?? {}, annotations: metadata?.annotations ?? {} }, ...rest };
}

type NamedObject = KubeObject & { readonly status?: unknown };

/**
 * Names the other managers of a field. If it has none, for example because it was removed, names the object's
 * most recent other writer and says so.
 */
function otherWriter(live: KubeObject, within: readonly string[]): string | undefined {
  const isOther = ({ manager }: { manager: string }) => !isOurs({ manager }) && !APPLIERS.test(manager);
  const owners = ownersOf(live, within).filter(isOther);
  if (owners.length > 0) return owners.map(describeOwner).join(", ");
  const others = managersOf(live).map(toFieldOwner).filter(isOther);
  const newest = others.sort((a, b) => (a.time < b.time ? 1 : -1))[0];
  return newest && `last other writer ${describeOwner(newest)}`;
}

/** Returns the object's API path, or undefined if the object is not compared. */
function pathOf(object: KubeObject, namespace: string): string | undefined {
  const { name, namespace: own = namespace } = object.metadata ?? {};
  const isCompared = COMPARED.includes(`${object.apiVersion} ${object.kind}`) && own === namespace;
  return isCompared && name !== undefined ? `${collectionPath(object, namespace)}/${name}` : undefined;
}

/**
 * Parses a Helm manifest into its objects.
 * @throws Error if the manifest cannot be parsed, without quoting it.
 */
export function objectsOf(manifest: string): KubeObject[] {
  const documents = parseAllDocuments(manifest, GO_YAML);
  if (!Array.isArray(documents)) return [];
  if (documents.some(({ errors }) => errors.length > 0)) {
    throw new Error("the manifest in Helm's record cannot be read as YAML");
  }
  return documents
    .map((document) => document.toJS() as KubeObject | null)
    .filter((object): object is KubeObject => typeof object?.kind === "string");
}
