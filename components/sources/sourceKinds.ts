// Says which storage this program migrates, and on which versions of OpenBao.
import { clean } from "../text/text.ts";
import { compareVersions, versionNumbers } from "../text/version.ts";
import { FILE_STORAGE } from "./fileStorage/fileStorage.ts";
import type { SourceKind, Versions } from "./sourceKind.ts";
import { PEBBLEDB } from "./pebbleDb/pebbleDb.ts";

export const SOURCE_KINDS: readonly SourceKind[] = [FILE_STORAGE, PEBBLEDB];

/** A single Raft node is migrated, too, but its entries are not copied. */
const RAFT_VERSIONS: Versions = { oldest: "2.4", newest: "2.7" };

const STORAGE_NAMES: ReadonlyMap<string, string> = new Map([
  ...SOURCE_KINDS.map(({ type, name }) => [type, name] as const),
  ["raft", "Raft"],
  ["postgresql", "PostgreSQL"],
]);

export function sourceKind(storageType: string | undefined): SourceKind | undefined {
  return SOURCE_KINDS.find(({ type }) => type === storageType);
}

/** Tells an old store that is copied to Raft from Raft itself, and from a storage that this program does not migrate. */
export function classifyStorage(storageType: string | undefined): "source" | "raft" | "foreign" {
  if (storageType === "raft") return "raft";
  return sourceKind(storageType) === undefined ? "foreign" : "source";
}

/**
 * Returns true for a storage whose entries this program can copy, and false if the storage is not known. Once a migration has
 * begun, only one of them is the old store, so ask `isOldStorage` then.
 */
export function isSource(storageType: string | undefined): boolean {
  return classifyStorage(storageType) === "source";
}

/** Returns the name of a storage type for use in a sentence. */
export function storageName(storageType: string): string {
  return STORAGE_NAMES.get(storageType) ?? `storage "${clean(storageType)}"`;
}

/** This release cannot unseal a store after `bao operator migrate` (openbao/openbao#2466). */
const FAULTY_RELEASE = "2.5.0";

/** Returns undefined for a storage type that this program does not migrate. */
export function versionsOf(storageType: string): Versions | undefined {
  return storageType === "raft" ? RAFT_VERSIONS : sourceKind(storageType);
}

/** How a version relates to those on which a kind of storage is migrated. */
export type VersionFit = "taken" | "too-old" | "faulty" | "too-new";

/** Returns undefined if the text does not name one release, as the tags "2.6" and "latest" do not. */
export function versionFit({ oldest, newest }: Versions, version: string): VersionFit | undefined {
  const [major, minor, patch] = versionNumbers(version);
  if (patch === undefined) return undefined;
  if (compareVersions(`${major}.${minor}`, oldest) < 0) return "too-old";
  if (compareVersions(`${major}.${minor}`, newest) > 0) return "too-new";
  return compareVersions(version, FAULTY_RELEASE) === 0 ? "faulty" : "taken";
}

/** Names the versions on which a kind of storage is migrated, such as "OpenBao 2.4 to 2.6, except 2.5.0". */
export function takenVersions({ oldest, newest }: Versions): string {
  return oldest === newest ? `OpenBao ${oldest}` : `OpenBao ${oldest} to ${newest}, except ${FAULTY_RELEASE}`;
}

/**
 * Returns why this program does not migrate a server, as a clause. A version that is too old is no such reason, because
 * an upgrade removes it.
 */
export function refusalOf({
  storageType,
  version,
}: {
  readonly storageType: string;
  readonly version: string;
}): string | undefined {
  const kind = versionsOf(storageType);
  const refusal = "this release of the program does not migrate";
  if (kind === undefined)
    return `${refusal} ${storageName(storageType)}, only ${SOURCE_KINDS.map(({ name }) => name).join(", ")} and Raft`;
  return versionFit(kind, version) === "too-new"
    ? `${refusal} OpenBao ${clean(version)}. On ${storageName(storageType)}, it knows the versions up to ${kind.newest}`
    : undefined;
}
