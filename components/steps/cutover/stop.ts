// Before: the other writers are paused, a backup is stored, and the held key is proven on this store.
// After: no pod of the server exists; the journal names the node that had the volume. Where files are copied, the values for
// Raft are applied, and a guard on the volume ends each start of a server until the data is there.
import { DEFAULT_MAX_ENTRY_BYTES, largestFile, limitTooLow, maxEntryBytes } from "../../run/entrySize";
import { assertProven } from "../../server/opening";
import { holdsProvenKey } from "../../server/provenKey";
import { otherWriters } from "../../server/otherWriters";
import { isLeftOpen, refuseObstacle } from "../../release/applyRelease";
import { isPaused, pauseBroken } from "../../release/pauseRecord";
import type { LastLook } from "../../config/dataPath";
import { serverPods, stopPods, waitUntilGone, waitUntilStopped } from "../../server/serverPods";
import { applyRaftValues } from "./applyRaftValues";
import { refuseUnready } from "./readyToStop";
import { DO_AGAIN, Refused, type Step, type StepContext } from "../../run/step";
import { notedDone } from "../../server/snapshotFile";
import { isKeptDown } from "../../server/volumeGuard";
import { observeWorld, scale } from "../../server/world";
import { cutoverInventory } from "./cutoverInventory";
import { keyProof } from "../backup/keyProof";
import { trial } from "../backup/trial";
import { reseedCheck } from "../backup/reseedCheck";
import { carry } from "./carry";
import { flip } from "./flip";
import { roll } from "./roll";
import { unseal } from "./unseal";

/** Those of `lastLooks`; each judges what the one before it found. */
const LOOKS: Readonly<Record<LastLook, Step>> = {
  "inventory-cutover": cutoverInventory,
  "key-proof-cutover": keyProof,
  "trial-cutover": trial,
  "reseed-check": reseedCheck,
};

export const stop: Step = {
  id: "stop",
  needsPause: true,

  async observe(ctx) {
    const world = await observeWorld(ctx);
    // A source on Raft asks for Raft from the beginning: there the journal tells.
    const { fromFileStorage, neededToStop } = ctx.input.path;
    // The values for Raft are applied before the stop: only the carry tells.
    const past = fromFileStorage
      ? world.flipped && (await ctx.journal.done("carry")) !== undefined
      : (await ctx.journal.done("set-aside")) !== undefined;
    if (world.moved || past) return { state: "done", observed: { note: "the data is on Raft already" } };
    if (world.statefulSet.spec?.replicas === 0 && world.pod0 === undefined) {
      return { state: "done", observed: { replicas: 0 } };
    }
    // A run that died while it had the values applied has left the release open; this step holds it again.
    if (!isPaused(world.release) && !isLeftOpen(world.release)) {
      return {
        state: "refuse",
        hazard: "I1",
        why:
          (await pauseBroken(ctx)) ??
          `the HelmRelease is not paused, and would start the server again. Run stage cutover from its beginning; ${DO_AGAIN}`,
      };
    }
    const found = await Promise.all(neededToStop.map((step) => notedDone(ctx, step)));
    if (found.includes(undefined)) {
      return {
        state: "refuse",
        hazard: "H2",
        why: `the journal lacks ${neededToStop.filter((_, at) => found[at] === undefined).join(", ")}. Run stage backup; ${DO_AGAIN}`,
      };
    }
    // The last moment at which a wrong key costs nothing: the server still serves. On the other paths refuseUnready
    // asks for it; a reseed needs no old key.
    if (fromFileStorage && (await holdsProvenKey(ctx)) !== true) {
      return {
        state: "refuse",
        hazard: "F24",
        why: `the key in Secret "${ctx.input.keySecret.name}" was not tested on this store, so nobody knows whether it opens it after the stop. Run stage backup, which tests it; ${DO_AGAIN}`,
      };
    }
    const low = await limitFault(ctx);
    if (low !== undefined) return { state: "refuse", hazard: "I13", why: low };
    return (await otherWriters(ctx)) ?? { state: "todo", observed: { node: world.pod0?.spec?.nodeName } };
  },

  async act(ctx) {
    const world = await observeWorld(ctx);
    const { statefulSet, pod0 } = world;
    // An earlier run died while it stopped the server, which answers no look any more.
    if (statefulSet.spec?.replicas === 0) return stopOthers(ctx);
    if (isKeptDown(ctx, world)) ctx.log("the server was restarted, and is down until its data is moved");
    else await lookAgain(ctx);
    const low = await limitFault(ctx);
    if (low !== undefined) throw new Refused(`${low} [I13]`, "I13");
    // The looks take minutes on a large store, and the Secret may have been written meanwhile.
    const opener =
      ctx.input.path.fromFileStorage &&
      (await assertProven(ctx, "run stage backup, which tests the new key"));
    await refuseObstacle(ctx);
    await refuseUnready(ctx, pod0?.spec?.nodeName);
    if (opener === "people")
      ctx.log("the server stops now. People are asked for their key shares as soon as its data is on Raft");
    if (ctx.input.path.fromFileStorage) await applyRaftValues(ctx, world);
    await ctx.fence.assertHeld();
    await scale(ctx.kube, ctx.input.namespace, ctx.input.release, 0);
    await stopOthers(ctx);
  },

  async verify(ctx) {
    await waitUntilGone(ctx, [`${ctx.input.release}-0`]);
    await waitUntilStopped(ctx);
    return { replicas: 0 };
  },

  next: [carry, flip, roll, unseal],
};

/** What a snapshot at hand replaces may have several servers: an ordered StatefulSet waits for one whose node is lost (F41). */
async function stopOthers(ctx: StepContext): Promise<void> {
  const pods = await serverPods(ctx);
  if (pods.length > 1) await stopPods(ctx, pods);
}

/** A larger entry than planned stops migrate while the server is down. */
async function limitFault(ctx: StepContext): Promise<string | undefined> {
  const limit = maxEntryBytes(largestFile(await ctx.journal.entries()));
  const planned = ctx.input.maxEntryBytes ?? DEFAULT_MAX_ENTRY_BYTES;
  return ctx.input.path.fromFileStorage && limit > planned ? limitTooLow(limit, planned) : undefined;
}

/**
 * A run that ended between its last looks and the stop may lie days back, and for Pulumi those steps are done: what was
 * deleted, written or rekeyed since shows only in new ones (hazards F23, F24, F33, I13, I48).
 */
async function lookAgain(ctx: StepContext): Promise<void> {
  let anew = false;
  for (const id of ctx.input.path.lastLooks) {
    const done = await ctx.journal.done(id);
    if (done === undefined) continue;
    anew ||= done.holder !== ctx.fence.holder;
    if (!anew) continue;
    ctx.log(`step ${id} was done by an earlier run, and is repeated`);
    const own = { ...ctx, input: { ...ctx.input, step: id } };
    const look = LOOKS[id];
    await look.act(own);
    await ctx.journal.append({ step: id, beat: "done", observed: await look.verify(own) });
  }
}

export default stop;
