import { isAtLeast, versionNumbers } from "../../text/version.ts";
import type { SourceKind } from "../sourceKind.ts";

/** The first version of the official chart whose defaults are OpenBao 2.7 and PebbleDB. */
export const PEBBLEDB_CHART = "0.30";

/** The end of the name of the fence file (store.sh), which a server prints before it exits. */
export const PEBBLEDB_FENCE = "this-store-was-migrated-to-raft";

export const PEBBLEDB: SourceKind = {
  type: "pebbledb",
  name: "PebbleDB",
  folder: "pebbleDb",
  oldest: "2.7",
  newest: "2.7",
  configKeys: ["path", "redirect_addr", "advertise_addr", "cluster_addr"],
  // The backup copy, and RAFT_ROOM_FACTOR of store.sh.
  roomFactor: 7,
  isDatabase: true,
  neededVersion: "2.7 or later",
  isMissingIn(tag) {
    const [major, minor] = versionNumbers(tag ?? "");
    return major === 2 && minor !== undefined && !isAtLeast(tag ?? "", "2.7");
  },
  isDefaultOf: ({ name, version }) => name === "openbao" && version.startsWith(`${PEBBLEDB_CHART}.`),
};

/** Returns true for this storage in particular. To ask whether a server is still on the old store, use `isSource`. */
export function isPebbleDb(storageType: string | undefined): boolean {
  return storageType === PEBBLEDB.type;
}
