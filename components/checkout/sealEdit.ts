// Edits the Helm values in the user's Git checkout for stage harden, which replaces the stored unseal key
// with auto-unseal or key holders. `hardenedValues` decides what changes, and this file applies that to the
// YAML text.
import { ServerConfigError } from "../openbao/config/hclTokens.ts";
import { hardenedValues, type HardenedValues, type ValuesEdit } from "../openbao/config/hardenedValues.ts";
import { refusal } from "../run/landRefusal.ts";
import { readReleaseDocument, valuesPath, type KnownVariables } from "./releaseDocument.ts";
import { withClusterValues, type ClusterValues, type ValuesInGit } from "./clusterEdits.ts";
import { yamlEdit } from "./yamlEdit.ts";
import { yamlRemove } from "./yamlRemove.ts";
import { sealCredentialProblem, USE_A_SECRET } from "../openbao/config/literalCredentials.ts";

/** When a value is removed, the comment above it is removed too if the comment contains this word. */
const COMMENT_KEYWORD = "unseal";

/**
 * Returns the content of the release's file with the new seal configured and the old unseal key removed. The
 * rest of the file is preserved byte for byte.
 * @throws LandRefusal with file and line if the file's structure is not supported, or if the file would
 * get a credential
 */
export function sealEdit(
  source: string,
  fileName: string,
  release: ClusterValues & KnownVariables,
  newSeal: HardenedValues,
): string {
  const edited = readReleaseDocument(source, fileName, release);
  const { index: documentIndex, values, location } = edited;
  const valuesPrefix = valuesPath(release);
  return planSealEdits({ values, edited }, release, newSeal, location).reduce((text, edit) => {
    const path = [...valuesPrefix, ...edit.path];
    return "value" in edit
      ? yamlEdit(text, fileName, documentIndex, [{ path, value: edit.value }])
      : yamlRemove(text, fileName, documentIndex, path, COMMENT_KEYWORD, true);
  }, source);
}

/**
 * Returns the edits that give these Helm values the new seal.
 * @param location the file and line that a refusal names
 */
export function planSealEdits(
  git: ValuesInGit,
  release: ClusterValues,
  newSeal: HardenedValues,
  location: string,
): readonly ValuesEdit[] {
  const problem = sealCredentialProblem(newSeal, git.values);
  if (problem !== undefined) throw refusal(location, `${problem}, which must not get into Git`, USE_A_SECRET);
  try {
    return withClusterValues(git, release, (values) => hardenedValues(values, newSeal, release.referred));
  } catch (error) {
    if (!(error instanceof ServerConfigError)) throw error;
    throw refusal(location, error.message, "Commit that change");
  }
}
