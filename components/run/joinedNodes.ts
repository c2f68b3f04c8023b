import type { StepRecords } from "../cluster/stepRecords.ts";

/** Returns how many of the configured nodes have joined the Raft cluster according to the journal. */
export function joinedNodes(records: StepRecords, replicas: number): number {
  // A step that has begun again may have removed its follower.
  const hasJoined = (ordinal: number): boolean => {
    const { hasPassed, isUnfinished } = records.step(`follower-${ordinal}`);
    return hasPassed && !isUnfinished;
  };
  let nodes = 1;
  while (nodes < replicas && hasJoined(nodes)) nodes++;
  return nodes;
}
