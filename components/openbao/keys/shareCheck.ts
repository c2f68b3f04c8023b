// Manages the temporary token with which key holders verify their new key shares. Since OpenBao 2.4,
// verification requires a token, but key holders may have no OpenBao account. They get a token that permits
// only verification, and that ends when the program stops waiting for them.
import { randomBytes } from "node:crypto";
import type { OpenBao } from "../openBaoClient.ts";
import { unexpected } from "../openBaoStatus.ts";
import { conceal, reveal, type Concealed, type Credential } from "./concealed.ts";

/** The name of the verification policy, which is also the prefix of the token. */
const NAME = "check-key-share";
/**
 * The path under which the verification policy appears in an inventory, this program's listing of OpenBao's
 * content.
 */
export const CHECK_POLICY = `sys/policies/acl/${NAME}`;
const POLICY = `path "sys/rotate/root/verify" { capabilities = ["read", "update"] }`;

/**
 * Generates a random id for a verification token. Its prefix helps key holders distinguish it from their
 * other secrets.
 */
export function newCheckToken(): Concealed {
  return conceal(`${NAME}-${randomBytes(16).toString("hex")}`);
}

/**
 * Creates the verification policy, and a token with the given id. The id may be one that the key holders
 * received in an earlier run. The token only permits submitting key shares for verification: it cannot unseal
 * the server or read secrets.
 * @param rootToken a root token, which is needed to create the policy
 * @param seconds the token's lifetime
 */
export async function allowChecks(
  leader: OpenBao,
  rootToken: Credential,
  id: Credential,
  seconds: number,
): Promise<void> {
  await call(leader, rootToken, "PUT", `policies/acl/${NAME}`, { policy: POLICY });
  // Revoke the token first in case it exists, because the lifetime of an existing token cannot be changed.
  await call(leader, rootToken, "POST", "auth/token/revoke", { token: reveal(id) });
  await call(leader, rootToken, "POST", "auth/token/create", {
    id: reveal(id),
    policies: [NAME],
    no_default_policy: true,
    no_parent: true,
    renewable: false,
    explicit_max_ttl: `${seconds}s`,
  });
}

/**
 * Revokes the verification token and deletes its policy. Deleting the policy also disables any tokens that
 * killed runs left behind.
 */
export async function endChecks(leader: OpenBao, rootToken: Credential, id: Credential): Promise<void> {
  await call(leader, rootToken, "POST", "auth/token/revoke", { token: reveal(id) });
  await call(leader, rootToken, "DELETE", `policies/acl/${NAME}`);
}

async function call(leader: OpenBao, token: Credential, method: string, path: string, body?: object) {
  const where = path.startsWith("auth/") ? `/v1/${path}` : `/v1/sys/${path}`;
  const reply = await leader.request(method, where, { token, ...(body !== undefined && { body }) });
  if (reply.status !== 200 && reply.status !== 204) throw unexpected(leader, path, reply);
}
