// Derives the config key `git` for a HelmRelease that a Flux Kustomization applies. It changes nothing in the clone.
import { committedTexts } from "../../checkout/changeSet.ts";
import { findReaders } from "../../checkout/readers/findReaders.ts";
import { readReleaseDocument, type DescribedRelease } from "../../checkout/releaseDocument.ts";
import { at } from "../../cluster/fields.ts";
import type { LiveInstallation } from "../../release/liveInstallation.ts";
import { helmReleaseOf } from "../../release/release.ts";
import { LandRefusal } from "../../run/landRefusal.ts";
import { filesContaining } from "./cloneSearch.ts";

/**
 * Returns the committed file from which this cluster gets its HelmRelease.
 * @throws Error if the clone has no such file, or several
 */
export async function findHelmReleaseFile(checkout: string, here: LiveInstallation): Promise<string> {
  const { name } = helmReleaseOf({ ...here, helmRelease: here.ref });
  const texts = await committedTexts(
    checkout,
    "HEAD",
    await filesContaining(checkout, "helm.toolkit.fluxcd.io/", name),
  );
  const candidates = [...texts]
    .filter(([file, text]) => definesRelease(file, text, { ...here, patch: file }))
    .map(([file]) => file);
  const readers = await findReaders(checkout, "HEAD", candidates, here);
  const patches = readers.flatMap(({ ownPatches }) => ownPatches);
  const possible = readers
    .filter(({ file, isReadHere }) => isReadHere !== false && !patches.includes(file))
    .map(({ file }) => file);
  // Without a patch, only the live name and namespace match. With one, an overlay may have changed them.
  const exact = possible.filter((file) => definesRelease(file, texts.get(file) ?? "", here));
  const [only, another] = exact.length > 0 ? exact : possible;
  if (only === undefined)
    throw new Error(`its current commit has no file from which this cluster gets HelmRelease ${name}`);
  if (another !== undefined)
    throw new Error(
      `HelmRelease ${name} is in both ${only} and ${another}, so it is not clear which one to edit`,
    );
  return only;
}

/** A patch of the HelmRelease has the same kind and name, so the chart tells them apart. */
function definesRelease(file: string, text: string, release: DescribedRelease): boolean {
  try {
    const spec = at(readReleaseDocument(text, file, release).object, "spec");
    const chart = at(spec, "chartRef") ?? at(spec, "chart", "kind") ?? at(spec, "chart", "spec", "chart");
    return chart !== undefined;
  } catch (error) {
    if (error instanceof LandRefusal) return false;
    throw error;
  }
}
