import { isOurs, managersAt } from "../../cluster/fieldOwners.ts";
import { nameOf } from "../../cluster/fields.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { isSameConfig } from "../../openbao/config/sameConfig.ts";
import { fieldChanges, type FieldChange } from "../record/fieldDrift.ts";
import { contentOf } from "../record/manifestObjects.ts";
import { ACTIVE_LABEL, CONFIG_KEY } from "../../chart/objects.ts";

/** A field that applying the chart changes from `live` to `wanted`. The field is empty if it is the whole object. */
export interface Edit extends FieldChange {
  /** The object before the apply. */
  readonly object: KubeObject;
  /** Present if the API server has rejected a dry run of the apply: its words, and the object in the chart's manifest. */
  readonly rejection?: { readonly words: string; readonly manifest: KubeObject };
  /** The values of OpenBao's chart from which the manifest was rendered, if they are known. */
  readonly appliedValues?: Record<string, unknown>;
}

/** The result of comparing the live objects with what the next apply of the chart would make of them. */
export interface Comparison {
  readonly edits: readonly Edit[];
  /** The objects that were compared, such as `StatefulSet openbao`. */
  readonly compared: readonly string[];
  /** The objects of the chart that were not compared, or only in part. */
  readonly left: readonly string[];
  /** Why no object could be compared. */
  readonly whyNot?: string;
}

export function notCompared(whyNot: string): Comparison {
  return { edits: [], compared: [], left: [], whyNot };
}

export const CONFIG_FIELD = `data["${CONFIG_KEY}"]`;
export const SERVER_FIELD = "spec.template.spec.containers[openbao]";

/** Stands for a value of the chart that the cluster does not show. */
export const UNKNOWN_VALUE = Symbol("unknown");

/** Matches the labels and annotations in which the deployment tools keep their own records. */
const BOOKKEEPING =
  /^metadata\.\w+\["(?:app\.kubernetes\.io\/managed-by"|(?:meta\.helm\.sh|[\w.]+\.fluxcd\.io|argocd\.argoproj\.io|(?:kubectl|deployment)\.kubernetes\.io)\/)/;
/** Matches the fields that Kubernetes sets or drops together with the type of a Service. */
const FOLLOWS_TYPE =
  /\.(?:nodePort|externalTrafficPolicy|healthCheckNodePort|allocateLoadBalancerNodePorts)$/;

/** Returns the changes from an object to this content, without the fields that the migration or a controller sets. */
export function editsBetween(object: KubeObject, content: unknown): Edit[] {
  const changes = fieldChanges(content, contentOf(object));
  const hasNewType = changes.some(({ field }) => field === "spec.type");
  return changes
    .map((change): Edit => ({ ...change, object }))
    .filter((edit) => !isManaged(edit) && !(hasNewType && FOLLOWS_TYPE.test(edit.field)))
    .filter(
      ({ field, wanted, live }) => field !== CONFIG_FIELD || !isSameConfig(String(wanted), String(live)),
    );
}

function isManaged({ object, field, path }: Edit): boolean {
  const managers = managersAt(object, path);
  if (field === "spec.replicas")
    return object.kind === "StatefulSet" || managers.includes("kube-controller-manager");
  // Narrowing a Service makes this program the manager of its whole selector.
  if (field.startsWith("spec.selector")) return field === `spec.selector.${ACTIVE_LABEL}`;
  return BOOKKEEPING.test(field) || (managers.length > 0 && managers.every((manager) => isOurs({ manager })));
}

/** Returns the edit for an object that the apply creates again ("gone") or deletes ("added"). */
export function wholeObject(object: KubeObject, how: "gone" | "added"): Edit {
  const [wanted, live] = how === "gone" ? [{}, undefined] : [undefined, {}];
  return { object, field: "", path: [], how, wanted, live };
}

/** Returns true if only tools with which people edit single fields manage the field. */
export function isSetByHand({ object, path }: Pick<Edit, "object" | "path">): boolean {
  const managers = managersAt(object, path);
  const editor =
    /^(?:kubectl-(?!client-side-apply|last-applied|create|replace)|k9s|node-fetch|Mozilla|dashboard|argocd-server)/;
  return managers.length > 0 && managers.every((manager) => editor.test(manager));
}

/** Returns true if both edits are about the same field, or one is about a part of the other's field. */
export function overlaps({ field: a }: Edit, { field: b }: Edit): boolean {
  const contains = (outer: string, inner: string): boolean =>
    inner.startsWith(outer) && /^(?:$|[.[])/.test(inner.slice(outer.length));
  return contains(a, b) || contains(b, a);
}

/** Names the object and the field, such as `Service openbao-ui spec.type`. */
export function placeOf({ object, field }: Edit): string {
  return `${titleOf(object)} ${field}`.trim();
}

export function titleOf(object: KubeObject): string {
  return `${object.kind} ${nameOf(object)}`;
}
