// Steps trial and trial-cutover run the trial migration: they migrate an isolated copy of the store before
// the real server is stopped.
// Before: an inventory lists the names of the live server's content, and the unseal key was tested on its
// store.
// After: a copy of the store was migrated to Raft. A server with the same image and config was unsealed twice
// on that copy, could open the storage entries whose names could change, and showed the same content as the same copy on
// the old storage. In a large store, that covers a sample of the secrets' values. Key holders only have to unseal that
// control if the migrated copy differs from the live server. The test pod had only the files of a new server, and could
// load the plugins and open the audit logs (leadProof.ts). The inventory has digests of the secrets that were read
// from the copy, and the live server keeps running. If the last trial still counts, it is not repeated, and the
// digests come from a new control instead, or with key holders from the live server (sinceTrial.ts).
import { withoutRecentCreationTimes, withValues } from "../../openbao/inventory/baseline.ts";
import { damagedItems, describeDifferences, withoutIssuers } from "../../openbao/inventory/compareCopies.ts";
import {
  compareInventory,
  differenceNames,
  type Difference,
} from "../../openbao/inventory/compareInventory.ts";
import type { Inventory } from "../../openbao/inventory/entries.ts";
import { countUnreadable, withoutSelfMade } from "../../openbao/inventory/inventory.ts";
import { loadInventory, saveInventory } from "../../openbao/inventory/inventoryStore.ts";
import {
  verifiedByAct,
  Refused,
  type Facts,
  type Step,
  type ContextOf,
  type StepContext,
  type Observation,
} from "../../run/step.ts";
import { nodeAtStop } from "../../server/serverPods.ts";
import { runTrialMigration } from "../../server/trialRun.ts";
import { isStarted, readServerState } from "../../server/serverState.ts";
import { HOW_TO_ACCEPT, mountsNotCompared } from "../comparisonVerdict.ts";
import { recordOldIssuers } from "../issuer/recordIssuers.ts";
import { writeNames } from "../namesFile.ts";
import { concludeComparison, ON_TRIAL_COPY } from "../../run/comparisonLine.ts";
import { reusableTrial, setupDigest } from "./reusableTrial.ts";
import { explainForbidden } from "./entryProof.ts";
import { LeadProver, needsDigest } from "./leadProof.ts";
import { readServerNeeds, type ServerNeeds } from "./serverNeeds.ts";
import { examineSinceTrial } from "./sinceTrial.ts";
import { inventoryLabel, loadLiveInventory, planReading } from "./trialReading.ts";
import { amount } from "../../text/text.ts";
import { rollback } from "../../config/commands.ts";
import type { EntryProof, OnNode, TestedStore, TrialComparison } from "../../cluster/stepFacts.ts";
import { tokenProblem } from "../../openbao/keys/tokenProblem.ts";
import type { TrialTimes } from "../../run/expectedOutage.ts";
import { NOTE } from "../../run/stepEvents.ts";
import { differsFromLiveServer, warnOfRestart, writeRestartNames } from "./liveDifferences.ts";
import { readRelease } from "../../release/releaseReader.ts";
import { expectedRendering } from "../../release/values/raftTarget.ts";
import { storeFacts } from "../../run/storeFacts.ts";
import { planConfigTrial, type ConfigTrial } from "../../server/configTrial.ts";
import { renderedText, rendersRaft } from "../../server/renderedConfig.ts";
import type { RaftConfigFields } from "../../run/stepInput.ts";
import { resultOf, readState } from "../../run/state/readState.ts";

interface TrialFacts extends OnNode, TestedStore, TrialComparison, EntryProof, TrialTimes {
  entries: number;
  /** How many items were listed, but could not be read. */
  unreadable: number;
  /** How many mount tables had to be repaired. */
  repaired: number;
  /** True if the migrated copy was compared with the same copy on the old storage. */
  control: boolean;
  /** The ids of the items in which that copy on the old storage differs from the live server. */
  changedByRestart: readonly string[];
  /** When the Job began to copy the old store, in seconds since 1970. */
  frozenAt: number;
  onDisk: boolean;
  /** How many encryption keys the store's keyring had. It is only known if this program has the unseal key. */
  terms: number;
  /** A keyed digest of the server's config and pod template. */
  setup: string;
  /** A keyed digest of the config for Raft that OpenBao has accepted. */
  raftConfig: string;
  /** A keyed digest of the audit logs, plugins and other files that the test pod was tested for, if there were any. */
  needs: string;
  /** How many of those could not be tested. */
  needsNotProven: number;
  /** True if the config had replicas 1, so that no trial has shown what followers would lack. */
  isForOneServer: boolean;
  /** True if the step ran no trial, because the last one still counts. The other fields are that trial's. */
  reused: boolean;
}

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    trial: { file: "trial"; facts: TrialFacts };
    "trial-cutover": { file: "trial"; facts: TrialFacts };
  }
}

const READS = [
  "volatile",
  "accepted",
  "strict",
  "namesFile",
  "trial",
  "ownFilesWaived",
  "performanceMultiplier",
  "standbyReads",
  "keepCache",
] as const;
type Context = ContextOf<typeof READS>;

export const trial: Step<"trial", typeof READS, Facts<"trial">> = {
  id: "trial",
  reads: READS,

  async observe(ctx): Promise<Observation<"trial">> {
    const done = await resultOf(ctx, ctx.input.step);
    if (done !== undefined) {
      await nameRecordedChanges(ctx, done.observed);
      return { state: "done", observed: done.observed };
    }
    const { isMigrated, pod0 } = await readServerState(ctx);
    if (isMigrated || (await resultOf(ctx, "carry")) !== undefined)
      return { state: "done", observed: { note: "the data is on Raft already" } };
    return { state: "todo", observed: { node: pod0?.spec?.nodeName } };
  },

  async act(ctx): Promise<Facts<"trial">> {
    const setup = await setupDigest(ctx);
    const isRunning = isStarted(await readServerState(ctx));
    if (isRunning) await recordOldIssuers(ctx);
    const server = isRunning ? await readServerNeeds(ctx) : undefined;
    const needs = server && (await needsDigest(ctx, server));
    const earlier = await reusableTrial(ctx, setup, needs);
    const since = earlier !== undefined && isRunning ? await examineSinceTrial(ctx, earlier) : {};
    const isForOneServer = ctx.input.replicas === 1 || undefined;
    if (earlier === undefined || since === undefined) {
      const facts = server ? await tryWhileRunning(ctx, server) : await tryWhileStopped(ctx);
      return { ...facts, setup, needs, isForOneServer };
    }
    ctx.log(
      "skipping the trial migration: the root key, the mounts and the OpenBao version are unchanged since the last trial",
      [],
      NOTE,
    );
    // The counts are left out, because this step has compared nothing.
    const {
      compared: _c,
      lost: _l,
      excused: _x,
      entries: _e,
      control: _k,
      changedByRestart: _r,
      ...kept
    } = earlier;
    // The earlier trial may have had nothing to report, for example because it was for one server.
    const untested = server && new LeadProver(ctx, server).conclude();
    const needsNotProven = kept.needsNotProven ?? untested;
    return { ...kept, ...since, needsNotProven, isForOneServer, reused: true };
  },

  verify: verifiedByAct,
};

/** Pulumi runs the step again once the user has asked for the names, and that needs no new trial. */
async function nameRecordedChanges(
  ctx: StepContext<"namesFile">,
  { changedByRestart }: Facts<"trial">,
): Promise<void> {
  if (changedByRestart === undefined || ctx.input.namesFile === undefined) return;
  const listing = await loadInventory(ctx, inventoryLabel(ctx.input.step));
  if (listing !== undefined) writeRestartNames(ctx, listing, changedByRestart);
}

/** Runs the trial migration while the live server is running, and judges the migrated copy. */
async function tryWhileRunning(ctx: Context, server: ServerNeeds): Promise<Facts<"trial">> {
  const lead = new LeadProver(ctx, server);
  const { before, label } = await loadLiveInventory(ctx);
  const [{ options, prover, sampled, allowed, omitted }, raftConfig] = await Promise.all([
    planReading(ctx, before),
    expectedRaftConfig(ctx),
  ]);
  const { facts, migrated, control } = await runTrialMigration<Inventory>(ctx, {
    ...options,
    raftConfig,
    lead,
    needsControl: async (copy, unsealMethod) =>
      (await prover.passes()) &&
      (unsealMethod !== "people" || differsFromLiveServer(ctx, withoutIssuers(before), copy, allowed)),
  }).catch(explainForbidden(ctx));
  const needsNotProven = lead.conclude();
  const proof = await prover.conclude();
  const reference = withoutIssuers(control === undefined ? before : withoutSelfMade(control));
  const damaged = control === undefined ? [] : damagedItems(reference, migrated, allowed, before);
  if (damaged.length > 0) writeNames(ctx, () => differenceNames(reference, migrated, allowed));
  const { equal, newer, excused, byNameOnly, notCompared } = compareInventory(reference, migrated, allowed);
  const counts = {
    ...proof,
    compared: equal + newer.length + damaged.length,
    lost: damaged.length,
    byNameOnly,
    sampled,
    excused: excused.length,
    entriesNotCompared: notCompared.entries.length,
    ...mountsNotCompared([...notCompared.mounts, ...omitted]),
  };
  concludeComparison(ctx, counts, { basis: ON_TRIAL_COPY, judge: () => refuseChanged(damaged) });
  const changedByRestart = control && (await warnOfRestart(ctx, before, control, allowed));
  const values = withoutRecentCreationTimes(migrated, facts.frozenAt ?? 0);
  const baseline = withValues(before, values);
  await saveInventory(ctx, label, baseline);
  return {
    ...facts,
    ...counts,
    entries: migrated.entries.length,
    unreadable: countUnreadable(baseline),
    control: control !== undefined,
    changedByRestart,
    raftConfig: raftConfig?.digest,
    needsNotProven,
  };
}

/** Returns undefined if the Helm values for Raft are applied already. Step stop judges what the chart has rendered. */
async function expectedRaftConfig(ctx: StepContext<RaftConfigFields>): Promise<ConfigTrial | undefined> {
  const { kube, input, journal } = ctx;
  const [isApplied, rendered, release, migration] = await Promise.all([
    rendersRaft(ctx),
    renderedText(ctx),
    readRelease(kube, input),
    readState({ journal }),
  ]);
  if (isApplied) return undefined;
  return planConfigTrial(ctx, await expectedRendering(kube, input, release, storeFacts(migration), rendered));
}

/**
 * Runs the trial migration while the server is stopped, which is needed if somebody has changed a mount since
 * the last trial. It only tests that the copy can be unsealed, and checks its mount tables. The identity
 * store is the only mount whose data is copied, because no running server can report which other mounts would
 * act on their own.
 */
export async function tryWhileStopped(ctx: StepContext<"trial">): Promise<Facts<"trial">> {
  const read = () => Promise.resolve(undefined);
  const needsControl = () => Promise.resolve(false);
  try {
    await ctx.token();
    return (await runTrialMigration(ctx, { quiet: [], node: await nodeAtStop(ctx), read, needsControl }))
      .facts;
  } catch (error) {
    const problem = tokenProblem(error);
    if (problem === undefined) throw error;
    throw new Refused(`the trial migration has to be repeated, which needs a token: ${problem}`, "F27", [
      "The old store is unchanged. A rollback makes OpenBao available again without a token:",
      rollback("keep-writes"),
    ]);
  }
}

/**
 * Fails the trial migration if it has changed any items in its copy of the data.
 * @throws Refused if `wrong` is not empty
 */
function refuseChanged(wrong: readonly Difference[]): void {
  if (wrong.length === 0) return;
  throw new Refused(
    `the migration would change this store: after its second start on Raft, a copy of the store had ${amount(wrong.length, "item")} missing or different, unlike the same copy on the old storage (${describeDifferences(wrong)}). ` +
      `The server keeps running, and nothing was migrated. ${HOW_TO_ACCEPT} you can do without, or will write again after the migration, go into inventory.accepted. ` +
      "If other items differ, this version of OpenBao cannot migrate this store safely: update OpenBao",
    "F23",
  );
}
