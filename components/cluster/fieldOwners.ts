import { at, listAt, isMap } from "./fields.ts";

/**
 * The Kubernetes field manager names that this program uses: one for its direct API calls, and one for each
 * of the two patches of Helm values that Pulumi applies (the switch to Raft, and the replica count).
 */
export const OUR_MANAGERS = {
  calls: "openbao-raft-migration",
  values: "openbao-raft-migration-values",
  replicas: "openbao-raft-migration-replicas",
} as const;

/** The labels on every object that this program creates. */
export const OUR_LABELS = { "app.kubernetes.io/managed-by": "openbao-raft-migration" } as const;

/** Returns true if this program created the object, in this run or in another. */
export function hasOurLabels(object: unknown): boolean {
  return Object.entries(OUR_LABELS).every(
    ([name, value]) => at(object, "metadata", "labels", name) === value,
  );
}

/** One entry of `metadata.managedFields`, limited to the fields that this program reads. */
export interface ManagedFields {
  manager?: string;
  operation?: string;
  apiVersion?: string;
  time?: string | Date;
  fieldsType?: string;
  fieldsV1?: object;
  subresource?: string;
}

/** The path of a field from the root of an object, such as ["spec", "values", "server"]. */
export type FieldPath = readonly string[];

/** A field manager that owns a field, according to `metadata.managedFields`. */
export interface FieldOwner {
  readonly manager: string;
  /** "Apply" for server-side apply, and "Update" for any other write. */
  readonly operation: string;
  /**
   * When this manager last wrote any of its fields (RFC 3339, by the API server's clock). It is empty if
   * unknown.
   */
  readonly time: string;
}

const MAX_ENTRIES = 200;

/**
 * Returns the `managedFields` entries of an object, except those of subresources such as status. It accepts
 * any input and never throws.
 */
export function managersOf(object: unknown): readonly ManagedFields[] {
  const list = listAt(object, "metadata", "managedFields");
  return list
    .slice(0, MAX_ENTRIES)
    .map((one) => asMap(one) as ManagedFields)
    .filter(({ subresource }) => subresource === undefined || subresource === "");
}

/**
 * Returns the field managers that own the field at `path`, a part of that field, or a whole map that contains
 * it. It never throws.
 */
export function ownersOf(object: unknown, path: FieldPath): FieldOwner[] {
  const entries = managersOf(object);
  // In managedFields, an empty map means that its manager owns the whole map, or that other managers have taken all
  // its keys. The first is assumed only if no manager lists a key of that map.
  const isAtomic = (map: FieldPath): boolean =>
    entries.every(({ fieldsV1 }) => Object.keys(nodeAt(fieldsV1, map) ?? {}).length === 0);
  const atomicMaps = path
    .slice(1)
    .map((_, depth) => path.slice(0, depth + 1))
    .filter(isAtomic);
  return entries
    .filter(({ fieldsV1 }) => [path, ...atomicMaps].some((one) => nodeAt(fieldsV1, one) !== undefined))
    .map(toFieldOwner);
}

/** A step of a path that can lead into a list: the key of a map, or a live item of a list. */
export type FieldStep = string | { readonly item: unknown };

/** Returns the names of the managers of a field that may be inside a list, including those of subresources. */
export function managersAt(object: unknown, path: readonly FieldStep[]): string[] {
  let owners = listAt(object, "metadata", "managedFields").map((entry) => ({
    name: toFieldOwner(asMap(entry)).manager,
    node: asMap(at(entry, "fieldsV1")),
  }));
  for (const step of path) {
    // A map or list is owned as a whole if no manager lists a part of it.
    if (owners.every(({ node }) => Object.keys(node).length === 0)) break;
    owners = owners.flatMap(({ name, node }) => {
      const key = Object.keys(node).find((one) => isKeyOf(one, step));
      return key === undefined ? [] : [{ name, node: asMap(node[key]) }];
    });
  }
  return owners.map(({ name }) => name);
}

function isKeyOf(key: string, step: FieldStep): boolean {
  if (typeof step === "string") return key === `f:${step}`;
  if (!key.startsWith("k:")) return key === `v:${JSON.stringify(step.item)}`;
  const keys = Object.entries(asMap(JSON.parse(key.slice(2))));
  return keys.every(([name, value]) => at(step.item, name) === value);
}

/**
 * Returns a merge patch that removes this program from an object's field managers without changing any field,
 * or undefined if there is nothing to remove. This is needed because Helm 4 and other users of server-side
 * apply refuse to change a field that another manager owns.
 */
export function disowningPatch({
  metadata,
}: {
  metadata?: { managedFields?: readonly ManagedFields[] };
}): { metadata: object } | undefined {
  const all = metadata?.managedFields ?? [];
  const others = all.filter(({ manager = "" }) => !isOurs({ manager }));
  return others.length === all.length || others.length === 0
    ? undefined
    : { metadata: { managedFields: others } };
}

/**
 * Returns the entry with one more field. An empty map in managedFields means that the manager owns the map itself. A map
 * with keys needs the key "." to say that. Without it, a server-side apply that removes the map would leave null in its
 * place, which Helm takes as the instruction to delete the chart's defaults.
 */
export function withField(entry: ManagedFields, path: FieldPath): ManagedFields {
  const fieldsV1 = structuredClone(asMap(entry.fieldsV1));
  for (let depth = 1; depth < path.length; depth++) {
    const map = nodeAt(fieldsV1, path.slice(0, depth));
    if (map !== undefined && Object.keys(map).length === 0) map["."] = {};
  }
  path.reduce((node, key) => asMap((node[`f:${key}`] ??= {})), fieldsV1);
  return { ...entry, fieldsV1 };
}

export function isOurs({ manager }: Pick<FieldOwner, "manager">): boolean {
  return (Object.values(OUR_MANAGERS) as string[]).includes(manager);
}

/** Formats a field owner for a message, for example `kubectl-edit (Update, 2026-11-24T09:00:00Z)`. */
export function describeOwner({ manager, operation, time }: FieldOwner): string {
  return `${manager} (${operation}, ${time === "" ? "at an unknown time" : time})`;
}

export function toFieldOwner(entry: ManagedFields): FieldOwner {
  const { manager, operation, time } = entry;
  return {
    manager: typeof manager === "string" ? manager.slice(0, 200) : "?",
    operation: typeof operation === "string" ? operation.slice(0, 20) : "?",
    time: time instanceof Date ? time.toISOString() : typeof time === "string" ? time.slice(0, 40) : "",
  };
}

/** Returns the node of a `fieldsV1` tree at `path`, if the tree has one. */
function nodeAt(fields: unknown, path: FieldPath): Record<string, unknown> | undefined {
  let node = asMap(fields);
  for (const key of path) {
    if (!Object.hasOwn(node, `f:${key}`)) return undefined;
    node = asMap(node[`f:${key}`]);
  }
  return node;
}

function asMap(value: unknown): Record<string, unknown> {
  return isMap(value) ? value : {};
}
