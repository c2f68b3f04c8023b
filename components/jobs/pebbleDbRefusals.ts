// The refusals of the scripts in sources/pebbleDb/. Their exit codes have the same meaning in every Job.
import { docsPath } from "../config/commands.ts";
import type { Remedy } from "../config/remedy.ts";

export const LOG_CUT_SHORT = 45;

export const PEBBLEDB_REFUSALS: Readonly<
  Record<number, readonly [text: string, hazard: string, remedy: Remedy]>
> = {
  42: [
    "the copy of the PebbleDB store cannot be verified, because the name of an entry cannot be a file name. The store is unchanged",
    "F78",
    `Store each such entry under another name, and delete the original. ${docsPath("troubleshooting.md#a-name-cannot-be-a-file-name")} describes those names, and how to find them.`,
  ],
  43: [
    "the PebbleDB store could not be read. It is unchanged",
    "F20",
    "Make sure that the volume's disk is healthy, that the server's user can read the store's files, and that no other pod has the store open.",
  ],
  44: [
    "the migrate command of this OpenBao cannot write files, which the verification of a PebbleDB store needs. Nothing was changed",
    "F123",
    "OpenBao 2.7 can do that. Do not downgrade a server that has run on a later version, but wait for a newer release of this program.",
  ],
  [LOG_CUT_SHORT]: [
    "the newest write-ahead log of the PebbleDB store is missing, or is shorter than it was before, so the store lacks its last writes. It is unchanged",
    "F122",
    `Do not delete anything from the volume. ${docsPath("troubleshooting.md#the-log-of-pebbledb-is-cut-short")} describes what you can do.`,
  ],
  46: [
    "the PebbleDB store changed its files during each of 200 attempts to copy it. The server keeps running",
    "F83",
    "Run the same command again when your clients write less.",
  ],
};

/** The exit code of rollbackAside.sh if the PebbleDB store has lost or changed files since its copy to Raft. */
export const OLD_STORE_DAMAGED = 47;

export const OLD_STORE_DAMAGED_CAUSE =
  "files of the PebbleDB store are missing or have changed since it was copied to Raft, so it may lack writes";
