// Before: the servers run on Raft, and one is active.
// After: a Raft snapshot lies on this machine. A shut-in server has restored it, was opened with the user's seal, and had
// what the real one had before and after the snapshot.
import type { V1StatefulSet } from "@kubernetes/client-node";
import { rename, rm } from "node:fs/promises";
import type { KubeObject } from "../../cluster/kubeObject";
import { statefulSetsPath } from "../../cluster/paths";
import { howToAllow, mayDo, SNAPSHOT } from "../../openbao/hardenNeeds";
import {
  compareInventory,
  differenceNames,
  TOKENS,
  type CompareOptions,
  type Difference,
} from "../../openbao/inventory/compareInventory";
import type { Inventory } from "../../openbao/inventory/entries";
import { isSecret, takeInventory } from "../../openbao/inventory/inventory";
import { inventoryKey } from "../../openbao/inventory/inventoryStore";
import { mountsOfCopy } from "../../openbao/passiveEngines";
import { saveSnapshot } from "../../openbao/snapshot/snapshotTransfer";
import { provedByAct, Refused, type Facts, type Step, type StepContext } from "../../run/step";
import { runDrill } from "../../server/drillRun";
import { activePod, answeredStatus, podNames } from "../../server/serverState";
import { HOW_TO_ACCEPT, takeFromLeader } from "../inventorySteps";
import { keepFile, observeKept } from "../keptFile";
import { writeNames } from "../namesFile";
import { amount } from "../../cluster/text";

/** The copy has none: it must write no audit log. */
const AUDIT = "sys/audit";
const SHOWN = 10;

export const snapshotDrill: Step<"snapshot-drill", Facts<"snapshot-drill">> = {
  id: "snapshot-drill",
  observe: (ctx) => observeKept(ctx, "snapshot-drill"),
  act: saveProvedSnapshot,
  verify: provedByAct,
};

/** Saves a snapshot as the input's file, and proves it. If the drill fails, the snapshot stays under the name of its draft. */
export async function saveProvedSnapshot(ctx: StepContext): Promise<Facts<"snapshot-drill">> {
  const facts = await keepFile(ctx, async (draft) => {
    const { kube, input } = ctx;
    const pods = podNames(
      await kube.get<V1StatefulSet & KubeObject>(`${statefulSetsPath(input.namespace)}/${input.release}`),
    );
    const token = await ctx.token();
    if (!(await mayDo(ctx.bao(await raftLeader(ctx, pods)), token, SNAPSHOT)))
      throw new Refused(
        `the token has ended, or may not take a snapshot. Use a living one, or ${howToAllow(SNAPSHOT)}`,
        "F27",
      );
    const before = await takeFromLeader(ctx, pods);
    const beside = await raftLeader(ctx, pods);
    const { quiet, asleep } = await mountsOfCopy(ctx.bao(beside), token);
    // The draft of an earlier run may be the only snapshot: it stays until this one is whole.
    const fresh = `${draft}.new`;
    await rm(fresh, { force: true });
    const { sha256, bytes, index } = await saveSnapshot(
      ctx.bao(beside),
      token,
      fresh,
      input.copyTimeoutSeconds * 1000,
    );
    await rename(fresh, draft);
    ctx.log(`the snapshot is in "${draft}" until a shut-in server has restored it`);
    const hmacKey = await inventoryKey(kube, input.namespace);
    const copy = await runDrill(ctx, {
      file: draft,
      beside,
      quiet,
      read: (bao) => takeInventory(bao, token, { hmacKey, before }),
    });
    const allowed = { volatile: [...input.volatile, ...asleep, TOKENS, AUDIT], accepted: input.accepted };
    const counts = await compareCopy(
      ctx,
      { before, copy, after: () => takeFromLeader(ctx, pods, before) },
      allowed,
    );
    return { sha256, bytes, index, ...counts };
  });
  const rest =
    facts.notCompared === 0
      ? ""
      : `; ${facts.notCompared} were not compared, since clients changed them or a shut-in server cannot show them`;
  ctx.log(
    `"${facts.file}" is proved: restored, opened with your seal, and ${facts.equal} entries are equal${rest}`,
  );
  return facts;
}

/** @throws Refused without an active node on Raft */
async function raftLeader(ctx: StepContext, pods: readonly string[]): Promise<string> {
  const [only] = pods;
  if (only !== undefined && pods.length === 1 && (await answeredStatus(ctx, only)).storageType === "file") {
    throw new Refused(
      `${only} is on file storage, which has no snapshots. Stage backup saves that, with: pulumi config set --path openbao-migration:backup.file FILE`,
      "H2",
    );
  }
  const leader = await activePod(ctx, pods);
  if (leader !== undefined) return leader;
  throw new Refused(
    "no server is active, and only an active one gives a snapshot. Unseal the servers, then run again",
    "I23",
  );
}

/** The real server before the snapshot, the copy, and a way to read the real server again. */
export interface Readings {
  readonly before: Inventory;
  readonly copy: Inventory;
  readonly after: () => Promise<Inventory>;
}

/**
 * What the real server had both before and after the snapshot must be on the copy. A setting that is there, but reads
 * differently, is only counted: it may tell of a network that the copy lacks.
 * @throws Refused (hazard F28)
 */
export async function compareCopy(
  ctx: StepContext,
  { before, copy, after }: Readings,
  allowed: CompareOptions,
): Promise<{ equal: number; notCompared: number }> {
  const { equal, lost, regressed, changed } = compareInventory(before, copy, allowed);
  const isContent = (one: Difference) => isSecret(one) || one.kind === "transit-key";
  let wrong = [...lost, ...[...regressed, ...changed].filter(isContent)];
  if (wrong.length > 0) {
    const live = compareInventory(before, await after(), allowed);
    const written = new Set(
      [...live.lost, ...live.regressed, ...live.changed, ...live.newer].map(({ id }) => id),
    );
    wrong = wrong.filter(({ id }) => !written.has(id));
  }
  if (wrong.length === 0) return { equal, notCompared: before.entries.length - equal };
  writeNames(ctx, () => differenceNames(before, copy, allowed));
  const shown = wrong.slice(0, SHOWN).map(({ kind, id, why }) => `${kind} entry ${id}: ${why}`);
  throw new Refused(
    `the snapshot is not proved: its restore had ${amount(wrong.length, "entry")} of the real server missing or different (${shown.join("; ")}). ` +
      `The servers were not touched. Run again. ${HOW_TO_ACCEPT} clients delete and write again go into inventory.accepted`,
    "F28",
  );
}

export default snapshotDrill;
