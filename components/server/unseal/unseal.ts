// Unseals a sealed server with whichever unseal method applies: the key Secret or key file, the key
// holders or auto-unseal (see openbao/keys/unsealMethod.ts).
import { recordedUnsealMethod, unsealMethodOf, type UnsealMethod } from "../../openbao/keys/unsealMethod.ts";
import { sealStatusIfUp, type SealStatus } from "../../openbao/openBaoStatus.ts";
import type { UnsealKey } from "../../openbao/keys/keySecret.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { untilServer, quoteLogOnTimeout } from "../crashLog.ts";
import { untilKeyHoldersUnseal, type ServerInJob } from "./keyHolders.ts";
import { provenKey, testKeyAfterKeyHolders, unsealByHand } from "./provenKey.ts";
import { sendUnsealKey, unsealPod } from "./giveKey.ts";
import { setConfig } from "../../config/commands.ts";
import { adviseOnTimeout } from "../../run/until.ts";
import type { Remedy } from "../../config/remedy.ts";
import { keyPlace } from "../../openbao/keys/keySource.ts";
import { readState } from "../../run/state/readState.ts";

/** What a server logs every five seconds while its auto-unseal fails. */
const AUTO_UNSEAL_FAILED = /failed to unseal core|error unsealing core/;

export interface UnsealOptions {
  /**
   * Reads the unseal key, if the key Secret is the unseal method. @default reads the key Secret and checks
   * that the key is the tested one
   */
  readonly key?: () => Promise<UnsealKey>;
  /** How many seconds to wait before resending a key that was not rejected. @default 0 */
  readonly againAfter?: number;
}

/**
 * Waits until the sealed server in `pod` is unsealed. If the key Secret is the unseal method, it sends the
 * key itself.
 * @param status the server's current seal status
 * @throws Refused if the key is wrong, or KubeError with reason Timeout. The data is intact in both cases
 */
export async function ensureUnsealed(
  ctx: StepContext,
  pod: string,
  status: SealStatus,
  { key = () => provenKey(ctx, unsealByHand(ctx, pod)), againAfter = 0 }: UnsealOptions = {},
): Promise<void> {
  switch (unsealMethodOf(ctx.input.unseal, status)) {
    case "itself":
      return untilAutoUnsealed(ctx, pod, status);
    case "people":
      return untilKeyHoldersUnseal(ctx, pod);
    case "secret":
      return unsealPod(ctx, pod, {
        key: requireEnoughShares(ctx, pod, status, await key()),
        againAfter,
        ...(status.migrating && { migrate: true }),
      });
  }
}

/**
 * Sends the unseal key to a test server, or asks the key holders for their key shares. The caller must then
 * wait until the server is active.
 * @throws UnexpectedReply if the server rejects the key
 */
export async function unsealInJob(
  ctx: StepContext,
  pod: string,
  status: SealStatus,
  { key, ...server }: ServerInJob & { readonly key: () => Promise<UnsealKey> },
): Promise<void> {
  const unsealMethod = unsealMethodOf(ctx.input.unseal, status);
  if (unsealMethod === "people") await untilKeyHoldersUnseal(ctx, pod, server);
  if (unsealMethod === "secret")
    await sendUnsealKey(ctx.bao(pod), requireEnoughShares(ctx, pod, status, await key()));
}

/**
 * If the key Secret unseals the servers, checks that its key has not changed since it was tested.
 * @param rekeyed the instructions for the case that the key has changed because the store was rekeyed
 * @returns the unseal method
 * @throws Refused if the key has changed (F26)
 */
export async function assertProven(ctx: StepContext, rekeyed?: Remedy): Promise<UnsealMethod> {
  const unsealMethod = await readUnsealMethod(ctx);
  if (unsealMethod === "secret") await Promise.all([provenKey(ctx, rekeyed), testKeyAfterKeyHolders(ctx)]);
  return unsealMethod;
}

/**
 * Returns the current unseal method. It is derived from the seal status of openbao-0, or from the journal if
 * openbao-0 is down.
 */
export async function readUnsealMethod(ctx: StepContext): Promise<UnsealMethod> {
  const status = await sealStatusIfUp(ctx.bao(`${ctx.input.release}-0`));
  if (status !== undefined) return unsealMethodOf(ctx.input.unseal, status);
  return recordedUnsealMethod(ctx.input.unseal, await readState(ctx));
}

/**
 * Returns `key` if it has enough key shares for the server's threshold.
 * @throws Refused if the key Secret or the key file has too few key shares
 */
export function requireEnoughShares(
  ctx: StepContext,
  pod: string,
  { threshold }: SealStatus,
  key: UnsealKey,
): UnsealKey {
  const { length } = key.shares ?? [key.unsealKey];
  if (length >= threshold) return key;
  if (ctx.input.keyFile !== undefined)
    throw new Refused(
      `${pod} needs ${threshold} key shares, but ${keyPlace(ctx.input)} has ${length}`,
      "F24",
      ["Add the missing key shares to that file."],
    );
  throw new Refused(
    `${pod} needs ${threshold} key shares, but the config names ${length} in the key Secret`,
    "F24",
    [
      "List more key shares in openbao-migration:keySecret.unsealKey, or let the key holders type them:",
      setConfig({ unseal: "people" }),
    ],
  );
}

async function untilAutoUnsealed(ctx: StepContext, pod: string, { type }: SealStatus): Promise<void> {
  const what = `${pod} to unseal itself with its ${type} seal`;
  const poll = async () => {
    const status = await sealStatusIfUp(ctx.bao(pod));
    return status?.sealed === false ? { value: true } : { seen: status ? "still sealed" : "no answer" };
  };
  await untilServer(ctx, pod, what, ctx.input.podTimeoutSeconds, poll)
    .catch(adviseOnTimeout("The store is intact. Make sure that the server can reach the seal's key."))
    .catch(quoteLogOnTimeout(ctx, pod, AUTO_UNSEAL_FAILED));
}
