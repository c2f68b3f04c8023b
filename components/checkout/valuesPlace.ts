// The cluster does not show whether a chart in Git is a copy of OpenBao's, or has it as a dependency and passes on
// only the values below its name. The values files in the checkout show it.
import { VALUES } from "../chart/values.ts";
import type { ValuesOverride } from "../release/landing.ts";
import { LandRefusal } from "../run/landRefusal.ts";
import { readCommittedFile } from "./changeSet.ts";
import { matchingValuesFiles } from "./valuesGlob.ts";
import { plain, valueAt, yamlFile } from "./yamlFile.ts";

/**
 * Returns the override with those paths first below which the Application's values files configure the server. That
 * decides where the values go in a file that is still empty.
 */
export async function withLikeliestPlace(
  checkout: string,
  override: ValuesOverride | undefined,
): Promise<ValuesOverride | undefined> {
  if (override?.valuesFiles === undefined) return override;
  const documents: unknown[] = [];
  for (const entry of override.valuesFiles)
    for (const file of await matchingValuesFiles(checkout, entry))
      documents.push(...(await documentsIn(checkout, file)));
  const isUsed = (path: readonly string[]): boolean =>
    documents.some((values) => valueAt(values, [...path, VALUES.server]) !== undefined);
  const valuePaths = override.valuePaths.toSorted(
    (one, other) => Number(isUsed(other)) - Number(isUsed(one)),
  );
  return { ...override, valuePaths };
}

/** Returns nothing for a file that is missing, a symbolic link, or not YAML. */
async function documentsIn(checkout: string, file: string): Promise<unknown[]> {
  try {
    const text = await readCommittedFile(checkout, "HEAD", file);
    return yamlFile(text ?? "", file).documents.map((document) => plain(document));
  } catch (error) {
    if (error instanceof LandRefusal) return [];
    throw error;
  }
}
