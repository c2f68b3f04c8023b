// Asks a server whether its mounts work, and decides which of them the migration has broken. The content of such a mount
// has arrived, so no comparison of items shows that its plugin is missing.
import type { EveryStep } from "../cluster/stepFacts.ts";
import { shownId } from "../openbao/inventory/compareInventory.ts";
import { Digester } from "../openbao/inventory/digester.ts";
import type { Inventory } from "../openbao/inventory/entries.ts";
import { inventoryKey, loadInventory } from "../openbao/inventory/inventoryStore.ts";
import { probeMounts, type ProbedMount } from "../openbao/inventory/probeMounts.ts";
import { windowFor } from "../openbao/inventory/readWindow.ts";
import { logProgress, type StepContext } from "../run/step.ts";
import { askLeader } from "../server/askLeader.ts";
import { amount } from "../text/text.ts";
import { brokenMountsRefusal, describeMounts, type BrokenMount } from "./mountRefusal.ts";
import { readState } from "../run/state/readState.ts";

/** What the mounts of one server have answered while it was active. */
export interface MountAnswers {
  readonly pod: string;
  readonly mounts: readonly ProbedMount[];
}

export async function askMounts(ctx: StepContext, pod: string): Promise<MountAnswers> {
  const [token, window] = await Promise.all([ctx.token(), windowFor(ctx.kube, ctx.input.namespace, pod)]);
  const pacing = {
    limitSeconds: ctx.input.copyTimeoutSeconds,
    log: (message: string) => logProgress(ctx, message),
  };
  return { pod, mounts: await probeMounts(ctx.bao(pod), token, { window, pacing }) };
}

export function askLeaderMounts(ctx: StepContext, pods: readonly string[]): Promise<MountAnswers> {
  return askLeader(ctx, pods, (leader) => askMounts(ctx, leader));
}

/** Returns the record that an inventory keeps of these answers. */
export function mountsNotWorking({ mounts }: MountAnswers): NonNullable<Inventory["mountsNotWorking"]> {
  return Object.fromEntries(
    mounts.flatMap(({ name, state }) => (state === "dead" || state === "unknown" ? [[name, state]] : [])),
  );
}

export interface MountVerdict {
  /** The dead mounts that have worked before, unless the user has accepted them. */
  readonly broken: readonly BrokenMount[];
  /** Warnings about the mounts of which the present or the earlier state is not known. */
  readonly warnings: readonly string[];
}

/**
 * A mount has worked before if the inventory says so, if it works on the previous leader, or if an earlier run has found
 * it broken. Only the last two apply to a migration whose inventory an earlier release has taken.
 */
export async function judgeMounts(
  ctx: StepContext<"accepted">,
  { pod, mounts }: MountAnswers,
  previous?: MountAnswers,
): Promise<MountVerdict> {
  const failing = mounts.filter(({ state }) => state === "dead" || state === "unknown");
  if (failing.length === 0) return { broken: [], warnings: [] };
  const { kube, input } = ctx;
  const [inventory, key, migration] = await Promise.all([
    loadInventory(ctx, input.method.comparedWith),
    inventoryKey(kube, input.namespace),
    readState(ctx),
  ]);
  const digester = new Digester(key);
  const listed = new Set(inventory?.entries.map(({ id }) => id));
  const refused = migration.step(["failover-drill", "compare-restarted"]).refusals;
  const foundBroken = new Set(refused.flatMap(({ observed }) => (observed as EveryStep).deadMounts ?? []));
  const working = new Set(previous?.mounts.flatMap(({ name, state }) => (state === "works" ? name : [])));
  const [broken, deadSinceUnknown, silent]: [BrokenMount[], BrokenMount[], BrokenMount[]] = [[], [], []];
  for (const mount of failing) {
    const fullId = digester.entryId(mount);
    const id = shownId({ id: fullId });
    const record = listed.has(fullId) ? inventory?.mountsNotWorking : undefined;
    const before = record && (record[mount.name] ?? "works");
    const hasWorked = before === "works" || working.has(mount.name) || foundBroken.has(id);
    if (input.accepted?.includes(id) === true || (before === "dead" && !hasWorked)) continue;
    (mount.state === "unknown" ? silent : hasWorked ? broken : deadSinceUnknown).push({ ...mount, id });
  }
  const warn = (some: readonly BrokenMount[], what: string): string[] =>
    some.length === 0
      ? []
      : [`warning: ${pod} has ${amount(some.length, "mount")} ${what} (${describeMounts(some)}) [F71]`];
  return {
    broken,
    warnings: [
      ...warn(
        deadSinceUnknown,
        "whose plugin does not run. It is not known whether it ran before the cutover",
      ),
      ...warn(silent, "that gave no clear answer. Test each with a client before you go on"),
    ],
  };
}

/** @throws Refused if a mount that has worked before is dead on the present leader (F71) */
export async function requireWorkingLeader(
  ctx: StepContext<"accepted">,
  pods: readonly string[],
): Promise<MountAnswers & Pick<MountVerdict, "warnings">> {
  const answers = await askLeaderMounts(ctx, pods);
  const { broken, warnings } = await judgeMounts(ctx, answers);
  if (broken.length > 0) throw await brokenMountsRefusal(ctx, { pod: answers.pod, broken });
  return { ...answers, warnings };
}
