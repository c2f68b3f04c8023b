import { isEntryOf, type JournalEntry } from "../cluster/journal.ts";

/** Returns how many of the configured nodes have joined the Raft cluster according to the journal. */
export function joinedNodes(entries: readonly JournalEntry[], replicas: number): number {
  // A step that has begun again may have removed its follower.
  const hasJoined = (ordinal: number): boolean =>
    (entries.findLast(isEntryOf(`follower-${ordinal}`, "act", "done", "found"))?.beat ?? "act") !== "act";
  let nodes = 1;
  while (nodes < replicas && hasJoined(nodes)) nodes++;
  return nodes;
}
