import { setTimeout as delay } from "node:timers/promises";
import { readClaim, takeClaim, updateClaim, type InitClaim } from "./initClaim.ts";
import { SavedInFallbackSecret } from "./keys/keySecretWriter.ts";
import type { KubeClient } from "../cluster/kubeClient.ts";
import type { OwnedLease } from "../cluster/lease.ts";
import { mutatingOpenBao, OpenBaoUnreachable, type OpenBao } from "./openBaoClient.ts";
import { record, sealStatus, settledStatus, unexpected } from "./openBaoStatus.ts";
import type { InitKeys } from "./keys/keySecret.ts";
import { conceal } from "./keys/concealed.ts";

const INIT_TIMEOUT_MS = 60_000;
/** How long to wait for the server to respond again after the response to the init request was lost. */
const SETTLE_SECONDS = 60;
const POLL_MS = 250;
/**
 * Matches OpenBao's error for a store that was already initialised. The status code 400 alone does not
 * identify this case.
 */
const ALREADY_INITIALISED = /already initiali[sz]ed/i;

/**
 * Thrown when this run must not initialise the store, or did not receive the keys of the store that it
 * initialised. No data is lost.
 */
export class InitHeld extends Error {
  override readonly name = "InitHeld";
  readonly hazard: "F13" | "F15" | "F51" | "F57";
  constructor(message: string, hazard: "F13" | "F15" | "F51" | "F57") {
    super(message);
    this.hazard = hazard;
  }
}

export interface InitPlace {
  readonly kube: KubeClient;
  /** Records the outcome even if the Lease is lost by then, because the new keys exist only in memory (F15). @default kube */
  readonly recorder?: KubeClient;
  readonly namespace: string;
  readonly lease: OwnedLease;
  /**
   * The name of the pod to initialise. The request goes directly to this pod, never through a Service.
   */
  readonly pod: string;
  readonly bao: OpenBao;
  /**
   * How many seconds to keep checking whether the store was initialised after a lost response. The server
   * finishes the request even if the client has disconnected.
   */
  readonly doubtSeconds: number;
}

/**
 * Initialises an empty store at most once. It records in a ConfigMap that this run has the right to
 * initialise, confirms that this run still owns the Lease, and sends one init request that is never retried.
 * The caller must already have verified that the keys can be saved.
 * @param saveKeys saves the new keys. It runs before any further Kubernetes API call, because the only copy
 * of the keys is in memory (hazard F15).
 * @throws InitHeld if the store is already initialised or the response was lost; ClaimLost; LeaseHeld
 */
export async function initOnce(
  place: InitPlace,
  saveKeys: (keys: InitKeys) => Promise<void> = () => Promise.resolve(),
): Promise<{ keys: InitKeys; claim: InitClaim }> {
  const { kube, recorder = kube, namespace, lease, pod, bao } = place;
  const before = await sealStatus(bao);
  if (before.initialized) throw initialisedByOther(pod);
  const existingClaim = await readClaim(kube, namespace);
  const claim = await takeClaim(kube, namespace, existingClaim, { holder: lease.holder, pod });
  const keys = await callInit(place).catch(async (error: unknown) => {
    if (await isStillUninitialised(bao, error))
      await updateClaim(recorder, namespace, claim, { state: "not-made" });
    throw error;
  });
  const markInitialised = () => updateClaim(recorder, namespace, claim, { state: "initialised" });
  await saveKeys(keys).catch(async (error: unknown) => {
    // The keys were saved in a fallback Secret, so mark the store as initialised to keep the next run from
    // removing it. If that update fails, still throw the original error, which names the fallback Secret.
    if (error instanceof SavedInFallbackSecret) await markInitialised().catch(() => undefined);
    throw error;
  });
  return { keys, claim: await markInitialised() };
}

/**
 * Returns true if the failed init request certainly created no store, so that any store found later was
 * created by someone else (hazard F57).
 */
async function isStillUninitialised(bao: OpenBao, error: unknown): Promise<boolean> {
  if (error instanceof InitHeld) return error.hazard === "F57";
  return (await settledStatus(bao, 0))?.initialized === false;
}

async function callInit({ bao, pod, doubtSeconds }: InitPlace): Promise<InitKeys> {
  let reply;
  try {
    const body = { secret_shares: 1, secret_threshold: 1 };
    reply = await mutatingOpenBao("PUT /v1/sys/init", () =>
      bao.request("PUT", "/v1/sys/init", { body, timeoutMs: INIT_TIMEOUT_MS }),
    );
  } catch (error) {
    if (!(error instanceof OpenBaoUnreachable)) throw error;
    // The request is not retried, because the server may have received it. Poll the seal status to find out
    // whether it did.
    if (await staysEmpty(bao, doubtSeconds)) throw error;
    throw new InitHeld(
      `${pod} initialised its empty store, but its answer was lost, and the new keys with it`,
      "F15",
    );
  }
  const body = record(reply.body);
  const shares = body["keys_base64"];
  const key: unknown = Array.isArray(shares) ? shares[0] : undefined;
  if (reply.status === 200 && typeof key === "string" && typeof body["root_token"] === "string") {
    return { unsealKey: conceal(key), rootToken: conceal(body["root_token"]) };
  }
  if (reply.status === 200)
    throw new InitHeld(`${pod} initialised its store, but its answer had no keys: they are lost`, "F15");
  const replyError = unexpected(bao, "init", reply);
  if ((await settledStatus(bao, SETTLE_SECONDS))?.initialized !== true) throw replyError;
  if (ALREADY_INITIALISED.test(replyError.message)) throw initialisedByOther(pod);
  // OpenBao creates the store, then opens the audit log, and only then returns the keys. An audit failure
  // therefore leaves a store whose keys nobody has (hazard F36).
  throw new InitHeld(
    `the init call failed after the store was created, so nobody has its keys (${replyError.message}). Check the server's log: the server may be unable to open its audit log`,
    "F15",
  );
}

/**
 * Returns true if the store stays uninitialised for `seconds`. Returns false if it becomes initialised, or if
 * the server does not answer.
 */
async function staysEmpty(bao: OpenBao, seconds: number): Promise<boolean> {
  const end = performance.now() + seconds * 1000;
  for (;;) {
    const status = await settledStatus(bao, SETTLE_SECONDS);
    if (status?.initialized !== false) return false;
    if (performance.now() > end) return true;
    await delay(POLL_MS);
  }
}

function initialisedByOther(pod: string): InitHeld {
  return new InitHeld(
    `${pod} was initialised by another program, such as a setup Job of your own. Only that program knows where the new keys are`,
    "F57",
  );
}
