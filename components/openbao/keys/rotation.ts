// Rotates the unseal key through the authenticated endpoints under sys/rotate/root. They exist in OpenBao 2.4
// and later (tested with 2.4.0, 2.5.5 and 2.6.2), while the unauthenticated endpoints are disabled by default
// since 2.5. A pending rotation exists only in the leader's memory. If the leader changes, the rotation is
// lost and the old key remains valid.
import { mutatingOpenBao, type OpenBao, type OpenBaoReply } from "../openBaoClient.ts";
import { record, unexpected, UnexpectedReply } from "../openBaoStatus.ts";
import type { PgpKey } from "./pgpKeys.ts";
import { reveal, type Credential } from "./concealed.ts";

const ROTATION = "/v1/sys/rotate/root";
/**
 * The timeout of a rotation request, during which the server decrypts the root key with the old unseal key
 * and generates a new key.
 */
const TIMEOUT_MS = 60_000;

/**
 * The progress of verifying a new unseal key. The key takes effect only after the key holders have verified
 * it.
 */
export interface Verification {
  /** The number of key shares that the key holders have submitted so far. */
  readonly progress: number;
  readonly needed: number;
  /** The verification nonce, which changes after each failed attempt. */
  readonly nonce: string;
}

/** The key shares of a new unseal key, each encrypted for one key holder. */
export interface EncryptedShares {
  /** The nonce of the rotation that created the shares. */
  readonly rotation: string;
  /** One base64-encoded PGP message for each key holder, in the order of the PGP keys. */
  readonly messages: readonly string[];
}

/** A key rotation that has been started but not completed. */
export interface Rotation {
  readonly nonce: string;
  readonly needed: number;
  /** The fingerprints of the key holders' PGP keys, in the order in which the keys were given. */
  readonly fingerprints: readonly string[];
}

/** Returns the key rotation that is in progress on the leader, or undefined if there is none. */
export async function pendingRotation(leader: OpenBao, token: Credential): Promise<Rotation | undefined> {
  const reply = await leader.request("GET", `${ROTATION}/init`, { token });
  const { started, nonce, t, pgp_fingerprints: keys } = requireData(leader, "the rotation", reply);
  if (started !== true) return undefined;
  return {
    nonce: String(nonce),
    needed: Number(t),
    fingerprints: Array.isArray(keys) ? keys.map(String) : [],
  };
}

/**
 * Returns the progress of verifying a new unseal key, or undefined if no new key is waiting for verification.
 */
export async function verificationOf(leader: OpenBao, token: Credential): Promise<Verification | undefined> {
  if ((await pendingRotation(leader, token)) === undefined) return undefined;
  const reply = await leader.request("GET", `${ROTATION}/verify`, { token });
  // The verification may have completed since the previous request, if the last key share arrived in between.
  if (reply.status === 400) return undefined;
  const { started, nonce, progress, t } = requireData(leader, "the verification", reply);
  return started === true
    ? { progress: Number(progress), needed: Number(t), nonce: String(nonce) }
    : undefined;
}

/**
 * Generates a new unseal key, which takes effect only after the key holders have verified it. Any rotation in
 * progress is cancelled first.
 * @param oldShares the current unseal key, or enough of its key shares
 * @returns the encrypted new shares, or undefined if the old shares are wrong or too few
 */
export async function rotateKey(
  leader: OpenBao,
  token: Credential,
  { keys, needed, oldShares }: { keys: readonly PgpKey[]; needed: number; oldShares: readonly Credential[] },
): Promise<EncryptedShares | undefined> {
  await cancelRotation(leader, token);
  const begun = await send(leader, token, "PUT", "init", {
    secret_shares: keys.length,
    secret_threshold: needed,
    pgp_keys: keys.map(({ base64 }) => base64),
    require_verification: true,
  });
  const rotation = String(requireData(leader, "the rotation", begun)["nonce"]);
  for (const key of oldShares) {
    const reply = await send(leader, token, "PUT", "update", { key: reveal(key), nonce: rotation });
    // Status 400 means that the old key is wrong, because all other input has already been validated.
    if (reply.status === 400) break;
    const { complete, keys_base64: messages } = requireData(leader, "the rotation", reply);
    if (complete === true) return { rotation, messages: requireShares(leader, messages, keys.length) };
  }
  await cancelRotation(leader, token);
  return undefined;
}

/** Cancels any rotation in progress. The old unseal key remains valid. */
async function cancelRotation(leader: OpenBao, token: Credential): Promise<void> {
  const reply = await send(leader, token, "DELETE", "init");
  if (reply.status !== 204 && reply.status !== 200)
    throw unexpected(leader, "cancelling the key rotation", reply);
}

function requireShares(leader: OpenBao, messages: unknown, count: number): string[] {
  if (Array.isArray(messages) && messages.length === count) return messages.map(String);
  throw new UnexpectedReply(
    `${leader.where}: the key rotation did not return one key share for each key holder`,
    200,
  );
}

function send(
  leader: OpenBao,
  token: Credential,
  method: "PUT" | "DELETE",
  what: string,
  body?: object,
): Promise<OpenBaoReply> {
  const path = `${ROTATION}/${what}`;
  const call = { token, timeoutMs: TIMEOUT_MS, ...(body !== undefined && { body }) };
  return mutatingOpenBao(`${method} ${path}`, () => leader.request(method, path, call));
}

function requireData(leader: OpenBao, what: string, reply: OpenBaoReply): Record<string, unknown> {
  if (reply.status !== 200) throw unexpected(leader, what, reply);
  return record(record(reply.body)["data"]);
}
