import { isDeepStrictEqual } from "node:util";
import { isPlainMap } from "./configBlocks.ts";
import { ServerConfigError } from "./hclTokens.ts";
import { withSealStanza, type SealStanza } from "./sealStanza.ts";
import { haRaftConfig } from "./targetValues.ts";
import { at } from "../../cluster/fields.ts";
import { pathOf, valueIn, VALUES } from "../../chart/values.ts";

type Path = readonly (string | number)[];

/** One change to the Helm values. If `value` is absent, the entry at `path` is removed. */
export interface ValuesEdit {
  readonly path: Path;
  readonly value?: unknown;
}

export interface HardenedValues {
  /** The auto-unseal stanza to add. Absent if key holders will unseal the servers from now on. */
  readonly seal?: SealStanza;
  /**
   * Additional Helm values that the seal needs. Maps are merged into the existing values, and list items are
   * appended.
   */
  readonly extra: Readonly<Record<string, unknown>>;
  /** The name of the Secret that contains the old unseal key. */
  readonly keySecret: string;
}

/** The lists besides the volumes whose items can expose a Secret to the pods. */
const OTHER_LISTS = [VALUES.extraVolumes, VALUES.extraSecretEnvironmentVars];

/**
 * Computes the edits to the Helm values that add the new seal, if any, and remove the old unseal key from the
 * server pods. The edits must be applied in the returned order. The result is empty if the values need no
 * change.
 * @param referred the values from `spec.valuesFrom`, which can be overridden but not removed
 * @throws ServerConfigError if the server config is missing or cannot be parsed
 */
export function hardenedValues(values: object, wanted: HardenedValues, referred?: unknown): ValuesEdit[] {
  return [
    ...(wanted.seal === undefined ? [] : sealEdits(values, wanted.seal)),
    ...mergeEdits(values, wanted.extra, []),
    ...keyRemovalEdits(values, wanted.keySecret, referred),
  ];
}

function sealEdits(values: object, seal: SealStanza): ValuesEdit[] {
  const config = haRaftConfig(values);
  if (config === undefined)
    throw new ServerConfigError(
      `${VALUES.raftConfig} is not in these Helm values, so the seal stanza cannot be added to them. Add the stanza where the server config is defined`,
    );
  const sealed = withSealStanza(config, seal);
  return sealed === config ? [] : [{ path: pathOf(VALUES.raftConfig), value: sealed }];
}

function mergeEdits(values: unknown, extra: unknown, path: Path): ValuesEdit[] {
  const own = at(values, ...path);
  if (isPlainMap(extra) && (isPlainMap(own) || Object.keys(extra).length > 0))
    return Object.entries(extra).flatMap(([key, value]) => mergeEdits(values, value, [...path, key]));
  if (isDeepStrictEqual(own, extra)) return [];
  if (!Array.isArray(extra) || !Array.isArray(own)) return [{ path, value: extra }];
  const missing = extra.filter((item) => !own.some((one) => isDeepStrictEqual(one, item)));
  return missing.map((value, index) => ({ path: [...path, own.length + index], value }));
}

/**
 * Returns the edits that remove the key Secret, and a postStart hook that unseals, from the pods. List items
 * are removed from last to first, so that the remaining indexes stay valid.
 */
function keyRemovalEdits(values: object, keySecret: string, referred: unknown): ValuesEdit[] {
  const volumes = findIndexes(values, VALUES.volumes, (item) => namesSecret(item, keySecret));
  const names = volumes.map((index) => at(valueIn(values, VALUES.volumes), index, "name"));
  const mounts = findIndexes(values, VALUES.volumeMounts, (item) => names.includes(at(item, "name")));
  const others = OTHER_LISTS.flatMap((list) =>
    findIndexes(values, list, (item) => namesSecret(item, keySecret)).map((index) => [list, index] as const),
  );
  const places = [
    ...mounts.map((index) => [VALUES.volumeMounts, index] as const),
    ...volumes.map((index) => [VALUES.volumes, index] as const),
    ...others,
  ];
  const hook = valueIn(values, VALUES.postStart);
  const unseals = /\bunseal\b/.test(JSON.stringify(hook ?? ""));
  const noHook = valueIn(referred, VALUES.postStart) === undefined ? {} : { value: [] };
  return [
    ...(unseals ? [{ path: pathOf(VALUES.postStart), ...noHook }] : []),
    ...places.map(([list, index]) => ({ path: [...pathOf(list), index] })),
  ];
}

/** Returns the indexes of the matching items in the Helm value `list`, in descending order. */
function findIndexes(values: object, list: string, matches: (item: unknown) => boolean): number[] {
  const items = valueIn(values, list);
  if (!Array.isArray(items)) return [];
  return items.flatMap((item, index) => (matches(item) ? [index] : [])).reverse();
}

function namesSecret(item: unknown, name: string): boolean {
  const names = [["secret", "secretName"], ["secretName"]].map((path) => at(item, ...path));
  return names.includes(name) || (at(item, "type") === "secret" && at(item, "name") === name);
}

/** Cuts a path before its first list index, because an override can only replace a list as a whole. */
export function wholeValueOf(path: Path): Path {
  const index = path.findIndex((key) => typeof key === "number");
  return index < 0 ? path : path.slice(0, index);
}

/** Returns the path of each whole value that the edits change, once. */
export function wholePaths(edits: readonly ValuesEdit[]): Path[] {
  const paths = edits.map(({ path }) => wholeValueOf(path));
  return [...new Map(paths.map((path) => [JSON.stringify(path), path])).values()];
}

/**
 * Returns a copy of the Helm values with the edits applied. Used when this program writes the release's
 * values itself.
 */
export function editedValues(values: object, edits: readonly ValuesEdit[]): Record<string, unknown> {
  const result = structuredClone(values) as Record<string, unknown>;
  for (const { path, ...edit } of edits) {
    const last = path.at(-1)!;
    let parent = result as Record<string | number, unknown>;
    for (const key of path.slice(0, -1)) parent = (parent[key] ??= {}) as typeof parent;
    if ("value" in edit) parent[last] = edit.value;
    else if (Array.isArray(parent)) parent.splice(Number(last), 1);
    else delete parent[last];
  }
  return result;
}
