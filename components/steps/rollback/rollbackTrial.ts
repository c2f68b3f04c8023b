// Step rollback-trial tries the rollback mode keep-writes on an isolated copy before the servers are stopped.
// Before: Raft is available, or openbao-0 is the only node that has ever been a voter.
// After: the name of every entry can be a file name. A copy of the Raft store was migrated to the old
// storage, and had the same content at its second start. That content is stored as the inventory "rollback",
// and for file storage the volume has the mount tables for the real rollback. In a large store, the content is all names and settings, and a
// sample of the secrets' values.
import { withoutRotatingKeys } from "../../openbao/inventory/baseline.ts";
import { damagedItems, describeDifferences } from "../../openbao/inventory/compareCopies.ts";
import { compareInventory, differenceNames, TOKENS } from "../../openbao/inventory/compareInventory.ts";
import { saveInventory } from "../../openbao/inventory/inventoryStore.ts";
import { MAX_SMALL_STORE } from "../../openbao/inventory/sample.ts";
import { mountsOfCopy } from "../../openbao/passiveEngines.ts";
import {
  verifiedByAct,
  Refused,
  type Facts,
  type Observation,
  type Step,
  type ContextOf,
  type StepContext,
} from "../../run/step.ts";
import { readServerState } from "../../server/serverState.ts";
import { runRollbackTrial, type RollbackTrialOptions } from "../../server/rollbackTrialRun.ts";
import { chooseSample } from "../backup/trialReading.ts";
import { comparisonFacts, HOW_TO_ACCEPT } from "../comparisonVerdict.ts";
import { writeNames } from "../namesFile.ts";
import type { Membership } from "../replicas/votes.ts";
import { repeatStep } from "../runStep.ts";
import { NOT_SERVING, servingRaft } from "./servingRaft.ts";
import { refuseUnstorableNames } from "./unstorableNames.ts";
import { concludeComparison, ON_TRIAL_COPY } from "../../run/comparisonLine.ts";
import { expectedRollbackSeconds } from "../../run/expectedOutage.ts";
import { amount } from "../../text/text.ts";
import { pulumi as pulumiCommand } from "../../config/commands.ts";
import type { ComparisonFields } from "../../run/stepInput.ts";
import { resultOf, readState } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "rollback-trial": {
      file: "rollbackTrial";
      facts: {
        entries: number;
        bytes: number;
        equal: number;
        tables: number;
        onDisk: boolean;
        /** How long it took to copy the entries from Raft into files. */
        extractMs: number;
        /** True if no server was running, so that the copy had the data of no mount except the identity store. */
        withoutMounts: boolean;
        /** True if the values of only a sample of the secrets were read. */
        sampled: boolean;
      };
    };
  }
}

const READS = ["volatile", "accepted", "strict", "namesFile", "trial", "rollbackMode"] as const;
type Context = ContextOf<typeof READS>;

export const rollbackTrial: Step<"rollback-trial", typeof READS, Facts<"rollback-trial">> = {
  id: "rollback-trial",
  reads: READS,

  async observe(ctx): Promise<Observation<"rollback-trial">> {
    const raft = await servingRaft(ctx);
    if (raft !== undefined) return "state" in raft ? raft : { state: "todo", observed: {} };
    const done = await resultOf(ctx, "rollback-trial");
    return { state: "done", observed: done?.observed ?? { note: NOT_SERVING } };
  },

  async act(ctx): Promise<Facts<"rollback-trial">> {
    const raft = await membershipOrThrow(ctx);
    if (raft === undefined) return { note: NOT_SERVING };
    const size = await refuseUnstorableNames(ctx, raft);
    const [{ quiet }, { pod0 }] = await Promise.all([
      mountsOfCopy(raft.bao, raft.token),
      readServerState(ctx),
    ]);
    const tried = await tryAndCompare(ctx, { leader: raft.bao, quiet, size, node: pod0?.spec?.nodeName });
    const seconds = expectedRollbackSeconds(await readState(ctx), {}, tried.extractMs);
    if (tried.extractMs !== undefined)
      ctx.log(
        `by this trial, the outage will last about ${seconds} s, plus the time of your hooks and init containers`,
      );
    return { ...tried, bytes: size.bytes };
  },

  verify: verifiedByAct,
};

/**
 * Makes the last checks before step rollback-stop stops the servers in the mode keep-writes. A trial of the
 * rollback (on a copy of the data) from an earlier run may be days old, so it is repeated. The names of
 * Raft's entries are checked again, because during the trial a client may have written an entry whose name
 * cannot be a file name.
 * @throws Refused while OpenBao is still available on Raft
 */
export async function assertReadyToKeepWrites(ctx: Context): Promise<void> {
  const raft = await membershipOrThrow(ctx);
  if (raft === undefined) return;
  if (raft.leader !== `${ctx.input.release}-0` || raft.peers.filter(({ voter }) => voter).length > 1) {
    throw new Refused(
      `${ctx.input.release}-0 is not the only voter, so its volume may lack writes. Nothing was stopped`,
      "F72",
      [
        "The rollback has to start from its first step. Clear Pulumi's state, which leaves OpenBao as it is:",
        pulumiCommand("destroy"),
      ],
    );
  }
  const done = await resultOf(ctx, "rollback-trial");
  if (done?.holder !== ctx.lease.holder) {
    ctx.log("the trial of the rollback was done by an earlier run, and is repeated");
    await repeatStep(ctx, rollbackTrial);
  }
  await refuseUnstorableNames(ctx, raft);
}

/**
 * Tries the rollback on a copy of the data while the server is stopped. The identity store is the only mount
 * whose data is copied, because no running server can report which other mounts could change external systems
 * from the copy.
 */
export async function tryStoppedStore(
  ctx: StepContext<ComparisonFields | "trial">,
  node: string | undefined,
): Promise<void> {
  const counted = (await resultOf(ctx, "rollback-trial")) ?? (await resultOf(ctx, "file-copy"));
  // OpenBao is down during this trial, and the copied store has no KV secrets from which to choose a sample.
  const tried = await tryAndCompare(ctx, { quiet: [], size: counted?.observed, node }, { maySample: false });
  const observed: Facts<"rollback-trial"> = { ...tried, withoutMounts: true };
  await ctx.journal.append({ step: "rollback-trial", beat: "done", observed });
}

async function membershipOrThrow(ctx: StepContext<"rollbackMode">): Promise<Membership | undefined> {
  const raft = await servingRaft(ctx);
  if (raft !== undefined && "state" in raft) throw new Refused(raft.why, raft.hazard, raft.remedy);
  return raft;
}

/**
 * Tries the rollback on a copy of the data, and compares the copy's content on Raft with its content on the old
 * storage. Both are read from the same isolated copy, so any difference is caused by the rollback. Both servers have the
 * same entries, whose names are checked, so a sample of a large store shows that each mount loads.
 */
export async function tryAndCompare(
  ctx: StepContext<ComparisonFields | "trial">,
  options: RollbackTrialOptions,
  { maySample = true } = {},
): Promise<Facts<"rollback-trial">> {
  const mayBeLarge = maySample && (options.size?.entries ?? Infinity) > MAX_SMALL_STORE;
  const { facts, onRaft, onFiles, sampled } = await runRollbackTrial(ctx, {
    ...options,
    chooseSample: mayBeLarge ? (listing) => chooseSample(ctx, listing) : undefined,
  });
  const allowed = { volatile: [...ctx.input.volatile, TOKENS], accepted: ctx.input.accepted };
  const comparison = compareInventory(onRaft, onFiles, allowed);
  const counts = {
    ...comparisonFacts(comparison),
    outsideSample: sampled ? "read-later" : undefined,
  } as const;
  concludeComparison(ctx, counts, { basis: ON_TRIAL_COPY });
  const wrong = damagedItems(onRaft, onFiles, allowed);
  if (wrong.length > 0) {
    writeNames(ctx, () => differenceNames(onRaft, onFiles, allowed));
    throw new Refused(
      `the rollback would change this store: after its second start on the old storage, a copy of the store had ${amount(wrong.length, "item")} missing or different (${describeDifferences(wrong)}). ` +
        `${HOW_TO_ACCEPT} you can do without go into inventory.accepted`,
      "F23",
    );
  }
  await saveInventory(ctx, "rollback", withoutRotatingKeys(onRaft));
  return { ...facts, equal: comparison.equal, sampled };
}
