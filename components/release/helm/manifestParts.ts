/**
 * Pure: a Helm manifest in two: what OpenBao's chart has rendered, and the rest. Helm names the template above each
 * object, with the name or alias of the dependency that it is from.
 * @param dependency absent where that chart is installed by itself: all is its own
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

/** Pure: the dependency that has rendered this StatefulSet; undefined where the chart itself has. */
export function dependencyWith(manifest: string, statefulSet: string): string | undefined {
  const isIt = (part: string): boolean =>
    /^kind: StatefulSet$/m.test(part) && part.includes(`\n  name: ${statefulSet}\n`);
  return dependencyOf(partsOf(manifest).find(isIt) ?? "");
}

function partsOf(manifest: string): string[] {
  return manifest.split(/^---\s*$/m);
}

function dependencyOf(part: string): string | undefined {
  return /^# Source: [^/\n]+\/charts\/([^/\n]+)\//m.exec(part)?.[1];
}
