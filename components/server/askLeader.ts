import { NotActive } from "../openbao/inventory/inventoryReader.ts";
import { OpenBaoUnreachable } from "../openbao/openBaoClient.ts";
import { isLeader } from "../openbao/openBaoStatus.ts";
import type { StepContext } from "../run/step.ts";
import { leaderAfterElection, noActiveNode } from "./leader.ts";

/**
 * The maximum number of leaders from which one run tries to read. A cluster that changes its leader more often has
 * another problem.
 */
const MAX_LEADERS = 4;

/** Reads something from the active node. If the leader changes in the meantime, it reads again from the new leader. */
export async function askLeader<T>(
  ctx: StepContext,
  pods: readonly string[],
  read: (leader: string) => Promise<T>,
): Promise<T> {
  for (let left = MAX_LEADERS; ; left--) {
    const leader = await leaderAfterElection(ctx, pods);
    if (leader === undefined) throw noActiveNode(ctx, pods);
    try {
      const result = await read(leader);
      // Discard the result if the node is no longer the leader. Since OpenBao 2.5 a standby answers reads
      // itself, and its data may lag behind.
      if (await isLeader(ctx.bao(leader))) return result;
      throw new NotActive(`${leader} has become a standby`);
    } catch (error) {
      const gone = error instanceof NotActive || error instanceof OpenBaoUnreachable;
      if (!gone) throw error;
      if (left === 1)
        throw new Error(
          `the active node changed ${MAX_LEADERS} times while the content was read, the last time: ${error.message}. Check whether a node is sealed, or too slow to remain the leader (CPU, disk, network) [F48]`,
        );
      ctx.log(`${leader} is no longer the active node, so the content is read again from the next one`);
    }
  }
}
