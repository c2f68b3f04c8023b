/**
 * Splits a Helm manifest into the objects that OpenBao's chart rendered and all others. It uses Helm's "#
 * Source:" comment above each object, which contains the name or alias of the subchart.
 * @param dependency the subchart's name or alias. Undefined if OpenBao's chart is installed directly, in
 * which case all objects are its own.
 */
export function manifestParts(
  manifest: string,
  dependency: string | undefined,
): { readonly own: string; readonly others: string } {
  if (dependency === undefined) return { own: manifest, others: "" };
  const joined = (own: boolean) =>
    partsOf(manifest)
      .filter((part) => (dependencyOf(part) === dependency) === own)
      .join("---\n");
  return { own: joined(true), others: joined(false) };
}

/**
 * Returns the name of the subchart that rendered this StatefulSet, or undefined if the top-level chart did.
 */
export function dependencyWith(manifest: string, statefulSet: string): string | undefined {
  const isIt = (part: string): boolean =>
    /^kind: StatefulSet$/m.test(part) && part.includes(`\n  name: ${statefulSet}\n`);
  return dependencyOf(partsOf(manifest).find(isIt) ?? "");
}

/** Returns the name of the subchart for each object that a subchart has rendered. */
export function renderingSubcharts(manifest: string): string[] {
  return partsOf(manifest).flatMap((part) => dependencyOf(part) ?? []);
}

function partsOf(manifest: string): string[] {
  return manifest.split(/^---\s*$/m);
}

function dependencyOf(part: string): string | undefined {
  return /^# Source: [^/\n]+\/charts\/([^/\n]+)\//m.exec(part)?.[1];
}
