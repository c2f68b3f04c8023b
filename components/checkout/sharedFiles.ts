// Finds out whether other clusters read the files that this program commits to. A server that gets the Helm values
// for Raft without having been migrated starts with an empty store.
import { posix } from "node:path";
import type { MigrationConfig } from "../config/configSchema.ts";
import type { LiveInstallation } from "../release/liveInstallation.ts";
import { LandRefusal } from "../run/landRefusal.ts";
import { committedTexts } from "./changeSet.ts";
import type { Texts } from "./texts.ts";
import { laterPatches, type LaterPatch } from "./laterPatches.ts";
import { kustomizationOf } from "./networkPolicyEdit.ts";
import { readPatch } from "./patchEdit.ts";
import { kustomizationsAbove, patchListing } from "./patchListing.ts";
import { findReaders, type FileReaders } from "./readers/findReaders.ts";
import { readReleaseDocument, type DescribedRelease } from "./releaseDocument.ts";

type GitConfig = NonNullable<MigrationConfig["git"]>;

/** The keys below `git` that can name the file to which the Helm values are committed. The first one that is set counts. */
export const VALUES_KEYS = ["patch", "helmRelease", "values", "application"] as const;
const OTHER_KEYS = ["variables", "networkPolicy", "replicaFloor", "talosPatch", "keySecret"] as const;
export type FileKey = (typeof VALUES_KEYS)[number] | (typeof OTHER_KEYS)[number];

/** The config key `git`, without the files to which nothing is committed. */
export type CommittedPaths = Pick<GitConfig, "checkout" | FileKey>;

const NEW_PATCH = "openbao-raft-patch.yaml";
/** The number of readers that a message names for one file. */
const MAX_NAMED = 8;

/** A file that this program would commit to, and that another cluster or installation reads. */
export interface SharedFile extends Pick<FileReaders, "file" | "others" | "isOwnUnknown"> {
  /** The innermost kustomization file that leads to the file and that only this cluster reads, if known. */
  readonly ownOverlay?: string;
  /** The config key that leads to the file. */
  readonly key: FileKey;
}

export interface FileSharing {
  readonly shared: readonly SharedFile[];
  /** The files that may have readers which the search could not see, each with the reasons. */
  readonly doubtful: readonly (Pick<SharedFile, "key"> & Pick<FileReaders, "file" | "doubts">)[];
  /** The Kustomize patches that set Helm values after the file to which they are committed. */
  readonly laterPatches: readonly LaterPatch[];
  /** The kustomization of this cluster's overlay for the HelmRelease, and the file in it that suits `git.patch`. */
  readonly overlay?: { readonly kustomization: string; readonly patch: string };
  /** The kustomization that would list `git.patch`, if this cluster would not get the patch from there. */
  readonly strayListing?: string;
  /** The file `git.values`, if the object that applies this release does not read it. */
  readonly unreadValues?: string;
}

/**
 * Searches the checked-out commit for the other readers of each file that `git` names. It fetches nothing.
 * @throws LandRefusal if the repository is too large, or if a kustomization above the patch cannot be parsed
 */
export async function findSharedFiles(git: CommittedPaths, here: LiveInstallation): Promise<FileSharing> {
  const { checkout, helmRelease, networkPolicy } = git;
  const patch = helmRelease === undefined ? undefined : git.patch;
  const texts = await committedTexts(checkout, "HEAD", [
    ...(patch === undefined ? [] : [patch, ...kustomizationsAbove(patch)]),
    ...(networkPolicy === undefined ? [] : [networkPolicy]),
  ]);
  const listing = patch === undefined ? undefined : patchListing(patch, texts);
  const keys = [...VALUES_KEYS.filter((key) => git[key] !== undefined).slice(0, 1), ...OTHER_KEYS];
  // A new file has the readers of the kustomization that is going to list it.
  const newListings: Partial<Record<FileKey, string>> = {
    ...(listing?.isListed === false && { patch: listing.kustomization }),
    ...(networkPolicy !== undefined &&
      !texts.has(networkPolicy) && { networkPolicy: kustomizationOf(networkPolicy) }),
  };
  const targets = keys.flatMap((key) =>
    [git[key], newListings[key]].flatMap((file) =>
      file === undefined ? [] : [{ key, file: posix.normalize(file) }],
    ),
  );
  const asked = [...targets.map(({ file }) => file), helmRelease, listing?.kustomization]
    .filter((file) => file !== undefined)
    .map((file) => posix.normalize(file));
  const found = await findReaders(checkout, "HEAD", [...new Set(asked)], here);
  const readersOf = (file: string | undefined): FileReaders | undefined =>
    found.find((one) => one.file === posix.normalize(file ?? ""));

  const shared = targets.flatMap(({ key, file }): SharedFile[] => {
    const { others = [], isOwnUnknown = false, ownOverlays } = readersOf(file) ?? {};
    return others.length === 0 ? [] : [{ key, file, others, isOwnUnknown, ownOverlay: ownOverlays?.[0] }];
  });
  const base = readersOf(helmRelease);
  const overlay = base && (await overlayOf(checkout, base, here));
  const isUnread = base?.isReadHere === true && readersOf(listing?.kustomization)?.isReadHere === false;
  const isBesideOverlay =
    listing?.isListed === false &&
    overlay !== undefined &&
    !base?.ownOverlays.includes(listing.kustomization);
  const doubtful = targets
    .map(({ key, file }) => ({ key, file, doubts: readersOf(file)?.doubts ?? [] }))
    .filter(({ key, doubts }) => doubts.length > 0 && !shared.some((one) => one.key === key));
  const ownPatch = patch === undefined ? undefined : listing && { ...listing, file: posix.normalize(patch) };
  // Nothing may show which overlay is this cluster's, except that it lists the patch.
  const levels = [base, readersOf(listing?.kustomization)].find((one) => one?.levels.length)?.levels ?? [];
  return {
    shared,
    doubtful,
    laterPatches: helmRelease === undefined ? [] : laterPatches(levels, ownPatch, here),
    ...(overlay && { overlay }),
    ...(listing !== undefined && (isUnread || isBesideOverlay) && { strayListing: listing.kustomization }),
    ...(readersOf(git.values)?.isReadHere === false && { unreadValues: git.values }),
  };
}

/** Returns the config key `git` without the files that this migration does not write. */
export function committedPaths(
  { replicaFloor, keySecret, ...others }: GitConfig,
  { replicas, makesNewKeys }: { readonly replicas: number; readonly makesNewKeys: boolean },
): CommittedPaths {
  return { ...others, ...(replicas > 1 && { replicaFloor }), ...(makesNewKeys && { keySecret }) };
}

/** Proposes the overlays' last patch of the HelmRelease, because it overrides the others, or else a new file. */
async function overlayOf(
  checkout: string,
  { file: base, ownOverlays, ownPatches }: FileReaders,
  release: DescribedRelease,
): Promise<FileSharing["overlay"]> {
  const [ownOverlay] = ownOverlays;
  if (ownOverlay === undefined) return undefined;
  // A patch that is a symbolic link cannot be edited, so a new file is proposed.
  const texts = await committedTexts(checkout, "HEAD", [base, ...ownPatches]).catch((): Texts => new Map());
  const isBelowOverlay = (file: string): boolean =>
    ownOverlays.some((one) => !posix.relative(posix.dirname(one), file).startsWith("../"));
  const existing = ownPatches.findLast(
    (file) => isBelowOverlay(file) && patchesRelease(file, base, texts, { ...release, patch: file }),
  );
  return { kustomization: ownOverlay, patch: existing ?? posix.join(posix.dirname(ownOverlay), NEW_PATCH) };
}

function patchesRelease(file: string, base: string, texts: Texts, release: DescribedRelease): boolean {
  try {
    const below = readReleaseDocument(texts.get(base) ?? "", base, release);
    const { object } = readPatch({ file, text: texts.get(file) ?? "" }, below, release);
    return !Object.hasOwn(object as object, "sops");
  } catch (error) {
    if (error instanceof LandRefusal) return false;
    throw error;
  }
}

/** Returns one sentence without a full stop for each set of readers, such as "a.yaml is also read by ...". */
export function describeSharing(
  shared: readonly SharedFile[],
  quote = (text: string): string => text,
): string[] {
  const byReaders = new Map<string, string[]>();
  for (const { file, others, isOwnUnknown } of shared) {
    const more = others.length > MAX_NAMED ? ` and ${others.length - MAX_NAMED} more` : "";
    const names = others.slice(0, MAX_NAMED).map(quote).join(", ") + more;
    const readers = isOwnUnknown ? `read by several installations: ${names}` : `also read by ${names}`;
    byReaders.set(readers, [...new Set([...(byReaders.get(readers) ?? []), quote(file)])]);
  }
  return [...byReaders].map(
    ([readers, files]) => `${files.join(" and ")} ${files.length > 1 ? "are" : "is"} ${readers}`,
  );
}
