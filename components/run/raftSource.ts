// Tells from the journal whether this program provides the Helm values of a server that was one Raft node already.
import type { MigrationMethod } from "../config/migrationMethod.ts";
import type { StepRecords } from "../cluster/stepRecords.ts";

/** Returns false if the cutover has ended with the user's own values, which releases up to 1.5.0 required. */
export function derivesValues(method: MigrationMethod, migration: StepRecords): boolean {
  return areValuesAhead(method, migration) || migration.step("raft-values").isDone;
}

/** Returns true until the cutover has applied the values that it derives. */
export function areValuesAhead({ keepsStore }: MigrationMethod, migration: StepRecords): boolean {
  const isPast = migration.step(["raft-values", "inventory-cutover"]).isDone;
  return keepsStore && !isPast;
}
