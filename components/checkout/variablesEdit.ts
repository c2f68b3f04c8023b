import { isScalar } from "yaml";
import { refusal } from "../run/landRefusal.ts";
import { documentIndex, plain, start, valueAt, yamlFile } from "./yamlFile.ts";
import { yamlEdit } from "./yamlEdit.ts";

/** The variable to set in the ConfigMap of Flux variables in Git. */
export interface VariablesEditOptions {
  /** Path of the file, for messages. */
  readonly file: string;
  readonly variable: string;
  readonly value: string;
}

/**
 * Returns the file's content with the variable set to a quoted string. Existing single quotes are preserved;
 * otherwise double quotes are used.
 */
export function variablesEdit(source: string, options: VariablesEditOptions): string {
  const file = yamlFile(source, options.file);
  const index = variablesIndex(source, options.file, options.variable);
  const document = file.documents[index]!;
  const path = ["data", options.variable];
  if (valueAt(plain(document), ["sops"]) !== undefined && valueAt(plain(document), path) !== options.value) {
    throw refusal(
      file.at(start(document.get("sops", true))),
      `the file is encrypted by SOPS, so this program cannot set ${options.variable} in it`,
      'Remove "openbao-migration:git.variables" from the config; the replica count is then written into the HelmRelease',
    );
  }
  const present: unknown = document.getIn(path, true);
  const quotes = isScalar(present) && present.type === "QUOTE_SINGLE" ? present.type : "QUOTE_DOUBLE";
  return yamlEdit(source, options.file, index, [{ path, value: options.value, quotes }]);
}

/**
 * Returns the document index of the ConfigMap that defines the variable. If none defines it, returns the
 * index of the file's only ConfigMap.
 */
function variablesIndex(source: string, name: string, variable: string): number {
  const file = yamlFile(source, name);
  const isConfigMap = (object: unknown): boolean => valueAt(object, ["kind"]) === "ConfigMap";
  const holds = (object: unknown): boolean =>
    isConfigMap(object) && valueAt(object, ["data", variable]) !== undefined;
  const any = file.documents.some((document) => holds(plain(document)));
  return documentIndex(file, any ? `ConfigMap with ${variable}` : "ConfigMap", any ? holds : isConfigMap);
}
