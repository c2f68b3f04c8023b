// Says which storage this program migrates, and on which versions of OpenBao.
import { clean } from "../text/text.ts";
import { compareVersions, versionNumbers } from "../text/version.ts";
import type { SealStatus } from "../openbao/openBaoStatus.ts";

/** A kind of storage that this program migrates. */
export interface SourceKind {
  /** The oldest and the newest minor release, such as "2.4". */
  readonly oldest: string;
  readonly newest: string;
}

/** The kinds of storage, by the `storage_type` that a server reports. */
const SOURCE_KINDS: Readonly<Record<string, SourceKind>> = {
  file: { oldest: "2.4", newest: "2.6" },
  raft: { oldest: "2.4", newest: "2.7" },
};

const STORAGE_NAMES: ReadonlyMap<string, string> = new Map([
  ["file", "file storage"],
  ["raft", "Raft"],
  ["pebbledb", "PebbleDB"],
  ["postgresql", "PostgreSQL"],
]);

/** Returns the name of a storage type for use in a sentence. */
export function storageName(storageType: string): string {
  return STORAGE_NAMES.get(storageType) ?? `storage "${clean(storageType)}"`;
}

/** This release cannot unseal a store after `bao operator migrate` (openbao/openbao#2466). */
const FAULTY_RELEASE = "2.5.0";

/** Returns undefined for a storage type that this program does not migrate. */
export function sourceKind(storageType: string): SourceKind | undefined {
  return Object.hasOwn(SOURCE_KINDS, storageType) ? SOURCE_KINDS[storageType] : undefined;
}

/** How a version relates to those on which a kind of storage is migrated. */
export type VersionFit = "taken" | "too-old" | "faulty" | "too-new";

/** Returns undefined if the text does not name one release, as the tags "2.6" and "latest" do not. */
export function versionFit({ oldest, newest }: SourceKind, version: string): VersionFit | undefined {
  const [major, minor, patch] = versionNumbers(version);
  if (patch === undefined) return undefined;
  if (compareVersions(`${major}.${minor}`, oldest) < 0) return "too-old";
  if (compareVersions(`${major}.${minor}`, newest) > 0) return "too-new";
  return compareVersions(version, FAULTY_RELEASE) === 0 ? "faulty" : "taken";
}

/** Names the versions on which a kind of storage is migrated, such as "OpenBao 2.4 to 2.6, except 2.5.0". */
export function takenVersions({ oldest, newest }: SourceKind): string {
  return `OpenBao ${oldest} to ${newest}, except ${FAULTY_RELEASE}`;
}

/**
 * Returns why this program does not migrate a server, as a clause. A version that is too old is no such reason, because
 * an upgrade removes it.
 */
export function refusalOf({
  storageType,
  version,
}: Pick<SealStatus, "storageType" | "version">): string | undefined {
  const kind = sourceKind(storageType);
  const refusal = "this release of the program does not migrate";
  if (kind === undefined)
    return `${refusal} ${storageName(storageType)}, only ${Object.keys(SOURCE_KINDS).map(storageName).join(" and ")}`;
  return versionFit(kind, version) === "too-new"
    ? `${refusal} OpenBao ${clean(version)}. On ${storageName(storageType)}, it knows the versions up to ${kind.newest}`
    : undefined;
}
