// The files that the config names may show only a part of this cluster's Helm values. The rest comes from an overlay's
// other patches, from spec.valuesFrom or from other values files. So each edit is also computed from the cluster's values.
import { isDeepStrictEqual } from "node:util";
import { enablesRaft } from "../chart/modes.ts";
import { pathOf, VALUES } from "../chart/values.ts";
import { editedValues, wholePaths, wholeValueOf, type ValuesEdit } from "../openbao/config/hardenedValues.ts";
import { valueHasCredential } from "../openbao/config/literalCredentials.ts";
import type { ClusterVariables } from "../release/landing.ts";
import { valueDifferences } from "../release/values/valueDifferences.ts";
import { refusal } from "../run/landRefusal.ts";
import { clean } from "../text/text.ts";
import {
  isSubstituted,
  substituted,
  type DescribedRelease,
  type ReleaseDocument,
} from "./releaseDocument.ts";
import type { YamlPath } from "./yamlEdit.ts";
import { valueAt } from "./yamlFile.ts";

type Values = Record<string, unknown>;

/** The Helm values in Git, as they are written there. */
export interface ValuesInGit {
  /** The values of the release's file, merged with those of `git.patch`. */
  readonly values: Values;
  /** The document to which the edits are committed. */
  readonly edited: ReleaseDocument;
}

export interface ClusterValues
  extends DescribedRelease, Pick<ClusterVariables, "substitutes" | "readsSecrets"> {
  /** The values with which this cluster renders the chart. @default the files are taken to show all of them */
  readonly clusterValues?: Values | undefined;
  /** The part of them that comes from the objects in `spec.valuesFrom`. @default none */
  readonly referred?: unknown;
}

const RAFT_CONFIG = pathOf(VALUES.raftConfig);
const CONFIGS = [pathOf(VALUES.standaloneConfig), RAFT_CONFIG];

/**
 * Returns the edits of stage land, with a config for Raft that has everything that this cluster's server config has.
 * @throws LandRefusal if the edited file has another server config than the cluster, or would get a credential
 */
export function withClusterConfig(
  git: ValuesInGit,
  release: ClusterValues,
  plan: (values: Values) => readonly ValuesEdit[],
): readonly ValuesEdit[] {
  const { clusterValues: cluster } = release;
  const edits = plan(git.values);
  // After a rollback, the clone may still be on the branch with the values for Raft.
  if (cluster === undefined || (enablesRaft(git.values) && !enablesRaft(cluster))) return edits;
  const differing = CONFIGS.find((path) => !agree(git.values, cluster, path));
  if (differing === undefined) return edits;
  const wanted = editedValues(cluster, plan(cluster));
  if (agree(editedValues(git.values, edits), wanted, RAFT_CONFIG)) return edits;
  if (CONFIGS.some((path) => valueAt(git.edited.values, path))) throw differenceRefusal(git, differing);
  const others = edits.filter(({ path }) => !isDeepStrictEqual(path, RAFT_CONFIG));
  const remedy = `Move the config in ${differing.join(".")} into this file, whole and as it is written in Git, and merge that`;
  return [...others, copyFromCluster(git, release, wanted, RAFT_CONFIG, remedy)];
}

/**
 * Returns the edits of stage harden. A file can only replace a list or the server config as a whole, so these keep what
 * the cluster has in them.
 * @throws LandRefusal if something may override the edited file, or if that file would get a credential
 */
export function withClusterValues(
  git: ValuesInGit,
  release: ClusterValues,
  plan: (values: Values) => readonly ValuesEdit[],
): readonly ValuesEdit[] {
  const { clusterValues: cluster, patch, referred } = release;
  const edits = plan(git.values);
  if (cluster === undefined) return edits;
  const needed = plan(cluster);
  const [result, wanted] = [editedValues(git.values, edits), editedValues(cluster, needed)];
  return wholePaths([...edits, ...needed]).flatMap((path) => {
    const own = edits.filter((edit) => isDeepStrictEqual(wholeValueOf(edit.path), path));
    if (agree(result, wanted, path))
      // A patch repeats what the base has already, because an earlier patch may override the base.
      return own.length > 0 || patch === undefined ? own : [editTo(result, path)];
    // Only git.patch is known to come after the other sources, and every file comes after spec.valuesFrom.
    const isFromElsewhere = !isDeepStrictEqual(valueAt(cluster, path), valueAt(referred, path));
    if (valueAt(git.edited.values, path) !== undefined || (isFromElsewhere && patch === undefined))
      throw differenceRefusal(git, path);
    return [copyFromCluster(git, release, wanted, path)];
  });
}

function editTo(values: Values, path: YamlPath): ValuesEdit {
  const value = valueAt(values, path);
  return value === undefined ? { path } : { path, value };
}

/** Returns true if a value in Git can become the cluster's. A Flux variable stands for any text. */
function agree(inGit: Values, cluster: Values, path: YamlPath): boolean {
  const [written, live] = [valueAt(inGit, path) ?? null, valueAt(cluster, path) ?? null];
  if (isDeepStrictEqual(written, live)) return true;
  const rendered = mapTexts(written, (text) => substituted(text, { secretVariables: true }));
  return valueDifferences(listsAsMaps(rendered), listsAsMaps(live)).length === 0;
}

/** @param remedy what the user must do if the value may have a Secret's variables */
function copyFromCluster(
  { edited }: ValuesInGit,
  { plainValues, substitutes, readsSecrets }: ClusterValues,
  wanted: Values,
  path: YamlPath,
  remedy = "Move that value into this file, whole and as it is written in Git, and merge that",
): ValuesEdit {
  const value = valueAt(wanted, path);
  if (value === undefined) return { path };
  if (valueHasCredential(path, value))
    throw refusal(
      edited.location,
      `the cluster has ${clean(path.join("."))} from another place than this file, with a credential that must not get into Git`,
      'Put the credential into a Secret that is passed to the pods. A server config can refer to it as "env://NAME" or "file:///PATH"',
    );
  const isLiteral = plainValues === true || substitutes === false || !isSubstituted(edited.object);
  if (!isLiteral && readsSecrets === true)
    throw refusal(
      edited.location,
      `the cluster has ${clean(path.join("."))} from another place than this file, and Flux may have put a Secret's variables into it, which must not get into Git`,
      remedy,
    );
  return { path, value: isLiteral ? value : mapTexts(value, (text) => text.replaceAll("${", () => "$${")) };
}

function differenceRefusal({ edited }: ValuesInGit, path: YamlPath): Error {
  return refusal(
    edited.location,
    `${clean(path.join("."))} in the cluster is not what this file has, so a commit to this file would change it or have no effect`,
    "If a patch or another values file sets it, move that value into this file, and merge that. Otherwise pull the commit that the cluster runs, or undo the change that only Git or only the cluster has",
  );
}

function mapTexts(value: unknown, change: (text: string) => string): unknown {
  return JSON.parse(JSON.stringify(value), (_, one: unknown) =>
    typeof one === "string" ? change(one) : one,
  );
}

/** `valueDifferences` finds variables only in maps. */
function listsAsMaps(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value), (_, one: unknown) =>
    Array.isArray(one) ? Object.fromEntries(one.entries()) : one,
  );
}
