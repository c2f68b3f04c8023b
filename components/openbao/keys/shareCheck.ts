// From 2.4 on, whoever verifies a key share needs a token. People who hold key shares need no account in OpenBao, so they get
// a token that can do this one thing, and ends with the wait.
import { randomBytes } from "node:crypto";
import type { OpenBao } from "../openBaoClient";
import { unexpected } from "../openBaoStatus";

/** Name of the policy, and the beginning of the token. */
const NAME = "check-key-share";
/** Where an inventory has the policy. */
export const CHECK_POLICY = `sys/policies/acl/${NAME}`;
const POLICY = `path "sys/rotate/root/verify" { capabilities = ["read", "update"] }`;

/** A token that nobody has yet. Its name tells people which of their secrets it is. */
export function newCheckToken(): string {
  return `${NAME}-${randomBytes(16).toString("hex")}`;
}

/**
 * Makes the token valid, also one that people have from a run before. It opens and reads nothing: it lets people give key
 * shares to the verification.
 * @param rootToken only with root rights a policy can be made
 * @param seconds after which it ends by itself
 */
export async function allowChecks(
  leader: OpenBao,
  rootToken: string,
  id: string,
  seconds: number,
): Promise<void> {
  await call(leader, rootToken, "PUT", `policies/acl/${NAME}`, { policy: POLICY });
  // The lifetime of a token that is there cannot be changed.
  await call(leader, rootToken, "POST", "auth/token/revoke", { token: id });
  await call(leader, rootToken, "POST", "auth/token/create", {
    id,
    policies: [NAME],
    no_default_policy: true,
    no_parent: true,
    renewable: false,
    explicit_max_ttl: `${seconds}s`,
  });
}

/** Ends the token, and takes the rights from those of runs that were killed. */
export async function endChecks(leader: OpenBao, rootToken: string, id: string): Promise<void> {
  await call(leader, rootToken, "POST", "auth/token/revoke", { token: id });
  await call(leader, rootToken, "DELETE", `policies/acl/${NAME}`);
}

async function call(leader: OpenBao, token: string, method: string, path: string, body?: object) {
  const where = path.startsWith("auth/") ? `/v1/${path}` : `/v1/sys/${path}`;
  const reply = await leader.request(method, where, { token, ...(body !== undefined && { body }) });
  if (reply.status !== 200 && reply.status !== 204) throw unexpected(leader, path, reply);
}
