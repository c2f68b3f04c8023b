// Compares isolated copies of a store. No client can reach a copy, so two copies of one state must have the same content.
import {
  compareInventory,
  shownId,
  TOKENS,
  type CompareOptions,
  type Comparison,
  type Difference,
} from "./compareInventory.ts";
import { ISSUER_PATH } from "../issuer.ts";
import { digestOfEntries } from "./digester.ts";
import type { Inventory } from "./entries.ts";
import { isSecret } from "./inventory.ts";

/**
 * The paths in which every isolated copy differs from the real server. A copy has no audit devices and no rate limit quotas,
 * and its tokens expire without being replaced.
 */
export const NOT_ON_COPIES: readonly string[] = ["sys/audit", "sys/quotas", TOKENS];

/** Leaves out the issuers of identity tokens, which no copy has until step restore-issuer writes them. */
export function withoutIssuers(inventory: Inventory): Inventory {
  const entries = inventory.entries.filter(
    ({ kind, name }) => kind !== "identity" || !`/${name}`.endsWith(`/${ISSUER_PATH}`),
  );
  return { ...inventory, entries, digest: digestOfEntries(entries) };
}

/** Returns the items that are missing or different. */
export function differences({ lost, regressed, changed }: Comparison): Difference[] {
  return [...lost, ...regressed, ...changed];
}

/**
 * Returns the items of `reference` that `migrated` lacks or has changed. It leaves out what a server does by itself as time
 * passes, because the two copies are not read at the same moment.
 * @param listing what the real server had before the copies were made. An item that still agrees with it is intact, even if
 * the copies differ, as they do when each of them rotates a transit key that is due.
 */
export function damagedItems(
  reference: Inventory,
  migrated: Inventory,
  allowed: CompareOptions,
  listing?: Inventory,
): Difference[] {
  const { lost, regressed, changed } = compareInventory(reference, migrated, allowed);
  const timed = new Set(
    [...reference.entries, ...migrated.entries].filter(({ hasTimer }) => hasTimer).map(shownId),
  );
  const found = [...lost, ...regressed, ...changed.filter(({ id }) => !timed.has(id))];
  if (listing === undefined || found.length === 0) return found;
  const intact = new Set(listing.entries.filter((entry) => !isSecret(entry)).map(shownId));
  for (const { id } of differences(compareInventory(listing, migrated, allowed))) intact.delete(id);
  return found.filter(({ id }) => !intact.has(id));
}

/** Describes the first few differences by their ids, because the name of an item may be confidential. */
export function describeDifferences(found: readonly Difference[]): string {
  return found
    .slice(0, 10)
    .map(({ kind, id, why }) => `${kind} item ${id}: ${why}`)
    .join("; ");
}
