// What the journal knows about the issuer of identity tokens (openbao/issuer.ts). The issuer is no secret, because every
// identity token shows it. The journal has it so that anybody can restore it after a run has died.
import { isEntryOf } from "../../cluster/journal.ts";
import type { Issuers } from "../../openbao/issuer.ts";
import { type StepRecords, recordsOf } from "../../cluster/stepRecords.ts";
import type { MigrationState } from "./migrationState.ts";
import { recordedSource } from "./deriveState.ts";

interface IssuerRecord {
  /** The issuers of the store that is about to be copied. An empty one has been removed since an earlier record. */
  issuers: Issuers;
  /** The digest of the issuers' files in the old store, from before they were read. It is empty without such files. */
  files: string;
  /** True in a later entry, without the fields above, once the new store has these issuers. */
  hasArrived: boolean;
  /** In that entry, the longest time for which OpenBao can have served without them, if this program has written them. */
  gapSeconds: number;
}

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    /** Several steps write these entries, so they have no step file. */
    "issuer-record": { file: never; facts: IssuerRecord };
    "rollback-issuer-record": { file: never; facts: IssuerRecord };
  }
}

export type RecordId = "issuer-record" | "rollback-issuer-record";

export interface PendingIssuers {
  readonly record: RecordId;
  readonly issuers: Issuers;
}

/** Returns the newest entry that has the issuers themselves. */
export function lastIssuerRecord(records: StepRecords, id: RecordId): Partial<IssuerRecord> | undefined {
  return records.step(id).all.findLast(({ observed }) => observed.issuers !== undefined)?.observed;
}

/**
 * Returns the issuers that the cutover or a rollback has to write after its unseal, unless a run has seen that they have
 * arrived. A rollback to the old store has nothing to write, because that storage still has its issuers.
 */
export function pendingIssuers({ entries }: Pick<MigrationState, "entries">): PendingIssuers | undefined {
  const swap = entries.findLast(isEntryOf("rollback-swap", "done", "found"));
  if (swap?.beat === "done" && swap.observed.kept === undefined && swap.observed.rebuilt !== true)
    return undefined;
  const [record, step] =
    swap === undefined
      ? (["issuer-record", "restore-issuer"] as const)
      : (["rollback-issuer-record", "rollback-issuer"] as const);
  const last = entries.filter(isEntryOf([record, step], "done")).at(-1);
  const records = recordsOf(entries);
  // A new database lacks the issuers from before the cutover. They are the best that is known if Raft could not be asked.
  const isLost =
    last === undefined && swap !== undefined && recordedSource(records)?.kind.isDatabase === true;
  const recorded = last !== undefined && isEntryOf(record)(last) ? last.observed.issuers : undefined;
  const issuers = isLost ? lastIssuerRecord(records, "issuer-record")?.issuers : recorded;
  return issuers === undefined || Object.keys(issuers).length === 0 ? undefined : { record, issuers };
}
