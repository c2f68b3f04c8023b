// Decides from the spec of a Velero Backup which objects it includes. The rules are those of Velero 1.18.
import { at, listAt, textsAt } from "../../../cluster/fields.ts";
import { selectorMatchesLabels } from "../../../cluster/selector.ts";
import { EXCLUDE_LABEL } from "../../../cluster/ownSecret.ts";

type Labels = Readonly<Record<string, string>>;

/** The other names by which a filter may call each resource. */
const ALIASES = {
  pods: ["pod", "po"],
  secrets: ["secret"],
  persistentvolumeclaims: ["persistentvolumeclaim", "pvc"],
  persistentvolumes: ["persistentvolume", "pv"],
} as const;

export type Resource = keyof typeof ALIASES;

/** Returns true if the spec of a Backup, or of one of its hooks, includes `namespace`. */
export function includesNamespace(spec: unknown, namespace: string): boolean {
  const included = textsAt(spec, "includedNamespaces");
  const matches = (pattern: string): boolean => matchesPattern(pattern, namespace);
  return (
    (included.length === 0 || included.some(matches)) && !textsAt(spec, "excludedNamespaces").some(matches)
  );
}

/**
 * Returns the reasons why a Backup with this spec leaves out an object of an included namespace, or the
 * PersistentVolume of an included claim. Each reason is a clause for a message.
 * @param name what the message calls the object
 */
export function exclusionsOf(spec: unknown, resource: Resource, labels: Labels, name: string): string[] {
  const lists = (field: string): boolean =>
    textsAt(spec, field).some(
      (entry) =>
        [resource, ...ALIASES[resource]].some((alias) => alias === entry.toLowerCase()) ||
        matchesPattern(entry, resource),
    );
  const omits = (field: string): boolean => textsAt(spec, field).length > 0 && !lists(field);
  // A PersistentVolume comes along with its claim, so only an explicit exclusion leaves it out.
  const fields =
    resource === "persistentvolumes"
      ? [
          ...["excludedResources", "excludedClusterScopedResources"].filter(lists),
          ...(at(spec, "includeClusterResources") === false ? ["includeClusterResources"] : []),
        ]
      : [
          ...["excludedResources", "excludedNamespaceScopedResources"].filter(lists),
          ...["includedResources", "includedNamespaceScopedResources"].filter(omits),
          ...rejectingSelectors(spec, labels),
        ];
  return [
    ...(labels[EXCLUDE_LABEL] === "true" ? [`${name} has the label ${EXCLUDE_LABEL}`] : []),
    ...fields.map((field) => `its spec.${field} leaves out ${name}`),
  ];
}

function rejectingSelectors(spec: unknown, labels: Labels): string[] {
  const single = at(spec, "labelSelector") ?? {};
  const alternatives = listAt(spec, "orLabelSelectors");
  if (alternatives.length > 0)
    return alternatives.some((one) => selectorMatchesLabels(one, labels)) ? [] : ["orLabelSelectors"];
  return selectorMatchesLabels(single, labels) ? [] : ["labelSelector"];
}

/** Matches a name against a pattern with `*`, `?` and classes such as `[a-c]`. A malformed pattern matches nothing. */
function matchesPattern(pattern: string, name: string): boolean {
  // `ends` has the lengths of the name's prefixes that the pattern so far can match. Unlike a regular
  // expression, this takes little time for any pattern.
  let ends = [0];
  for (const [part] of pattern.matchAll(/\[[^\]]+\]|./g)) {
    const shortest = ends[0];
    if (shortest === undefined) return false;
    ends =
      part === "*"
        ? Array.from({ length: name.length - shortest + 1 }, (_, more) => shortest + more)
        : ends
            .filter((end) => end < name.length && matchesLetter(part, name.charAt(end)))
            .map((end) => end + 1);
  }
  return ends.includes(name.length);
}

function matchesLetter(part: string, letter: string): boolean {
  if (part.length === 1) return part === "?" || part === letter;
  const ranges = [...part.slice(1, -1).matchAll(/(.)(?:-(.))?/g)];
  return ranges.some(([, from = "", to = from]) => from <= letter && letter <= to);
}
