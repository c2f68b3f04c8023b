import { isAtLeast, versionNumbers } from "../../text/version.ts";
import type { SourceKind, SourceStore } from "../sourceKind.ts";
import { PEBBLEDB_CHART } from "../pebbleDb/pebbleDb.ts";

export const FILE_STORAGE: SourceKind = {
  type: "file",
  name: "file storage",
  folder: "fileStorage",
  oldest: "2.4",
  newest: "2.6",
  configKeys: ["path", "redirect_addr", "advertise_addr", "cluster_addr"],
  // fileCopy.sh requires the same.
  roomFactor: 2.5,
  isDatabase: false,
  neededVersion: "2.6 at most",
  isMissingIn: (tag = "") => versionNumbers(tag)[0] === 2 && lacksFileStorage(tag),
  isDefaultOf: ({ name, version }) =>
    name === "openbao" && versionNumbers(version).length === 3 && !isAtLeast(version, PEBBLEDB_CHART),
};

/** A file storage is migrated only from the root of its volume. */
export const FILES_AT_ROOT: SourceStore = { kind: FILE_STORAGE, folder: "" };

/**
 * Returns true for this storage in particular, as in a question about the versions that have it. To ask whether a server is
 * still on the old store, use `isSource`.
 */
export function isFileStorage(storageType: string | undefined): boolean {
  return storageType === FILE_STORAGE.type;
}

/** True for OpenBao 2.7 and later, which have removed file storage. False if the text names no version. */
export function lacksFileStorage(version = ""): boolean {
  return isAtLeast(version, "2.7");
}

/**
 * Returns true only if the version is known to be older than 2.7. A floating tag such as "2" or "latest"
 * could be older or newer, so it returns false.
 */
export function hasFileStorage(version = ""): boolean {
  return versionNumbers(version).length >= 2 && !lacksFileStorage(version);
}
