// Before: no pod of the server exists; its volume holds the file storage.
// After: the volume also holds a Raft store, proved equal by manifest before any server has opened it.
import { otherWriters } from "../../server/otherWriters";
import type { Facts, Step } from "../../run/step";
import { stopServer } from "../../server/serverPods";
import { isKeptDown } from "../../server/volumeGuard";
import { isStarted, observeWorld, stopByHand } from "../../server/world";
import { carryOver, refuseWhereNotCarried } from "./carryOver";

let facts: Facts = {};

export const carry: Step = {
  id: "carry",
  needsPause: true,

  async observe(ctx) {
    const world = await observeWorld(ctx);
    const carried = (await ctx.journal.done("carry"))?.observed;
    if (world.moved) return { state: "done", observed: { ...carried, note: "the data is on Raft already" } };
    if (isStarted(world)) {
      const serves = world.status0?.storageType === "file";
      if (!serves && world.flipped && carried !== undefined) {
        return { state: "done", observed: { note: "carried; the pod on Raft is starting" } };
      }
      if (isKeptDown(ctx, world)) return { state: "todo", observed: { keptDown: true } };
      return {
        state: "refuse",
        hazard: "F22",
        why: `${ctx.input.release}-0 runs, so clients can still write to the old store. ${stopByHand(ctx)}: what clients have written is moved, too. If it has run for long, first set rollback: true, which does not stop it, and begin the migration again, because the inventory and the test of the key are out of date`,
      };
    }
    return (await otherWriters(ctx)) ?? { state: "todo", observed: {} };
  },

  async act(ctx) {
    // Somebody has started it again since the stop, and the guard keeps it down.
    if (isStarted(await observeWorld(ctx))) await stopServer(ctx);
    const result = await carryOver(ctx);
    refuseWhereNotCarried(result);
    facts = result.facts;
  },

  verify() {
    return Promise.resolve(facts);
  },
};

export default carry;
