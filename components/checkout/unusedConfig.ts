import { LandRefusal } from "../run/landRefusal.ts";
import type { YamlPath } from "./yamlEdit.ts";
import { plain, valueAt, yamlFile } from "./yamlFile.ts";
import { yamlRemove } from "./yamlRemove.ts";
import { pathOf, VALUES } from "../chart/values.ts";

/**
 * Removes the standalone config from Helm values that have just been switched to Raft, because the chart no
 * longer reads it. It does no harm, so it stays if a template refers to it, or if it cannot be removed safely.
 * @param root the path of OpenBao's values in the document
 */
export function removeStandaloneConfig(source: string, name: string, index: number, root: YamlPath): string {
  const path = [...root, ...pathOf(VALUES.standaloneConfig)];
  const document = yamlFile(source, name).documents[index];
  if (valueAt(document && plain(document), path) === undefined) return source;
  const lastKeys = path.slice(-2).join("\\.");
  if (new RegExp(`\\.Values\\.[\\w.]*${lastKeys}`).test(source)) return source;
  try {
    return yamlRemove(source, name, index, path);
  } catch (error) {
    if (error instanceof LandRefusal) return source;
    throw error;
  }
}
