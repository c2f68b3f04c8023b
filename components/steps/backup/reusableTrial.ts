// Decides whether the last trial migration still counts, so that stage cutover need not repeat it.
//
// A trial counts only while the root key, the keyring, the mount tables of all namespaces, the OpenBao
// version, the unseal method, the server's config and its pod template are unchanged. Step key-proof-cutover
// has just read the first four from the store. It must also have tested the files that the server needs now.
// The rest depends on who unseals:
// - Key holders would have to unseal a new copy twice, so their trial counts at any age.
// - With auto-unseal a trial never counts, because only a trial shows that the seal's key is still there.
// - If this program has the key, a trial counts for an hour.
import type { JournalEntry } from "../../cluster/journal.ts";
import { sourceStorage } from "../../openbao/config/serverConfig.ts";
import { Digester } from "../../openbao/inventory/digester.ts";
import { inventoryKey } from "../../openbao/inventory/inventoryStore.ts";
import { newestProof } from "../../openbao/keys/unsealMethod.ts";
import type { Facts, StepContext } from "../../run/step.ts";
import { serverConfig } from "../../server/renderedConfig.ts";
import { readStatefulSet } from "../../server/serverPods.ts";
import { readState } from "../../run/state/readState.ts";
import type { StepEntry, StepRecords } from "../../cluster/stepRecords.ts";

const TRIALS = ["trial", "trial-cutover"] as const;
const SAME = ["store", "mounts", "version"] as const;
const MAX_AGE_MS = 3_600_000;

/**
 * Returns a digest of the server's config and pod template. It is keyed, because the config may contain a
 * credential.
 * @returns undefined if the Helm values for Raft are applied already, because they change both
 */
export async function setupDigest(ctx: StepContext): Promise<string | undefined> {
  const [config, set, key] = await Promise.all([
    serverConfig(ctx),
    readStatefulSet(ctx),
    inventoryKey(ctx.kube, ctx.input.namespace),
  ]);
  if (sourceStorage(config).type === "raft") return undefined;
  return new Digester(key).of("setup", [config, set.spec?.template.spec]);
}

/**
 * Returns the facts of the last trial migration if that trial still counts.
 * @param setup the result of `setupDigest`
 * @param needs the result of `needsDigest`. It is undefined if there is nothing to prove, or if the server is stopped.
 */
export async function reusableTrial(
  { input, journal }: StepContext,
  setup: string | undefined,
  needs?: string,
): Promise<Facts<"trial"> | undefined> {
  const migration = await readState({ journal });
  const last = lastTrial(migration);
  const proof = newestProof(migration);
  if (last === undefined || proof === undefined) return undefined;
  const [tried, now] = [last.observed, proof.observed];
  const isSameStore = SAME.every((fact) => tried[fact] !== undefined && tried[fact] === now[fact]);
  if (!isSameStore || tried.opener !== now.opener || tried.terms !== now.terms) return undefined;
  if (needs !== undefined && tried.needs !== needs) return undefined;
  if (input.unseal === "people" && tried.opener === "people") {
    // An earlier release recorded no setup. That is no reason to ask the key holders again.
    const hasChanged = tried.setup !== undefined && setup !== undefined && tried.setup !== setup;
    return hasChanged ? undefined : tried;
  }
  const isSameSetup = setup !== undefined && tried.setup === setup;
  return tried.opener === undefined && isSameSetup && last.time < proof.time && isRecent(last)
    ? tried
    : undefined;
}

function lastTrial(migration: StepRecords): StepEntry<(typeof TRIALS)[number]> | undefined {
  return migration.step(TRIALS).results.findLast(({ observed }) => observed.reused !== true);
}

function isRecent({ time }: Pick<JournalEntry, "time">): boolean {
  return Math.abs(Date.now() - Date.parse(time)) < MAX_AGE_MS;
}
