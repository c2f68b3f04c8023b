// Works out what `rollback --discard-writes` will lose, and what it may lose without anybody being able to count it.
import { amount, clean } from "../../text/text.ts";
import type { Inventory } from "../../openbao/inventory/entries.ts";
import { hiddenByFailedListing } from "../../openbao/inventory/failedListings.ts";
import { judgeEntry } from "../../openbao/inventory/judgeEntry.ts";
import type { Mount } from "../../openbao/passiveEngines.ts";
import { briefingRow } from "../../gate/approval/briefingRow.ts";

const SHOWN = 10;

/** The names of the items that were added, changed or deleted on Raft since the old server stopped. */
export type Loss = Readonly<Record<"new" | "changed" | "deleted" | "not compared", readonly string[]>>;

/**
 * Compares the list of OpenBao's content from just before the switch to Raft with the current list on Raft.
 * The rollback loses the new and changed items, and brings the deleted items back. In a large store, the earlier list has
 * the values of only a sample, so the other secrets are "not compared".
 */
export function computeLoss(atStop: Inventory, onRaft: Inventory): Loss {
  const old = new Map(atStop.entries.map((entry) => [entry.id, entry]));
  const loss: Record<keyof Loss, string[]> = { new: [], changed: [], deleted: [], "not compared": [] };
  for (const entry of onRaft.entries) {
    const before = old.get(entry.id);
    old.delete(entry.id);
    const outcome =
      before?.digests.length === 0 ? "notCompared" : before && judgeEntry(before, entry).outcome;
    if (outcome === undefined) loss.new.push(entry.name);
    else if (outcome !== "equal")
      loss[outcome === "notCompared" ? "not compared" : "changed"].push(entry.name);
  }
  const isHidden = hiddenByFailedListing(onRaft);
  for (const entry of old.values()) loss[isHidden(entry) ? "not compared" : "deleted"].push(entry.name);
  for (const names of Object.values(loss)) names.sort();
  return loss;
}

/** Returns the rows that precede the question. They name mounts, because only the user's own terminal shows them. */
export function describeLoss(
  loss: Loss,
  atStop: Inventory,
  onRaft: Inventory,
  mounts: readonly Mount[],
): string[] {
  const unread = [
    ...(loss["not compared"].length > 0 ? [amount(loss["not compared"].length, "item")] : []),
    ...new Set([...atStop.notCompared, ...onRaft.notCompared].map((path) => clean(path))),
  ];
  const counted = `${loss.new.length} new and ${loss.changed.length} changed items since shortly before the stop. ${amount(loss.deleted.length, "deleted item")} will reappear`;
  const external = mounts
    .filter(({ isQuiet }) => !isQuiet)
    .map(({ path, type }) => {
      const [then, now] = [atStop.counts.leases[path] ?? 0, onRaft.counts.leases[path] ?? 0];
      return `${clean(path)} (${clean(type)}; ${amount(now, "lease")} now, ${then} before the cutover)`;
    });
  return [
    ...briefingRow("Counted", unread.length > 0 ? `INCOMPLETE: ${counted}` : counted),
    ...briefingRow(
      "Not read",
      unread.length > 0
        ? `${listFirst(unread)}. Any change to these is lost, too, and is not in the count`
        : undefined,
    ),
    ...briefingRow(
      "Warning",
      external.length > 0
        ? `LOGINS MAY BREAK, because these mounts can change other systems: ${listFirst(external)}. If one has rotated a static or root password on Raft, OpenBao goes back to a password that no longer works. Users that it has created on Raft lose their leases, and are never removed. To avoid this, answer no, and roll back without --discard-writes`
        : undefined,
    ),
  ];
}

function listFirst(all: readonly string[]): string {
  return all.slice(0, SHOWN).join(", ") + (all.length > SHOWN ? `, and ${all.length - SHOWN} more` : "");
}
