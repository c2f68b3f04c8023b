// Writes changes of the Helm values to the file `git.patch`, which only this cluster reads, and leaves the file
// below it alone. For Flux that is a Kustomize patch of the HelmRelease, and for Helm a second values file. Both
// merge maps, replace lists, and remove a key whose value is null.
import { isDeepStrictEqual } from "node:util";
import { nameOf, textAt } from "../cluster/fields.ts";
import { editedValues, wholeValueOf, type ValuesEdit } from "../openbao/config/hardenedValues.ts";
import { helmReleaseOf } from "../release/release.ts";
import { merged } from "../release/values/mergeValues.ts";
import { refusal } from "../run/landRefusal.ts";
import { putDocument } from "./putDocument.ts";
import {
  readReleaseDocument,
  valuesPath,
  type DescribedRelease,
  type KnownVariables,
  type ReleaseDocument,
} from "./releaseDocument.ts";
import { yamlEdit, type YamlPath } from "./yamlEdit.ts";
import { plain, valueAt, yamlFile } from "./yamlFile.ts";
import { yamlRemove } from "./yamlRemove.ts";
import type { ValuesInGit } from "./clusterEdits.ts";

/** The first line of a patch that this program has created. */
export const PATCH_HEADER =
  "# These values are only for a cluster whose OpenBao has been migrated to Raft.\n";

const NAME_NEW_FILE = 'Name a new file in "openbao-migration:git.patch"';

/** The path of a file in the checkout, and its content. */
export interface NamedText {
  readonly file: string;
  readonly text: string;
}

type Release = DescribedRelease & KnownVariables;

/**
 * Returns the content of the patch, changed so that both files together have the edited values.
 * @param patch its text is empty if the file does not exist yet
 * @param plan returns the edits for the values that both files have now. `location` is for its refusals.
 * @throws LandRefusal with file and line if the structure of either file is not supported
 */
export function patchEdit(
  base: NamedText,
  patch: NamedText,
  release: Release,
  plan: (git: ValuesInGit, location: string) => readonly ValuesEdit[],
): string {
  const below = readReleaseDocument(base.text, base.file, release);
  if (valueAt(below.object, ["sops"]) !== undefined)
    throw refusal(
      below.location,
      "the file is encrypted by SOPS, so this program cannot read the values that the patch has to override",
      'Remove "openbao-migration:git", and commit the values that stage land gives you',
    );
  let text = withDocument(patch, below, release);
  const own = readPatch({ ...patch, text }, below, release);
  const values = merged(below.values, own.values);
  const edits = plan({ values, edited: own }, below.location);
  const wanted = editedValues(values, edits);
  const prefix = valuesPath(release);
  const set = (path: YamlPath, value: unknown): string =>
    yamlEdit(text, patch.file, own.index, [{ path: [...prefix, ...path], value }]);
  const remove = (path: YamlPath): string => yamlRemove(text, patch.file, own.index, [...prefix, ...path]);

  for (const edit of edits) {
    const whole = wholeValueOf(edit.path);
    const [present, value] = [
      valueAt(readPatch({ ...patch, text }, below, release).values, whole),
      valueAt(wanted, whole),
    ];
    if (present !== undefined && isDeepStrictEqual(present, value ?? null)) continue;
    // A list that the patch has already is edited item by item, which keeps its comments.
    if (whole.length < edit.path.length && Array.isArray(present) && !isDeepStrictEqual(value, [])) {
      text = "value" in edit ? set(edit.path, edit.value) : remove(edit.path);
      continue;
    }
    if (Array.isArray(present) || (present !== undefined && value === undefined)) text = remove(whole);
    // An earlier patch may have the value even if the base does not, so a removal is always written.
    text = set(whole, value ?? null);
  }
  if (isDeepStrictEqual(merged(below.values, readPatch({ ...patch, text }, below, release).values), wanted))
    return text;
  throw refusal(
    below.location,
    `a map in these values would be merged with the one that has to replace it in ${patch.file}`,
    "Remove the unused values for Raft from this file, and commit it",
  );
}

/**
 * Reads the release's document in the patch.
 * @throws LandRefusal if it is for another HelmRelease, or has a directive, whose effect this program does not compute
 */
export function readPatch(
  { file, text }: NamedText,
  below: ReleaseDocument,
  release: Release,
): ReleaseDocument {
  const document = readReleaseDocument(text, file, release);
  if (release.plainValues !== true && !isPatchOf(document.object, below.object, release))
    throw refusal(
      document.location,
      `the patch has another name or namespace than the HelmRelease in ${below.location}`,
      NAME_NEW_FILE,
    );
  if (!JSON.stringify(document.object ?? null).includes('"$patch":')) return document;
  throw refusal(
    document.location,
    "the patch has the directive $patch, which this program does not support",
    NAME_NEW_FILE,
  );
}

/** Kustomize finds an object by the name and namespace in its file, or by those that an overlay has given it. */
function isPatchOf(patch: unknown, base: unknown, release: Release): boolean {
  const live = helmReleaseOf({ ...release, helmRelease: release.ref });
  const namespaces = [undefined, live.namespace, textAt(base, "metadata", "namespace")];
  return (
    (nameOf(patch) === live.name || nameOf(patch).includes(nameOf(base))) &&
    namespaces.includes(textAt(patch, "metadata", "namespace"))
  );
}

/** Returns the patch's text. An empty Kustomize patch gets the fields by which Kustomize finds the HelmRelease. */
function withDocument({ file, text }: NamedText, below: ReleaseDocument, { plainValues }: Release): string {
  if (plainValues === true || yamlFile(text, file).documents.some((one) => plain(one) !== null)) return text;
  const [name, namespace] = ["name", "namespace"].map((key) => textAt(below.object, "metadata", key));
  return putDocument(text === "" ? PATCH_HEADER : text, file, {
    object: {
      apiVersion: textAt(below.object, "apiVersion"),
      kind: "HelmRelease",
      metadata: { name, namespace },
    },
    what: "the HelmRelease",
    isSameObject: () => false,
    isUpToDate: () => false,
  });
}
