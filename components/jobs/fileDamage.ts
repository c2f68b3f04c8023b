// Messages about a file storage that a power failure has damaged. carriedFiles.sh finds and repairs the
// damage.
import type { Facts, StepContext } from "../run/step";
import { amount } from "../cluster/text";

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
