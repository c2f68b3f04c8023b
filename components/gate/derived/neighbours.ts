// The sentences with which the gate, `status` and `init` explain that a namespace has several releases.
import { docsPath } from "../../config/commands.ts";
import type { OtherMigration } from "../../run/state/releaseJournal.ts";
import { clean } from "../../text/text.ts";
import type { Neighbour } from "../read/server/readNeighbours.ts";

const ONE_AT_A_TIME = "only one release of a namespace can be migrated at a time";

export function neighboursPage(): string {
  return docsPath("troubleshooting.md#several-releases-in-one-namespace");
}

/** Returns a clause about the releases that need a migration too, or undefined if there are none. */
export function describeNeighbours(neighbours: readonly Neighbour[]): string | undefined {
  const names = neighbours.filter((one) => one.isOnOldStore).map(({ release }) => clean(release));
  if (names.length === 0) return undefined;
  return `this namespace also has ${names.join(", ")} on the old storage, and ${ONE_AT_A_TIME}`;
}

/** Returns a clause that says what the other migration means for this release. */
export function describeOtherMigration({ release, state }: OtherMigration): string {
  const other = clean(release);
  return {
    unfinished: `the migration of ${other} in this namespace is not finished, and ${ONE_AT_A_TIME}`,
    finished: `${other} was migrated in this namespace, and can run no further stage once this release begins`,
    later: `the migration of ${other} has begun in this namespace since this release landed, so no further stage can run for this one`,
  }[state];
}
