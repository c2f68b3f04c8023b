import { matchesWildcard } from "../text/wildcard.ts";
import { refusal } from "../run/landRefusal.ts";
import { substituted } from "./releaseDocument.ts";
import { documentIndex, plain, valueAt, yamlFile } from "./yamlFile.ts";
import { lineOf, type YamlPath } from "./yamlEdit.ts";
import { yamlRemove } from "./yamlRemove.ts";

/** Identifies the server whose exemption is removed from a Kyverno policy. */
export interface ReplicaFloorOptions {
  /** Path of the file, for messages. */
  readonly file: string;
  readonly namespace: string;
  /** The name of the release, which is also the name of the StatefulSet. */
  readonly release: string;
  /** Flux variables that the policy may use for the namespace or the release name. @default none */
  readonly variables?: Readonly<Record<string, string>>;
}

/**
 * Returns the content of a Kyverno policy for a minimum replica count, with the server's exemption removed
 * from the `exclude` of its rules. The rest of the file is preserved byte for byte. Only exemptions by
 * namespace or by name are removed: an exemption by label depends on a label that is set elsewhere. A policy
 * that does not exempt the server is returned unchanged.
 * @throws LandRefusal, with file and line, if the policy's structure is not supported.
 */
export function replicaFloorEdit(source: string, options: ReplicaFloorOptions): string {
  let text = source;
  // The loop ends, because each iteration removes one entry.
  for (;;) {
    const found = firstExemption(text, options);
    if (found === undefined) return text;
    text = yamlRemove(text, options.file, found.index, found.path, options.namespace);
  }
}

interface Place {
  readonly index: number;
  readonly path: YamlPath;
}

function firstExemption(text: string, options: ReplicaFloorOptions): Place | undefined {
  const file = yamlFile(text, options.file);
  const index = documentIndex(
    file,
    "Kyverno policy",
    (object) =>
      ["ClusterPolicy", "Policy"].includes(String(valueAt(object, ["kind"]))) &&
      String(valueAt(object, ["apiVersion"])).startsWith("kyverno.io/"),
  );
  const object = plain(file.documents[index]!);
  const rules = valueAt(object, ["spec", "rules"]);
  if (!Array.isArray(rules)) {
    throw refusal(
      lineOf(file, index, []),
      "this policy has no list spec.rules, so it contains no exemption to remove",
      'Name the right file in "openbao-migration:git.replicaFloor", or remove that key',
    );
  }
  const excluded = (rules as unknown[]).flatMap((rule, at) =>
    isReplicaRule(rule) ? excludeConditions(rule, at, options) : [],
  );
  for (const item of excluded) {
    const path = pathToRemove(item, options, (at, wrong) =>
      refusal(
        lineOf(file, index, at),
        wrong,
        `Change the exemption by hand so that it no longer covers ${options.namespace}/${options.release}, and commit that`,
      ),
    );
    if (path !== undefined) return { index, path };
  }
  return undefined;
}

/** One condition in the `exclude` of a Kyverno rule. */
interface Excluded {
  readonly item: unknown;
  readonly path: YamlPath;
  /**
   * The path to remove in order to drop this condition. It is the whole `exclude` for the only condition or
   * for part of an `all`, because an empty `exclude` would exempt everything.
   */
  readonly whole: YamlPath;
}

/**
 * Returns true if the rule is about replicas. The server stays exempt from the policy's other rules, because
 * they might reject its pods.
 */
function isReplicaRule(rule: unknown): boolean {
  return ["validate", "mutate"].some((key) => /replica/i.test(JSON.stringify(valueAt(rule, [key])) ?? ""));
}

function excludeConditions(rule: unknown, at: number, options: ReplicaFloorOptions): Excluded[] {
  const exclude = ["spec", "rules", at, "exclude"];
  const listed = ["any", "all"].flatMap((key) => {
    const items = valueAt(rule, ["exclude", key]);
    if (!Array.isArray(items)) return [];
    if (key === "all" && !items.every((item) => matchesServer(item, options))) return [];
    return (items as unknown[]).map((item, place) => {
      const path = [...exclude, key, place];
      return { item, path, whole: items.length === 1 || key === "all" ? exclude : path };
    });
  });
  // Before Kyverno 1.4, `resources` was written directly under `exclude`.
  const direct = valueAt(rule, ["exclude", "resources"]);
  return direct === undefined
    ? listed
    : [...listed, { item: valueAt(rule, ["exclude"]), path: exclude, whole: exclude }];
}

type Refuse = (at: YamlPath, wrong: string) => Error;

/**
 * Returns the path to remove so that this condition no longer matches the server, or undefined if the
 * condition does not name the server.
 */
function pathToRemove(
  { item, path, whole }: Excluded,
  options: ReplicaFloorOptions,
  refuse: Refuse,
): YamlPath | undefined {
  const lists = nameLists(item, options).map(({ key, ...one }) => ({
    ...one,
    at: [...path, "resources", key],
  }));
  if (lists.length === 0 || !matchesServer(item, options)) return undefined;
  const pattern = lists
    .flatMap(({ at, list, word }) => list.map((one, place) => ({ at: [...at, place], one, word })))
    .find(({ one, word }) => one !== word && matchesWildcard(one, word));
  if (pattern !== undefined)
    throw refuse(
      pattern.at,
      `the pattern ${JSON.stringify(pattern.one)} exempts ${pattern.word}, and maybe others`,
    );
  if (lists.every(({ list }) => list.length === 1)) return whole;
  const [only, ...more] = lists;
  if (more.length > 0) throw refuse(path, "this exemption names several namespaces and workloads at once");
  return [...only!.at, only!.list.indexOf(only!.word)];
}

/**
 * Returns the condition's `namespaces` and `names` lists, each together with the server's own namespace or
 * name.
 */
function nameLists(item: unknown, options: ReplicaFloorOptions) {
  const { namespace, release } = options;
  return [
    { key: "namespaces", word: namespace },
    { key: "names", word: release },
  ].flatMap(({ key, word }) => {
    const list = valueAt(item, ["resources", key]);
    return Array.isArray(list)
      ? [{ key, list: list.map((one) => substituted(String(one), options)), word }]
      : [];
  });
}

/**
 * Returns true if the condition matches the server by kind, namespace and name. A condition with a label or
 * annotation selector never counts as a match.
 */
function matchesServer(item: unknown, options: ReplicaFloorOptions): boolean {
  const resources = valueAt(item, ["resources"]);
  const labelled = ["selector", "namespaceSelector", "annotations"].some(
    (key) => valueAt(resources, [key]) !== undefined,
  );
  if (resources === undefined || labelled || !matchesStatefulSets(resources)) return false;
  return nameLists(item, options).every(({ list, word }) => list.some((one) => matchesWildcard(one, word)));
}

function matchesStatefulSets(resources: unknown): boolean {
  const kinds = valueAt(resources, ["kinds"]);
  return !Array.isArray(kinds) || kinds.some((kind) => /(^|\/)(StatefulSet|\*)$/.test(String(kind)));
}
