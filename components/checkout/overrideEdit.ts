// Writes into Git the Helm values that this program has applied on top of the user's. They are written exactly,
// and not derived from the file again, because Argo CD reports any difference in the rendered config as OutOfSync.
import { isDeepStrictEqual } from "node:util";
import { isMap } from "../cluster/fields.ts";
import { containsCredential, haRaftConfig, singleServerConfig } from "../openbao/config/targetValues.ts";
import type { ValuesOverride } from "../release/landing.ts";
import { refusal } from "../run/landRefusal.ts";
import { onlyDocument } from "./releaseDocument.ts";
import { lineOf, yamlEdit, type YamlPath } from "./yamlEdit.ts";
import { documentIndex, plain, valueAt, yamlFile, type YamlFile } from "./yamlFile.ts";
import { SERVICE_VALUES } from "../release/values/serviceValues.ts";
import { removeStandaloneConfig } from "./unusedConfig.ts";
import { OWNED_VALUES } from "../chart/modes.ts";
import { pathOf, VALUES } from "../chart/values.ts";

/**
 * Returns the content of a Helm values file with the override written into it. The rest of the file is
 * preserved byte for byte.
 * @throws LandRefusal with file and line if the file's structure is not supported
 */
export function valuesFileEdit(source: string, name: string, override: ValuesOverride): string {
  const file = yamlFile(source, name);
  return editValues(file, onlyDocument(file), [], override);
}

/**
 * Like `valuesFileEdit`, for the inline values in the manifest of an Argo CD Application.
 * @throws LandRefusal with file and line if the file's structure is not supported
 */
export function applicationEdit(source: string, name: string, override: ValuesOverride): string {
  const file = yamlFile(source, name);
  const index = documentIndex(
    file,
    `Application ${override.application}`,
    (object) =>
      valueAt(object, ["kind"]) === "Application" &&
      valueAt(object, ["metadata", "name"]) === override.application,
  );
  const object = plain(file.documents[index]!);
  if (!isMap(valueAt(object, override.sourcePath)))
    throw refusal(
      lineOf(file, index, override.sourcePath),
      `the Application in the cluster has its chart in ${override.sourcePath.join(".")}, but this manifest has no such source`,
      'Name the right file in "openbao-migration:git.application"',
    );
  const [asMap, asText] = ["valuesObject", "values"].map((key) => [...override.sourcePath, "helm", key]);
  // Argo CD ignores `values` if `valuesObject` is set.
  const isText = !isMap(valueAt(object, asMap!)) && typeof valueAt(object, asText!) === "string";
  return isText ? editText(file, index, asText!, override) : editValues(file, index, asMap!, override);
}

/** Edits Helm values that are YAML within a YAML string. */
function editText(file: YamlFile, index: number, path: YamlPath, override: ValuesOverride): string {
  const text = valueAt(plain(file.documents[index]!), path) as string;
  const edited = valuesFileEdit(text, `${lineOf(file, index, path)}, helm.values`, override);
  return yamlEdit(file.text, file.name, index, [{ path, value: edited }]);
}

function editValues(file: YamlFile, index: number, above: YamlPath, override: ValuesOverride): string {
  const document = file.documents[index];
  const object = document && plain(document);
  // If the cluster does not show whether the chart is a wrapper, the values that the file already has do.
  const paths = override.valuePaths.map((path) => [...above, ...path]);
  const root = paths.find((path) => valueAt(object, [...path, VALUES.server]) !== undefined) ?? paths[0]!;
  const [present, config] = [valueAt(object, root), haRaftConfig(override.values)];
  const isNewConfig = config !== undefined && !isDeepStrictEqual(haRaftConfig(present), config);
  if (isNewConfig && containsCredential(config)) refuseNewCredential(present, lineOf(file, index, root));
  const edits = [...OWNED_VALUES, ...SERVICE_VALUES.map(pathOf)].flatMap((path) => {
    const value = valueAt(override.values, path);
    return value === undefined ? [] : [{ path: [...root, ...path], value }];
  });
  const edited = yamlEdit(file.text, file.name, index, edits);
  return isNewConfig ? removeStandaloneConfig(edited, file.name, index, root) : edited;
}

/** The running config may have got its credential from another file, which is perhaps encrypted. */
function refuseNewCredential(present: unknown, line: string): void {
  const own = singleServerConfig(present, true);
  // A template may take the credential from elsewhere.
  if (own !== undefined && containsCredential(own) && !JSON.stringify(own).includes("{{")) return;
  throw refusal(
    line,
    "the running server config contains a credential that is not in this file, and must not get into Git",
    'Put the credential into a Secret that is passed to the pods, and refer to it in the server config as "env://NAME" or "file:///PATH"',
  );
}
