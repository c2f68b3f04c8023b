// Before: the servers run on Raft, and one is active.
// After: a Raft snapshot is saved on this machine. An isolated test server has restored it and was unsealed
// with the user's seal. That server had all the content that the real server had both before and after the
// snapshot.
import { rename, rm } from "node:fs/promises";
import { hasPermission, SNAPSHOT, allowRemedy } from "../../openbao/hardenNeeds";
import { describeDifferences, differences, NOT_ON_COPIES } from "../../openbao/inventory/compareCopies";
import {
  compareInventory,
  differenceNames,
  shownId,
  type CompareOptions,
  type Difference,
} from "../../openbao/inventory/compareInventory";
import type { Inventory } from "../../openbao/inventory/entries";
import { isSecret, takeInventory } from "../../openbao/inventory/inventory";
import { inventoryKey } from "../../openbao/inventory/inventoryStore";
import { workingMounts } from "../../openbao/deadMounts";
import { listMounts, mountsOfCopy, type Mount } from "../../openbao/passiveEngines";
import { saveSnapshot } from "../../openbao/snapshot/snapshotTransfer";
import {
  verifiedByAct,
  Refused,
  type Facts,
  type Step,
  type ContextOf,
  type StepContext,
} from "../../run/step";
import { concludeComparison } from "../../run/comparisonLine";
import { runDrill } from "../../server/drillRun";
import { leaderAfterElection } from "../../server/leader";
import { waitForSealStatus } from "../../server/serverWaits";
import { podNames } from "../../server/serverState";
import { HOW_TO_ACCEPT, toleratesClients } from "../comparisonVerdict";
import { takeInventoryFromLeader } from "../inventorySteps";
import { writeBackupFile, observeBackupFile } from "../localBackupFile";
import { writeNames } from "../namesFile";
import { amount, clean } from "../../text/text";
import { docsPath, setConfig } from "../../config/commands";
import { windowFor } from "../../openbao/inventory/readWindow";
import { MESSAGE, NOTE } from "../../run/stepEvents";
import { readStatefulSet } from "../../server/serverPods";

declare module "../../cluster/stepFacts" {
  interface StepRegistry {
    "snapshot-drill": { file: "snapshotDrill"; facts: Drill };
  }
}

/** How many items clients may have deleted at the moment of the snapshot, and then restored with the same content. */
const MAX_RECREATED = 4;

const READS = ["volatile", "accepted", "strict", "namesFile", "trial", "snapshotFile"] as const;
type Context = ContextOf<typeof READS>;

export const snapshotDrill: Step<"snapshot-drill", typeof READS, Facts<"snapshot-drill">> = {
  id: "snapshot-drill",
  reads: READS,
  observe: (ctx) => observeBackupFile(ctx, "snapshot-drill", ctx.input.snapshotFile),
  act: (ctx) => saveVerifiedSnapshot(ctx),
  verify: verifiedByAct,
};

/**
 * Saves a snapshot to the file that the input names, and verifies it with a test restore. If that fails, the
 * snapshot is kept under its temporary (draft) name.
 * @param image the container image for the test restore, instead of the server's image
 */
export async function saveVerifiedSnapshot(ctx: Context, image?: string): Promise<Facts<"snapshot-drill">> {
  const facts = await writeBackupFile(ctx, ctx.input.snapshotFile, async (draft) => {
    const { kube, input } = ctx;
    const pods = podNames(await readStatefulSet(ctx));
    const token = await ctx.token();
    if (!(await hasPermission(ctx.bao(await raftLeader(ctx, pods)), token, SNAPSHOT)))
      throw new Refused("the token has expired, or lacks the permission to take a snapshot", "F27", [
        "If it has expired, use a valid token.",
        ...allowRemedy(SNAPSHOT),
      ]);
    const before = await takeInventoryFromLeader(ctx, pods);
    const leader = await raftLeader(ctx, pods);
    const { quiet, asleep } = await mountsOfCopy(ctx.bao(leader), token);
    // The draft file of an earlier run may be the only snapshot, so it is replaced only when the new one is
    // complete.
    const fresh = `${draft}.new`;
    await rm(fresh, { force: true });
    const { sha256, bytes, index } = await saveSnapshot(
      ctx.bao(leader),
      token,
      fresh,
      input.copyTimeoutSeconds * 1000,
    );
    await rename(fresh, draft);
    ctx.log(`the snapshot is in "${draft}" until an isolated test server has restored it`, [], NOTE);
    const hmacKey = await inventoryKey(kube, input.namespace);
    // A mount that already fails on the real server proves nothing about another image.
    const real = ctx.bao(leader);
    const mounts = image === undefined ? [] : await workingMounts(real, token, await listMounts(real, token));
    const copy = await runDrill(ctx, {
      snapshotFile: draft,
      leader,
      includedMounts: quiet,
      image,
      async read(bao) {
        const working = new Set(await workingMounts(bao, token, mounts));
        refuseDeadMounts(mounts.filter((mount) => !working.has(mount)));
        const window = await windowFor(kube, input.namespace, bao.where);
        return takeInventory(bao, token, { hmacKey, window, before, addedByName: true });
      },
    });
    const allowed = {
      volatile: [...input.volatile, ...asleep, ...NOT_ON_COPIES],
      accepted: input.accepted,
      inUse: await toleratesClients(ctx),
    };
    const counts = await compareCopy(
      ctx,
      { before, copy, after: () => takeInventoryFromLeader(ctx, pods, before) },
      allowed,
    );
    return { sha256, bytes, index, ...counts, ...(image !== undefined && { image }) };
  });
  const rest =
    facts.notCompared === 0
      ? ""
      : `; ${facts.notCompared} were not compared, because clients changed them or the isolated test server cannot read them`;
  ctx.log(
    `"${facts.file}" is verified: it was restored and unsealed with your seal, and ${facts.equal} items are equal${rest}`,
    [],
    rest === "" ? NOTE : MESSAGE,
  );
  concludeComparison(ctx, facts, { basis: "in the snapshot" });
  return facts;
}

/**
 * Throws `Refused` if any mount failed to start on the test server. The message may name the mounts, because
 * only the `snapshot` command shows it, on the user's own terminal.
 */
export function refuseDeadMounts(dead: readonly Mount[]): void {
  if (dead.length === 0) return;
  const names = dead.map(({ path, type }) => `${clean(path)} (type ${clean(type)})`).join(", ");
  throw new Refused(`${amount(dead.length, "mount")} failed to start: ${names}`, "F71", [
    `The image lacks the plugin, or cannot run it. OpenBao 2.7 no longer has LDAP, Kerberos and RADIUS built in. Install the plugin, or disable the mount if nobody uses it, and try again: see ${docsPath("day-after.md#upgrade-openbao")}.`,
  ]);
}

/**
 * Returns the pod of the active Raft node.
 * @throws Refused if there is none, or if the server runs on file storage
 */
async function raftLeader(ctx: StepContext, pods: readonly string[]): Promise<string> {
  const [only] = pods;
  if (
    only !== undefined &&
    pods.length === 1 &&
    (await waitForSealStatus(ctx, only)).storageType === "file"
  ) {
    throw new Refused(`${only} is on file storage, which has no snapshots`, "H2", [
      "Stage backup can save the file storage into a file instead:",
      setConfig({ "backup.file": "openbao-backup.tar.gz" }),
    ]);
  }
  const leader = await leaderAfterElection(ctx, pods);
  if (leader !== undefined) return leader;
  throw new Refused(
    "no server is active, and only the active server can take a snapshot. Unseal the servers",
    "F43",
  );
}

/**
 * The content inventories of the real server before the snapshot and of the restored copy, and a function
 * that takes a new inventory of the real server.
 */
export interface Readings {
  readonly before: Inventory;
  readonly copy: Inventory;
  readonly after: () => Promise<Inventory>;
}

/**
 * Checks that the restored copy has every entry that the real server had, unchanged, both before and after
 * the snapshot. A setting that exists but has a different value is only counted, because the value may depend
 * on network access that the copy lacks. On a server that is in use, a client may have deleted an item just before the
 * snapshot and written it again just after. A few missing items therefore only cause a warning, unless
 * their creation times rule that out.
 * @throws Refused if an entry is missing, or if a secret or transit key differs (F23)
 */
export async function compareCopy(
  ctx: StepContext<"namesFile">,
  { before, copy, after }: Readings,
  allowed: CompareOptions,
): Promise<{ equal: number; notCompared: number; lost: number }> {
  const strictly = { ...allowed, inUse: false };
  const { equal, lost, regressed, changed } = compareInventory(before, copy, strictly);
  const isContent = (one: Difference) => isSecret(one) || one.kind === "transit-key";
  const created = creationTimes(before);
  let wrong = [...lost, ...[...regressed, ...changed].filter(isContent)];
  if (wrong.length > 0) {
    const now = await after();
    const live = compareInventory(before, now, strictly);
    const written = new Set([...differences(live), ...live.newer].map(({ id }) => id));
    const createdNow = creationTimes(now);
    wrong = wrong.filter(({ id }) => !written.has(id) && created.get(id) === createdNow.get(id));
  }
  if (wrong.length > 0 && wrong.length <= MAX_RECREATED) {
    const deleted = new Set(compareInventory(before, copy, allowed).deleted?.map(({ id }) => id));
    if (wrong.every(({ id }) => deleted.has(id) && !created.has(id))) {
      writeNames(ctx, () => differenceNames(before, copy, allowed));
      ctx.log(
        `warning: the snapshot lacks ${amount(wrong.length, "item")} that the server had before and after it (${describeDifferences(wrong)}). That is expected if a client deletes items and writes them again. If none does, take another snapshot [F23]`,
      );
      wrong = [];
    }
  }
  if (wrong.length === 0) return { equal, notCompared: before.entries.length - equal, lost: wrong.length };
  concludeComparison(ctx, { equal, lost: wrong.length }, { basis: "in the snapshot" });
  writeNames(ctx, () => differenceNames(before, copy, allowed));
  throw new Refused(
    `the snapshot failed verification: the restored copy has ${amount(wrong.length, "item")} missing or different, compared with the real server (${describeDifferences(wrong)}). ` +
      `The servers were not touched. ${HOW_TO_ACCEPT} clients delete and write again go into inventory.accepted`,
    "F23",
  );
}

function creationTimes({ entries }: Inventory): Map<string, string> {
  return new Map(
    entries.flatMap((entry) => (entry.created === undefined ? [] : [[shownId(entry), entry.created]])),
  );
}
