// Before: the key Secret contains the key that unseals the servers.
// After: a new key unseals the servers, and each key holder has a share of it. The point of no return is
// reached when enough key holders have entered their new shares. Until then only the old key unseals the
// servers, and an interrupted run leaves nothing to repair.
import { resolve } from "node:path";
import type { OpenBao } from "../../openbao/openBaoClient.ts";
import { sealStatus } from "../../openbao/openBaoStatus.ts";
import { readPgpKeys, type PgpKey } from "../../openbao/keys/pgpKeys.ts";
import {
  pendingRotation,
  rotateKey,
  verificationOf,
  type Verification,
} from "../../openbao/keys/rotation.ts";
import { allowChecks, endChecks, newCheckToken } from "../../openbao/keys/shareCheck.ts";
import { Refused, type Facts, type Step, type StepContext, type Observation } from "../../run/step.ts";
import { untilServer } from "../../server/crashLog.ts";
import { keyHolderRequest } from "../../server/unseal/keyHolders.ts";
import { leaderPod, requireLeader } from "../../server/leader.ts";
import { renewInventory } from "./hardenInventory.ts";
import { readShareFile, writeShares } from "./shareFile.ts";
import { readStoredRootToken } from "./storedToken.ts";
import { podUids, findPod } from "../../server/serverPods.ts";
import { adviseOnTimeout } from "../../run/until.ts";
import { formatShareCount } from "../../run/stepEvents.ts";
import type { Concealed, Credential } from "../../openbao/keys/concealed.ts";
import { addRightKey } from "../../openbao/keys/keySource.ts";
import { resultOf, readState } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "harden-shares": { file: "hardenShares"; facts: { shares: number; needed: number } };
  }
}

/** The delay between two polls. It is long, because the key holders type their shares by hand. */
const POLL_MS = 1000;

const READS = ["strict", "harden"] as const;

export const hardenShares: Step<"harden-shares", typeof READS> = {
  id: "harden-shares",
  reads: READS,

  async observe(ctx): Promise<Observation<"harden-shares">> {
    const counts = await readShareCounts(ctx);
    if (isWanted(ctx, counts) && (await resultOf(ctx, "harden-shares")) !== undefined)
      return { state: "done", observed: counts };
    // Replacing the old key requires that key, so fail early if it cannot be read.
    await ctx.keys();
    return { state: "todo", observed: counts };
  },

  async act(ctx) {
    const { keys, needed, file } = readWantedShares(ctx);
    // The list of OpenBao's content, which is compared after the change, must not be taken again once the new
    // key shares are in effect.
    if (!isWanted(ctx, await readShareCounts(ctx))) await renewInventory(ctx);
    const end = Date.now() + ctx.input.unsealTimeoutSeconds * 1000;
    const rootToken = (await readStoredRootToken(ctx)) ?? (await ctx.token());
    const first = ctx.bao(await requireLeader(ctx));
    // Reuse the token from the file of an earlier run, because the key holders may already have received it.
    const check = readShareFile(file).token ?? newCheckToken();
    await allowChecks(first, rootToken, check, ctx.input.unsealTimeoutSeconds + 60);
    for (;;) {
      const leader = await requireLeader(ctx);
      const bao = ctx.bao(leader);
      if (!(await isHandedOut(bao, rootToken, { keys, needed, file, check }))) {
        const { unsealKey, shares: oldShares = [unsealKey] } = await ctx.keys();
        const newShares = await rotateKey(bao, rootToken, { keys, needed, oldShares });
        if (newShares === undefined) break;
        writeShares(file, keys, newShares, check);
        ctx.log(
          `"${file}" has a section for each of the ${keys.length} key holders, with a token and a new key share that is encrypted for that person. Give each key holder their section; it replaces any that they received earlier. The old key still unseals the servers until ${needed} key holders have entered their new key shares`,
        );
      }
      await waitForVerification(ctx, leader, rootToken, end);
    }
    await endChecks(ctx.bao(await requireLeader(ctx)), rootToken, check);
  },

  async verify(ctx): Promise<Facts<"harden-shares">> {
    const counts = await readShareCounts(ctx);
    if (isWanted(ctx, counts) && (await wasKeyReplaced(ctx))) return counts;
    throw new Refused(
      `the key in Secret "${ctx.input.keySecret.name}" is not the unseal key of this OpenBao, so no key shares were created. ${addRightKey(ctx.input)}`,
      "F24",
    );
  },
};

interface Shares {
  readonly shares: number;
  readonly needed: number;
}

async function readShareCounts(ctx: StepContext): Promise<Shares> {
  const { shares, threshold } = await sealStatus(ctx.bao(await requireLeader(ctx)));
  return { shares, needed: threshold };
}

function isWanted({ input }: StepContext<"harden">, { shares, needed }: Shares): boolean {
  const wanted = input.harden?.shares;
  return wanted?.pgpKeys.length === shares && wanted.needed === needed;
}

/**
 * Returns true if the numbers of shares have changed since the step began, or if it has handed out new
 * shares. The wanted numbers alone do not show a new key, because the old key may have had them, too.
 */
async function wasKeyReplaced(ctx: StepContext<"harden">): Promise<boolean> {
  const starts = (await readState(ctx)).step("harden-shares").starts;
  if (starts.some(({ observed: { shares = 0, needed = 0 } }) => !isWanted(ctx, { shares, needed })))
    return true;
  return readShareFile(resolve(ctx.input.harden!.shares!.file)).rotation !== undefined;
}

/**
 * Returns true if the leader is already waiting for the verification of the key shares in the file, as it is
 * after a killed run.
 * @param check the token with which the key holders verify their shares
 */
async function isHandedOut(
  leader: OpenBao,
  rootToken: Credential,
  { keys, needed, file, check }: Wanted & { readonly check: Concealed },
): Promise<boolean> {
  const pending = await pendingRotation(leader, rootToken);
  const fingerprints = keys.map(({ fingerprint }) => fingerprint).join();
  const isSame = pending?.needed === needed && pending.fingerprints.join() === fingerprints;
  const inFile = readShareFile(file);
  if (!isSame || pending.nonce !== inFile.rotation || !check.equals(inFile.token)) return false;
  return (await verificationOf(leader, rootToken)) !== undefined;
}

/**
 * Prints the command that the key holders have to type, and waits until the leader no longer has an
 * unverified new key, or another node becomes the leader.
 */
async function waitForVerification(
  ctx: StepContext,
  leader: string,
  rootToken: Credential,
  end: number,
): Promise<void> {
  const verification = keyHolderRequest(ctx, leader, ["operator", "rotate-keys", "-verify"], {
    spec: (await findPod(ctx, leader))?.spec,
    asksToken: true,
  });
  const pods = [...(await podUids(ctx)).keys()];
  let lastReported: Verification | undefined;
  const reportProgress = (now: Verification): string => {
    const request = { target: "new key", received: now.progress, needed: now.needed };
    const seen = formatShareCount(request);
    if (now.progress === lastReported?.progress && now.nonce === lastReported.nonce) return seen;
    const failed = lastReported !== undefined && lastReported.nonce !== now.nonce;
    const wrong = failed
      ? "At least one key share was wrong. Nothing is lost, but all key shares must be entered again. "
      : "";
    lastReported = now;
    ctx.log(
      `waiting for the key holders to verify the new key: ${seen}. ${wrong}${verification.instructions(end)}`,
      [verification.command],
      {
        type: "key-shares",
        ...request,
        wasReset: failed,
      },
    );
    return seen;
  };
  const what = "the key holders to verify their new key shares";
  const seconds = Math.max(1, (end - Date.now()) / 1000);
  const poll = async () => {
    const now = await leaderPod(ctx, pods);
    if (now === undefined) return { seen: "no leader" };
    const verification = now === leader ? await verificationOf(ctx.bao(leader), rootToken) : undefined;
    return verification === undefined ? { value: true } : { seen: reportProgress(verification) };
  };
  await untilServer(ctx, leader, what, seconds, poll, POLL_MS).catch(
    adviseOnTimeout("The old key still unseals the servers. Gather enough key holders for the next run."),
  );
}

interface Wanted {
  readonly keys: readonly PgpKey[];
  readonly needed: number;
  readonly file: string;
}

/**
 * Reads the key holders' PGP keys and the other settings of `harden.shares`.
 * @throws Refused if a PGP key has become unusable since the preview
 */
function readWantedShares({ input }: StepContext<"harden">): Wanted {
  const { pgpKeys, needed, file } = input.harden!.shares!;
  const { keys, faults } = readPgpKeys(pgpKeys);
  const [fault] = faults;
  if (fault === undefined) return { keys, needed, file: resolve(file) };
  throw new Refused(
    `openbao-migration:harden.shares.pgpKeys[${fault.at}] is ${fault.found}, expected ${fault.expected}. The old key still unseals the servers`,
    "F62",
  );
}
