// Keeps the program from destroying what a Raft leader or a server on PebbleDB has only in its memory: a transit key, or the
// salt of a KV v2 mount. podControl.ts and stepDown.ts call this before they stop such a server or make it step down.
import { docsPath } from "../config/commands.ts";
import { describeMounts, DIFFERENCES_PAGE, sampleOf } from "../openbao/differences/differences.ts";
import { findUnsaltedMounts } from "../openbao/differences/kvSalt.ts";
import {
  describeCachedKeys,
  findCachingMounts,
  STORE_KEYS_FIRST,
  storeListedKeys,
} from "../openbao/differences/unstoredKeys.ts";
import { isLeader, sealStatus, sealStatusIfUp } from "../openbao/openBaoStatus.ts";
import { Refused, type StepContext } from "../run/step.ts";
import { TRANSIT_CACHE_CHECK, UNUSED_KV_CHECK } from "../run/stepInput.ts";
import { isSource, sourceKind } from "../sources/sourceKinds.ts";
import { listMounts } from "../openbao/passiveEngines.ts";

const STORE_AND_WAIVE = [
  ...STORE_KEYS_FIRST,
  `Its last step is a waiver for the check ${TRANSIT_CACHE_CHECK}, with which the run goes on.`,
];

/**
 * Does nothing unless one of the pods is such a server, and is active, so it never prolongs an outage.
 * @throws Refused if the leader has the only copy of a salt, or may have that of a transit key (F118)
 */
export async function protectLeaderMemory(ctx: StepContext, pods: readonly string[]): Promise<void> {
  const leads = await Promise.all(pods.map((pod) => usesTransactions(ctx, pod)));
  const leader = pods.find((_, at) => leads[at]);
  if (leader === undefined) return;
  // PebbleDB has no snapshots, so step key-proof has looked for its salts.
  if (!isSource((await sealStatusIfUp(ctx.bao(leader)))?.storageType)) await refuseUnstoredSalts(ctx, leader);
  await protectTransitKeys(ctx, leader);
}

async function usesTransactions(ctx: StepContext, pod: string): Promise<boolean> {
  try {
    const [leads, { storageType, sealed }] = await Promise.all([
      isLeader(ctx.bao(pod)),
      sealStatus(ctx.bao(pod)),
    ]);
    const kind = sourceKind(storageType);
    return kind === undefined ? leads : kind.isDatabase && !sealed;
  } catch {
    // Nothing can be rescued from a server that does not answer, and a new pod may be its only cure.
    return false;
  }
}

async function protectTransitKeys(ctx: StepContext, leader: string): Promise<void> {
  const { transitCacheWaived: isWaived = false, podTimeoutSeconds, step } = ctx.input;
  // A leader that fails requests may be the very reason for a rollback.
  const mayGoOn = async (): Promise<boolean> =>
    step.startsWith("rollback-") || !(await usesTransactions(ctx, leader));
  const warn = (message: string): void =>
    ctx.log(`Warning: the program could not store the transit keys of ${leader}, if any: ${message}`);
  let mounts: readonly string[];
  try {
    mounts = await findCachingMounts(ctx.bao(leader), await ctx.token(), podTimeoutSeconds);
  } catch (error) {
    const { message } = error as Error;
    if (isWaived || (await mayGoOn())) return warn(message);
    throw new Refused(
      `${leader} was left as the active server, because it is not known whether it caches transit keys: ${message}`,
      "F118",
      ["Run the command again. If the error stays, take the risk as real.", ...STORE_AND_WAIVE],
    );
  }
  if (mounts.length === 0) return;
  const why = `${describeCachedKeys(sampleOf(mounts))}. ${leader} was left as the active server`;
  if (!isWaived) throw new Refused(why, "F118", STORE_AND_WAIVE);
  // A rotation may have failed since the user has stored the keys.
  const [failure] = await storeListedKeys(ctx.bao(leader), await ctx.token(), mounts, podTimeoutSeconds);
  if (failure === undefined) return;
  if (await mayGoOn()) return warn(failure);
  throw new Refused(`${why}, because a key could not be stored: ${failure}`, "F118", [
    `If the status is 403, give the token the rules for soft-delete-restore in ${docsPath("openbao-policy.hcl")}. Then run the command again.`,
    `If another error stays, the log of ${leader} names its cause. To give up what is not stored instead, turn the cache off in the server's config, and delete the pods yourself, one at a time.`,
  ]);
}

async function refuseUnstoredSalts(ctx: StepContext, leader: string): Promise<void> {
  if (ctx.input.unusedKvWaived === true) return;
  let mounts: readonly string[];
  try {
    mounts = await findUnsaltedMounts(ctx.bao(leader), await ctx.token(), ctx.input.podTimeoutSeconds);
  } catch (error) {
    const { message } = error as Error;
    return ctx.log(`Warning: it is not proven that the next leader can read each KV v2 mount: ${message}`);
  }
  if (mounts.length > 0) throw saltRefusal(leader, mounts);
}

/**
 * @param uuids the mounts in which a Job has found the files of KV v2 secrets, but no salt
 * @throws Refused if one of them is a KV v2 mount (F118)
 */
export async function refuseUnsaltedMounts(ctx: StepContext, uuids: readonly string[]): Promise<void> {
  if (ctx.input.unusedKvWaived === true) return;
  const pod = `${ctx.input.release}-0`;
  const mounts = (await listMounts(ctx.bao(pod), await ctx.token()))
    .filter(({ builtIn, storage }) => builtIn === "kv-v2" && uuids.some((uuid) => storage.endsWith(uuid)))
    .map(({ path }) => path);
  if (mounts.length > 0) throw saltRefusal(pod, mounts);
}

function saltRefusal(pod: string, mounts: readonly string[]): Refused {
  return new Refused(
    `no other server could read the secrets of ${describeMounts(sampleOf(mounts))}, because the very first write there has failed. ${pod} was left as the active server`,
    "F118",
    `Do not restart ${pod}. Copy the secrets to a new mount, and disable the old one, as "Rescue a KV v2 mount" in ${docsPath(DIFFERENCES_PAGE)} shows. If this server cannot read them either, an earlier restart or change of leader has lost them. Then disable the mount, or waive the check ${UNUSED_KV_CHECK}.`,
  );
}
