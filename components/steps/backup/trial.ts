// Steps trial and trial-cutover run the trial migration: they migrate an isolated copy of the store before
// the real server is stopped.
// Before: an inventory lists the names of the live server's content, and the unseal key was tested on its
// store.
// After: a copy of the store was migrated to Raft. A server with the same image and config was unsealed twice
// on that copy, and showed the listed content. The inventory has digests of the secrets that were read from
// the copy. The live server keeps running, and no secret is read from it. If the last trial still counts, it
// is not repeated, and the digests are read from the live server instead.
import {
  compareInventory,
  differenceNames,
  TOKENS,
  type CompareOptions,
  type Difference,
} from "../../openbao/inventory/compareInventory";
import type { Inventory, InventoryEntry } from "../../openbao/inventory/entries";
import { takeInventory, isSecret, withValues } from "../../openbao/inventory/inventory";
import { encodePath } from "../../openbao/openBaoClient";
import { inventoryKey, loadInventory, saveInventory } from "../../openbao/inventory/inventoryStore";
import { mountsOfCopy } from "../../openbao/passiveEngines";
import {
  verifiedByAct,
  Refused,
  type Facts,
  type Step,
  type StepContext,
  type Observation,
} from "../../run/step";
import { nodeAtStop } from "../../server/serverPods";
import { readUnmigratedCopy, runTrialMigration, type TrialOptions } from "../../server/trialRun";
import { isStarted, readServerState } from "../../server/serverState";
import { HOW_TO_ACCEPT } from "../comparisonVerdict";
import { takeInventoryFromPod } from "../inventorySteps";
import { writeNames } from "../namesFile";
import { concludeComparison, ON_TRIAL_COPY } from "../../run/comparisonLine";
import { reusableTrial, setupDigest } from "./reusableTrial";
import { amount } from "../../cluster/text";
import { pulumi as pulumiCommand } from "../../config/commands";
import type { OnNode, TestedStore, TrialComparison } from "../../cluster/stepFacts";

interface TrialFacts extends OnNode, TestedStore, TrialComparison {
  entries: number;
  /** How many mount tables had to be repaired. */
  repaired: number;
  /**
   * How many entries differ from the live server because the copy is isolated, whether it is migrated or not.
   */
  shutIn: number;
  onDisk: boolean;
  /** How many encryption keys the store's keyring had. It is only known if this program has the unseal key. */
  terms: number;
  /** A keyed digest of the server's config and pod template. */
  setup: string;
  /** True if the step ran no trial, because the last one still counts. The other fields are that trial's. */
  reused: boolean;
}

declare module "../../cluster/stepFacts" {
  interface StepRegistry {
    trial: { file: "trial"; facts: TrialFacts };
    "trial-cutover": { file: "trial"; facts: TrialFacts };
  }
}

/**
 * The path of the audit devices. It is not compared: the copy has no audit devices, so that it writes no
 * audit log.
 */
const AUDIT = "sys/audit";
/** The maximum number of secrets missing from the copy that are looked up on the live server. */
const MAX_LOOKUPS = 20;
const SHOWN = 10;

export const trial: Step<"trial", Facts<"trial">> = {
  id: "trial",

  async observe(ctx): Promise<Observation<"trial">> {
    const done = await ctx.journal.done(ctx.input.step);
    if (done !== undefined) return { state: "done", observed: done.observed };
    const { moved, pod0 } = await readServerState(ctx);
    if (moved || (await ctx.journal.done("carry")) !== undefined)
      return { state: "done", observed: { note: "the data is on Raft already" } };
    return { state: "todo", observed: { node: pod0?.spec?.nodeName } };
  },

  async act(ctx): Promise<Facts<"trial">> {
    const setup = await setupDigest(ctx);
    const earlier = await reusableTrial(ctx, setup);
    const isRunning = isStarted(await readServerState(ctx));
    if (earlier === undefined)
      return { ...(isRunning ? await tryWhileRunning(ctx) : await tryWhileStopped(ctx)), setup };
    ctx.log(
      "skipping the trial migration: the root key, the mounts and the OpenBao version are unchanged since the last trial",
    );
    if (isRunning) await readSecrets(ctx);
    // The counts are left out, because this step has compared nothing.
    const { compared: _c, lost: _l, excused: _x, entries: _e, shutIn: _s, ...kept } = earlier;
    return { ...kept, reused: true };
  },

  verify: verifiedByAct,
};

/**
 * Reads the secrets from the live server and adds their digests to the content inventory. This is needed when
 * the trial migration, which reads them from a copy, is skipped: otherwise only the names of the secrets
 * would be compared after the cutover.
 */
async function readSecrets(ctx: StepContext): Promise<void> {
  const { before, label } = await loadLiveInventory(ctx);
  const read = await takeInventoryFromPod(ctx, `${ctx.input.release}-0`, { before });
  await ctx.lease.assertHeld();
  await saveInventory(ctx.kube, ctx.input.namespace, label, withValues(before, read));
}

/**
 * Runs the trial migration while the live server is running, and compares the content of the copy with the
 * live server's.
 */
async function tryWhileRunning(ctx: StepContext): Promise<Facts<"trial">> {
  const { kube, input } = ctx;
  const { before, label } = await loadLiveInventory(ctx);
  const live = ctx.bao(`${input.release}-0`);
  const rootToken = await ctx.token();
  const mounts = await mountsOfCopy(live, rootToken);
  const hmacKey = await inventoryKey(kube, input.namespace);
  const { pod0 } = await readServerState(ctx);
  const options: TrialOptions<Inventory> = {
    quiet: mounts.quiet,
    node: pod0?.spec?.nodeName,
    read: (bao, token) => takeInventory(bao, token, { hmacKey, before }),
  };
  const { facts: tried, read: copy } = await runTrialMigration(ctx, options);
  const allowed = {
    volatile: [...input.volatile, ...mounts.asleep, TOKENS, AUDIT],
    accepted: input.accepted,
  };
  let now = before;
  let wrong = differences(before, copy, allowed);
  const stillWrong = (other: Inventory) => {
    const ids = new Set(wrong.map(({ id }) => id));
    return differences(other, copy, allowed).filter(({ id }) => ids.has(id));
  };
  if (wrong.length > 0) {
    // An administrator may have changed the differing entries since the content inventory was taken, so list
    // the live server again.
    now = await takeInventoryFromPod(ctx, `${input.release}-0`, { before, namesOnly: true });
    wrong = stillWrong(now);
  }
  const differing = wrong.length;
  if (differing > 0) {
    ctx.log(
      `the migrated copy differs from the live server in ${amount(differing, "entry")}. A second copy, which stays on file storage, will show whether the migration is the cause`,
    );
    wrong = stillWrong(await readUnmigratedCopy(ctx, options));
    writeNames(ctx, () => differenceNames(now, copy, allowed));
    if (wrong.length > 0)
      concludeComparison(ctx, trialCounts(before, copy, allowed, wrong.length), {
        basis: ON_TRIAL_COPY,
        judge: () => refuseChanged(wrong),
      });
    ctx.log(
      "the migration is not the cause: the entries differ in the same way on file storage, because the copy runs in isolation. They are compared on the real server after the cutover",
    );
  }
  await refuseMissing(ctx, before, copy);
  await ctx.lease.assertHeld();
  await saveInventory(kube, input.namespace, label, withValues(now, copy));
  const counts = trialCounts(before, copy, allowed, wrong.length);
  concludeComparison(ctx, counts, { basis: ON_TRIAL_COPY });
  return { ...tried, ...counts, entries: copy.entries.length, shutIn: differing > 0 ? differing : undefined };
}

/**
 * Counts the result of the trial migration.
 * @param lost how many entries the migration has removed or changed. Clients or the copy's isolation have
 * caused the other differences.
 */
function trialCounts(
  before: Inventory,
  copy: Inventory,
  allowed: CompareOptions,
  lost: number,
): Partial<TrialComparison> {
  const { equal, newer, ...found } = compareInventory(before, copy, allowed);
  const differing = found.lost.length + found.regressed.length + found.changed.length;
  return {
    compared: equal + newer.length + differing,
    lost,
    excused: found.excused.length + differing - lost,
  };
}

/**
 * Returns the entries that are missing or different on the copy, except for the kinds of entries that clients
 * write.
 */
function differences(other: Inventory, copy: Inventory, allowed: CompareOptions): Difference[] {
  const { lost, regressed, changed } = compareInventory(other, copy, allowed);
  return [...lost, ...regressed, ...changed].filter(({ byClients }) => !byClients);
}

/**
 * Loads the content inventory that the preceding inventory step took of the live server.
 * @throws Refused if the inventory no longer exists
 */
async function loadLiveInventory({
  kube,
  input,
}: StepContext): Promise<{ before: Inventory; label: string }> {
  const label = input.step === "trial-cutover" ? "cutover" : "backup";
  const before = await loadInventory(kube, input.namespace, label);
  if (before !== undefined) return { before, label };
  throw new Refused(
    `the inventory of the server's content ("${label}") is gone from namespace "${input.namespace}"`,
    "F74",
    [
      "Stage backup has to be repeated. Clear Pulumi's state, which leaves OpenBao as it is:",
      pulumiCommand("destroy"),
    ],
  );
}

/**
 * Runs the trial migration while the server is stopped, which is needed if somebody has changed a mount since
 * the last trial. It only tests that the copy can be unsealed, and checks its mount tables. The identity
 * store is the only mount whose data is copied, because no running server can report which other mounts would
 * act on their own.
 */
export async function tryWhileStopped(ctx: StepContext): Promise<Facts<"trial">> {
  const read = () => Promise.resolve(undefined);
  return (await runTrialMigration(ctx, { quiet: [], node: await nodeAtStop(ctx), read })).facts;
}

/**
 * Fails the trial migration if it has changed any entries in its copy of the data.
 * @throws Refused if `wrong` is not empty
 */
function refuseChanged(wrong: readonly Difference[]): void {
  if (wrong.length === 0) return;
  const shown = wrong.slice(0, SHOWN).map(({ kind, id, why }) => `${kind} entry ${id}: ${why}`);
  throw new Refused(
    `the migration would change this store: after its second start on Raft, a copy of the store had ${amount(wrong.length, "entry")} missing or different, unlike a copy that stayed on file storage (${shown.join("; ")}). ` +
      `The server keeps running, and nothing was migrated. ${HOW_TO_ACCEPT} you can do without, or will write again after the migration, go into inventory.accepted. ` +
      "If other entries differ, this version of OpenBao cannot migrate this store safely: update OpenBao",
    "F23",
  );
}

/**
 * Looks up the secrets that are missing from the copy on the live server. A secret that is gone there too was
 * deleted by a client in the meantime, which is fine.
 * @throws Refused if the live server still has such a secret
 */
async function refuseMissing(ctx: StepContext, before: Inventory, copy: Inventory): Promise<void> {
  const idsOnCopy = new Set(copy.entries.map(({ id }) => id));
  const missing = before.entries.filter((entry) => isSecret(entry) && !idsOnCopy.has(entry.id));
  const bao = ctx.bao(`${ctx.input.release}-0`);
  const token = await ctx.token();
  for (const entry of missing.slice(0, MAX_LOOKUPS)) {
    const { status } = await bao.request("GET", `/v1/${encodePath(pathOf(entry))}`, { token });
    if (status === 404) continue;
    throw new Refused(
      `the migration may lose up to ${missing.length} secrets: they were missing after the trial migration of a copy. The server keeps running, and nothing was migrated. If the next run finds the same, this version of OpenBao cannot migrate this store safely`,
      "F23",
    );
  }
}

function pathOf({ kind, mount, name }: InventoryEntry): string {
  return kind === "kv2" ? `${mount}metadata/${name.slice(mount.length)}` : name;
}
