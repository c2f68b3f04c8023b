// Messages about a damaged file storage. liveStorage.sh finds the damage before the stop, and carriedFiles.sh
// repairs what a power failure has damaged after the copy.
import { docsPath, kubectl } from "../config/commands.ts";
import type { RemedyPart } from "../config/remedy.ts";
import type { Facts, StepContext } from "../run/step.ts";
import { amount } from "../text/text.ts";

/** ENTRY_PATTERN of storageFiles.sh, for a whole line. */
const ENTRY_LINE =
  '^[{]"Value":(null|"([A-Za-z0-9+/]{4})*([A-Za-z0-9+/]([AQgw]=|[A-Za-z0-9+/][AEIMQUYcgkosw048])=)?")[}]$';

export const DAMAGED_FILES_TEXT =
  "the file storage has damaged files, as a crash, a power failure or a full disk leaves them: empty files, malformed files (cut short, " +
  "or filled with zero bytes or other data), or leftover .temp files. The migration would silently drop them, or fail on them";

/** Returns the instructions for finding and removing the damaged files while the server runs. */
export function damagedFilesRemedy(release: string): readonly RemedyPart[] {
  const onServer = (...command: readonly string[]) => kubectl(["exec", `${release}-0`, "--", ...command]);
  const ownFolders = ["audit", "auth", "core", "logical", "namespaces", "sys"].join("\\|");
  const skipped = ["!", "-regex", `/openbao/data/\\(${ownFolders}\\)/.*`, "-o"];
  const entry = ["-type", "f", "-name", "_*"];
  const emptyOrTemp = [...entry, "(", "-name", "*.temp", "-o", "-size", "0", ")", "-print"];
  // BusyBox's find silently skips an "-exec ... +" that is inside parentheses.
  const malformed = [...entry, "-exec", "grep", "-alvE", ENTRY_LINE, "{}", "+"];
  return [
    "List the files to check:",
    onServer("find", "/openbao/data", ...skipped, ...emptyOrTemp, "-o", ...malformed),
    `For a file that is in a folder named core, ends in .temp, or holds something that you cannot create again, first read ${docsPath("troubleshooting.md#files-of-the-file-storage-are-damaged")}. Leave files of your own where they are, unless they lie between the entries. Move each other FILE out of the storage:`,
    onServer("sh", "-c", 'mv "$0" "$(mktemp -d /openbao/data/.damaged-XXXXXX)"', "FILE"),
    "If you still need the secret or role that the file belonged to, write it again through OpenBao's API.",
  ];
}

export const UNREADABLE_FILES: [text: string, hazard: string] = [
  "the file storage has files or folders that the server's user cannot read, or symbolic links in the place of its folders or entries. " +
    "The migration would miss those entries. Check their owner and the disk, and replace each such link with what it leads to. " +
    'If a link or a name with ".." between the entries has a line break in its path, rename it',
  "F20",
];

export const LINE_BREAK_IN_NAME: [text: string, hazard: string] = [
  "some storage entries have a line break in their name. The migration cannot verify them and would stop during the outage. Store them under other names, and delete the old ones",
  "F90",
];

/**
 * Exit code of carry.sh and rollbackAside.sh if they need the file storage, but could not repair its damaged
 * entries.
 */
export const NOT_REPAIRED = 37;

export const NOT_REPAIRED_CAUSE =
  "storage entries of the old file storage are damaged, most likely by a power failure, and could not be restored. The Raft store has every write, and was kept";

/** Logs how many entries of the file storage a Job has restored, and how many remain damaged. */
export function logDamage(ctx: Pick<StepContext, "log">, facts: Facts<"rollback-swap">): void {
  const { restoredEntries = 0, damagedEntries = 0, emptyEntries = 0 } = facts;
  if (restoredEntries > 0) {
    ctx.log(
      `The old file storage had ${amount(restoredEntries, "damaged storage entry")}, most likely after a power failure. ` +
        "The Job has restored the content from the time of the copy to Raft. Each replaced file that was not empty is in .openbao-raft-migration/damaged on the volume",
    );
  }
  if (facts.superseded === true) {
    ctx.log(
      "The file storage may have been written to after an earlier copy to Raft, so that copy is not used. If no server has run since, a power " +
        "failure may have undone the last writes instead: have your clients repeat them. The earlier copy is kept in .openbao-raft-migration/superseded on the volume [F18]",
    );
  }
  if (emptyEntries > 0) {
    ctx.log(
      `The file storage has ${amount(emptyEntries, "empty storage entry")}, which OpenBao treats as missing. File storage does not sync its writes, ` +
        "so a power failure can lose the last ones, and no verified copy has them. Have your clients repeat their last writes [F18]",
    );
  } else if (damagedEntries > 0) {
    ctx.log(
      `The old file storage has ${amount(damagedEntries, "damaged storage entry")} that could not be restored. The Raft store is verified and complete, ` +
        "so the migration continues with it, and a rollback that keeps every write remains possible [F18]",
    );
  }
}
