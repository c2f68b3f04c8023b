// Before: the Helm values have the new seal, and the old key still unseals the store.
// After: each node has been restarted with the new seal, the standbys first and the former leader last, and
// the store is migrated to that seal. THE POINT OF NO RETURN is reached when a node with the new seal becomes
// the leader, because it then encrypts the store's root key with that seal. This happens when the old leader
// steps down, or earlier if it fails. Until then, restoring the old values and restarting undoes everything.
import { sealStatusIfUp, type SealStatus } from "../../openbao/openBaoStatus.ts";
import { Refused, type Step, type StepContext, type Facts, type Observation } from "../../run/step.ts";
import { rollingRestart } from "../../server/restartInTurn.ts";
import { leaderPod } from "../../server/leader.ts";
import { renewInventory } from "./hardenInventory.ts";
import { assertHardenedValues } from "./sealValues.ts";
import { podUids } from "../../server/serverPods.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "seal-migration": { file: "sealMigration"; facts: { seals: Readonly<Record<string, string>> } };
  }
}

const READS = ["strict", "nextPodWaived", "nextStartWaived", "harden"] as const;

export const sealMigration: Step<"seal-migration", typeof READS> = {
  id: "seal-migration",
  reads: READS,

  async observe(ctx): Promise<Observation<"seal-migration">> {
    await assertHardenedValues(ctx);
    const seals = await readSeals(ctx);
    return { state: isMigrated(seals) ? "done" : "todo", observed: { seals: describeSeals(seals) } };
  },

  async act(ctx) {
    if (await leadsWithOldSeal(ctx)) await renewInventory(ctx);
    await rollingRestart(ctx, async () => {
      // Check before each restart: if somebody has reverted the Helm values, the next server would start
      // without its seal.
      await assertHardenedValues(ctx);
      const due = [...(await readSeals(ctx))].filter(([, seal]) => !hasNewSeal(seal)).map(([pod]) => pod);
      // From OpenBao 2.5 on, a standby with another seal than the store's fails the chart's readiness probe, and a StatefulSet
      // creates no pod while one with a lower ordinal is not ready. So the order depends on which seal the store has.
      return (await leadsWithOldSeal(ctx)) ? due.sort().reverse() : due.sort();
    });
  },

  async verify(ctx): Promise<Facts<"seal-migration">> {
    const seals = await readSeals(ctx);
    if (isMigrated(seals)) return { seals: describeSeals(seals) };
    throw new Refused(
      `the servers do not all have the new seal: ${JSON.stringify(describeSeals(seals))}. The leader's log shows the reason`,
      "I45",
    );
  },
};

/** The seal status of each pod, by pod name. It is undefined for a pod that does not respond. */
type Seals = ReadonlyMap<string, SealStatus | undefined>;

async function readSeals(ctx: StepContext): Promise<Seals> {
  const pods = [...(await podUids(ctx)).keys()];
  return new Map(
    await Promise.all(pods.map(async (pod) => [pod, await sealStatusIfUp(ctx.bao(pod))] as const)),
  );
}

/**
 * Returns true for any seal other than Shamir. The type cannot be compared with the seal stanza's label: a
 * server reports seal "Transit" as transit, and a plugin chooses its own type name.
 */
function hasNewSeal(seal: SealStatus | undefined): boolean {
  return seal !== undefined && seal.type !== "shamir";
}

/**
 * Returns true if the leader still uses the Shamir seal. Returns false if there is no leader, so that the
 * nodes that an interrupted run left sealed are unsealed first.
 */
async function leadsWithOldSeal(ctx: StepContext): Promise<boolean> {
  const seals = await readSeals(ctx);
  const leader = await leaderPod(ctx, [...seals.keys()]);
  const seal = leader === undefined ? undefined : seals.get(leader);
  return seal !== undefined && !hasNewSeal(seal);
}

/** Returns true if every server is unsealed with the new seal, and the seal migration is complete. */
function isMigrated(seals: Seals): boolean {
  const isReady = (seal: SealStatus | undefined) =>
    seal !== undefined &&
    hasNewSeal(seal) &&
    !seal.sealed &&
    seal.migrating !== true &&
    seal.betweenSeals !== true;
  return seals.size > 0 && [...seals.values()].every(isReady);
}

function describeSeals(seals: Seals): Record<string, string> {
  const describeSeal = (seal: SealStatus | undefined) => {
    if (seal === undefined) return "no answer";
    const pending = seal.migrating === true || seal.betweenSeals === true;
    return `${seal.type}${seal.sealed ? ", sealed" : ""}${pending ? ", not in the store yet" : ""}`;
  };
  return Object.fromEntries([...seals].map(([pod, seal]) => [pod, describeSeal(seal)]));
}
