// The shared code of the steps that take an inventory of OpenBao's content, and of the steps that compare the live
// content with such an inventory.
import type { StepId } from "../cluster/stepFacts";
import { OpenBaoUnreachable } from "../openbao/openBaoClient";
import {
  compareInventory,
  differenceNames,
  hasFallen,
  TOKENS,
  type Comparison,
} from "../openbao/inventory/compareInventory";
import { takeInventory, type InventoryOptions } from "../openbao/inventory/inventory";
import { isLeader } from "../openbao/openBaoStatus";
import type { Inventory } from "../openbao/inventory/entries";
import { NotActive } from "../openbao/inventory/inventoryReader";
import { inventoryKey, loadInventory, saveInventory } from "../openbao/inventory/inventoryStore";
import { writeNames } from "./namesFile";
import { explainingOutOfMemory } from "../server/outOfMemory";
import {
  logProgress,
  verifiedByAct,
  Refused,
  type Facts,
  type Step,
  type StepContext,
  type Observation,
} from "../run/step";
import { activePod, waitForSealStatus, readServerState, podNames } from "../server/serverState";
import { amount } from "../cluster/text";
import { docsPath, bao as baoCommand } from "../config/commands";
import { noActiveNode } from "../server/leader";
import { concludeComparison } from "../run/comparisonLine";

/**
 * The maximum number of leaders from which one run tries to read the content inventory. A cluster that
 * changes its leader more often has another problem.
 */
const MAX_LEADERS = 4;
const OLD_STORE = "the old store is untouched";
/**
 * The start of the advice on accepting differences. The caller completes the last sentence, for example with
 * "you can do without go into inventory.accepted".
 */
export const HOW_TO_ACCEPT =
  "If you set openbao-migration:inventory.namesFile to a path, the next run writes the ids and names of these entries to that file. The ids of the entries that";

type InventoryStep = Extract<StepId, `inventory-${string}`>;
type CompareStep = Extract<StepId, `compare-${string}`>;

/**
 * Creates a step that takes an inventory of OpenBao's content once, and stores it under `label`.
 * @param of "source" for the old server before the migration, "moved" for the new store after a snapshot or
 * the user's Jobs have filled it
 */
export function inventoryStep(
  id: InventoryStep,
  label: string,
  of: "source" | "moved" = "source",
): Step<InventoryStep> {
  return {
    id,

    async observe(ctx): Promise<Observation<InventoryStep>> {
      const done = await ctx.journal.done(id);
      if (done !== undefined) return { state: "done", observed: done.observed };
      const { moved, status0 } = await readServerState(ctx);
      // The data is migrated already. A content inventory taken now would make later steps compare the new
      // store with itself.
      if (moved && of === "source")
        return {
          state: "done",
          observed: { note: "the data is on Raft already; the inventory stays as it was" },
        };
      const wrongStorage = ctx.input.path.fromFileStorage && status0?.storageType !== "file";
      if (status0 === undefined || wrongStorage || status0.sealed || (of === "moved" && !moved)) {
        const found =
          status0 === undefined ? "no answer" : `storage "${status0.storageType}", sealed ${status0.sealed}`;
        return {
          state: "refuse",
          hazard: "H2",
          why: `${ctx.input.release}-0: ${found}; expected an unsealed server${ctx.input.path.fromFileStorage ? " on file storage" : ""}`,
        };
      }
      return { state: "todo", observed: { clusterId: status0.clusterId, version: status0.version } };
    },

    async act(ctx) {
      // In a migration from file storage, only names are listed here. The trial migration reads the secrets
      // from a copy of the store.
      const namesOnly = ctx.input.path.fromFileStorage && of === "source";
      const inventory = await takeInventoryFromPod(ctx, `${ctx.input.release}-0`, { namesOnly });
      for (const line of notComparedLines(inventory.notCompared)) ctx.log(line);
      await ctx.lease.assertHeld();
      await saveInventory(ctx.kube, ctx.input.namespace, label, inventory);
    },

    async verify(ctx): Promise<Facts<InventoryStep>> {
      const stored = await loadInventory(ctx.kube, ctx.input.namespace, label);
      if (stored === undefined) throw new Error(`the inventory "${label}" was not found after it was stored`);
      const status = await waitForSealStatus(ctx, `${ctx.input.release}-0`);
      return { entries: stored.entries.length, clusterId: status.clusterId, version: status.version };
    },
  };
}

/**
 * A content inventory that step `inventory-LABEL` takes after the migration was made permanent (stage land).
 */
interface LaterInventory {
  readonly label: "harden";
  /** Paths that the program itself removes after this inventory is taken. They are not reported as lost. */
  readonly removed: readonly string[];
}

/**
 * Creates a step that compares the live content with a stored inventory. The step changes nothing in the
 * cluster but the journal.
 * @param at "cutover" also refuses changes that only an administrator can make, because the deployment tool
 * and the CronJobs were suspended since the inventory
 * @param later the inventory to compare with, instead of the migration method's own
 */
export function compareStep(
  id: string,
  at: "cutover" | "later" = "later",
  later?: LaterInventory,
): Step<CompareStep, Facts<CompareStep>> {
  return {
    id,

    async observe(ctx): Promise<Observation<CompareStep>> {
      const done = await ctx.journal.done(id);
      const taken = later && (await ctx.journal.done(`inventory-${later.label}`));
      // If the stage was repeated, it has taken a newer inventory, and the comparison has to be repeated too.
      const isCompared = done !== undefined && (taken === undefined || taken.time < done.time);
      return isCompared ? { state: "done", observed: done.observed } : { state: "todo", observed: {} };
    },

    async act(ctx): Promise<Facts<CompareStep>> {
      const label = later?.label ?? ctx.input.path.comparedWith;
      const before = await loadInventory(ctx.kube, ctx.input.namespace, label);
      if (before === undefined) {
        throw new Refused(
          `no inventory "${label}" is stored in namespace "${ctx.input.namespace}", so there is nothing to compare the content with`,
          "F74",
        );
      }
      const { statefulSet } = await readServerState(ctx);
      const after = await takeInventoryFromLeader(ctx, podNames(statefulSet), before);
      // Every inventory but "cutover" was taken of the new store. It may list tokens that are about to
      // expire, such as the tokens in a snapshot or the tokens of the user's Jobs that filled the store.
      const mayRunOut = label === "cutover" ? [] : [TOKENS];
      const volatile = [...ctx.input.volatile, ...mayRunOut, ...(later?.removed ?? [])];
      const options = { volatile, accepted: ctx.input.accepted };
      const comparison = compareInventory(before, after, options);
      writeNames(ctx, () => differenceNames(before, after, options));
      const warnings = decreaseWarnings(comparison);
      const { entries, mounts } = comparison.notCompared;
      const left = notComparedLines(mounts, entries.length);
      for (const line of [...differenceLines(comparison), ...left, ...warnings]) ctx.log(line);
      if (at === "cutover") ctx.log(unreadLine(ctx));
      concludeComparison(ctx, comparisonFacts(comparison), {
        judge() {
          assertNothingLost(comparison, later === undefined ? OLD_STORE : "the key Secret is untouched");
          if (at === "cutover") assertUnchanged(comparison);
        },
      });
      return { ...comparisonFacts(comparison), warnings: warnings.length > 0 ? warnings : undefined };
    },

    verify: verifiedByAct,
  };
}

/**
 * Checks that the comparison found no loss of data.
 * @param stillIntact a clause for the message that tells the user what is still intact
 * @throws Refused if an entry is lost or older than before, or if the tokens are lost. A rollback is possible
 * until the migration is made permanent (stage land).
 */
export function assertNothingLost(comparison: Comparison, stillIntact: string): void {
  if (comparison.lost.length + comparison.regressed.length === 0)
    return assertTokens(comparison, stillIntact);
  throw new Refused(
    `found ${amount(comparison.lost.length, "entry")} lost and ${comparison.regressed.length} older than in the inventory; expected none. ` +
      `${HOW_TO_ACCEPT} clients removed or replaced on purpose go into inventory.accepted (${docsPath("troubleshooting.md#the-content-differs")} has the commands). If other entries are affected, stop here: ${stillIntact}`,
    "F23",
  );
}

/**
 * Checks that the entries that only an administrator can change are the same as before the old server was
 * stopped.
 * @throws Refused if they differ, because the server may then be running on another store
 */
function assertUnchanged({ changed }: Comparison): void {
  const unexpected = changed.filter(({ byClients }) => !byClients);
  if (unexpected.length === 0) return;
  const kinds = [...new Set(unexpected.map(({ kind }) => kind))].sort().join(", ");
  throw new Refused(
    `${amount(unexpected.length, "entry")} (${kinds}) changed since the inventory just before the stop. Only an administrator ` +
      `can change these, or another version of the server shows them differently. ${HOW_TO_ACCEPT} changed on purpose go into inventory.accepted, ` +
      `or, if there are many, their parent path into inventory.volatile. If other entries are affected, stop here: ${OLD_STORE}`,
    "F23",
  );
}

/**
 * Checks that the tokens have survived the migration.
 * @throws Refused if the server lists no token any more, or if only this program's own token is left of many
 */
function assertTokens({ tokensLost, counts: { tokens } }: Comparison, stillIntact: string): void {
  if (!tokensLost) return;
  if (tokens.after > 0)
    throw new Refused(
      `the server lists only one token, which is the token that this program uses, but listed ${tokens.before} when the inventory was taken; expected more than a tenth of them to remain. If all ` +
        `other tokens have expired or were revoked, put "${TOKENS}" into openbao-migration:inventory.volatile. Otherwise clients have ` +
        `lost their tokens: stop here, ${stillIntact}`,
      "F23",
    );
  throw new Refused(
    `the server lists no token, but listed ${tokens.before} when the inventory was taken; expected at least the token that this program uses. Either the list of tokens ` +
      `cannot be read, or the server runs on another store; ${stillIntact}`,
    "F23",
    [
      "OpenBao does not list batch tokens: if the program uses one, give it a service token. Otherwise read the server's log, and list the tokens yourself:",
      baoCommand("list", "auth/token/accessors"),
    ],
  );
}

/**
 * Takes a content inventory from the active node. If the leader changes in the meantime, the inventory is
 * taken again from the new leader.
 * @param before the inventory that the result will be compared with. Secrets that it lacks are only listed.
 */
export async function takeInventoryFromLeader(
  ctx: StepContext,
  pods: readonly string[],
  before?: Inventory,
): Promise<Inventory> {
  for (let left = MAX_LEADERS; ; left--) {
    const leader = await activePod(ctx, pods);
    if (leader === undefined) throw noActiveNode(pods);
    try {
      const read = await takeInventoryFromPod(ctx, leader, before && { before, addedByName: true });
      // Discard the result if the node is no longer the leader. Since OpenBao 2.5 a standby answers reads
      // itself, and its data may lag behind.
      if (await isLeader(ctx.bao(leader))) return read;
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

/** Takes a content inventory from one pod. Its digests use the HMAC key of this migration. */
export async function takeInventoryFromPod(
  ctx: StepContext,
  pod: string,
  options: Pick<InventoryOptions, "before" | "seconds" | "namesOnly" | "addedByName"> = {},
): Promise<Inventory> {
  const key = await inventoryKey(ctx.kube, ctx.input.namespace);
  const rootToken = await ctx.token();
  let shown = 0;
  const progress = (done: number) => {
    if (done - shown < 1000) return;
    shown = done;
    logProgress(ctx, `${done} entries read`);
  };
  return explainingOutOfMemory(ctx, pod, () =>
    takeInventory(ctx.bao(pod), rootToken, { hmacKey: key, ...options, progress }),
  );
}

/**
 * Returns log lines for the first ten differences of each kind. They show ids instead of names, because the
 * name of an entry may itself be confidential.
 */
function differenceLines(comparison: Comparison): string[] {
  const { lost, regressed, changed, added } = comparison;
  return Object.entries({ lost, regressed, changed, added }).flatMap(([what, differences]) =>
    differences.slice(0, 10).map(({ id, kind, why }) => `${what}: ${kind} entry ${id}: ${why}`),
  );
}

/**
 * Returns log lines about the content that was not compared. They show counts and mount types but no paths,
 * because a path may itself be confidential.
 */
function notComparedLines(mounts: readonly string[], unreadable = 0): string[] {
  const inMounts = `the content of ${amount(mounts.length, "mount")} (${typesOf(mounts)}), which this program cannot read`;
  return [
    ...(mounts.length === 0 ? [] : [`not compared: ${inMounts}. Check it yourself`]),
    ...(unreadable === 0 ? [] : [`not compared: ${amount(unreadable, "entry")} that could not be read`]),
  ];
}

/**
 * Returns a log line that lists what the API cannot show, and names the other verification that covers it on
 * this migration method.
 */
function unreadLine({ input: { path } }: StepContext): string {
  const unread =
    "not compared through the API: passwords, AppRole secret ids, cubbyholes, issued and revoked certificates, and the settings of databases";
  if (path.fromFileStorage)
    return `${unread}. Step carry has verified the ciphertext of every entry, including these`;
  return path.finalSnapshot || path.fromSnapshotFile
    ? `${unread}. They are in the snapshot, whose checksums were verified`
    : unread;
}

/**
 * Returns warnings if far fewer tokens or leases are left than before. This is not an error, because they may
 * have expired.
 */
function decreaseWarnings({ counts: { tokens, leases } }: Comparison): string[] {
  return Object.entries({ tokens, leases })
    .filter(([, counted]) => hasFallen(counted))
    .map(
      ([what, { before, after }]) =>
        `warning: ${after} of ${before} ${what} are left. If the others have not expired, find out why before you go on [F23]`,
    );
}

/**
 * Returns the distinct types of the given mounts. Each mount is given as its path followed by its type in
 * parentheses.
 */
function typesOf(mounts: readonly string[]): string {
  const types = mounts.map((mount) => /\(([^()]*)\)$/.exec(mount)?.[1] ?? "unknown");
  return [...new Set(types)].sort().slice(0, 20).join(", ");
}

/** Returns what the journal records of a comparison: counts and keyed digests. */
export function comparisonFacts(comparison: Comparison): Facts<CompareStep> {
  const { notCompared, counts } = comparison;
  return {
    equal: comparison.equal,
    decrypted: comparison.decrypted,
    newer: comparison.newer.length,
    changed: comparison.changed.length,
    added: comparison.added.length,
    lost: comparison.lost.length,
    regressed: comparison.regressed.length,
    excused: comparison.excused.length,
    entriesNotCompared: notCompared.entries.length,
    mountsNotCompared: notCompared.mounts.length,
    typesNotCompared: notCompared.mounts.length > 0 ? typesOf(notCompared.mounts) : undefined,
    tokensBefore: counts.tokens.before,
    tokensAfter: counts.tokens.after,
    leasesBefore: counts.leases.before,
    leasesAfter: counts.leases.after,
    sameDigest: comparison.sameDigest,
    digestBefore: comparison.digestBefore,
    digestAfter: comparison.digestAfter,
  };
}
