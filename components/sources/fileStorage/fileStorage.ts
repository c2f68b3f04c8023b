import { isAtLeast, versionNumbers } from "../../text/version.ts";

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
