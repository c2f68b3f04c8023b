// Checks the token permissions and the leases that stage harden and Raft snapshots depend on. The preflight
// checks and the steps share this file, so that both test the same conditions and print the same remedies.
import { textsAt } from "../cluster/fields.ts";
import { clean } from "../text/text.ts";
import { listNamespaces } from "./namespaces.ts";
import { encodePath, type OpenBao } from "./openBaoClient.ts";
import { record, unexpected } from "./openBaoStatus.ts";
import { setConfig, docsPath, bao as baoCommand } from "../config/commands.ts";
import type { Remedy, RemedyPart } from "../config/remedy.ts";
import type { Credential } from "./keys/concealed.ts";
import { isAtLeast } from "../text/version.ts";

/**
 * A permission that a token needs: `capabilities` are tested on the API path `path`, and `rule` is the policy
 * path that grants them.
 */
export interface Permission {
  readonly path: string;
  readonly capabilities: readonly string[];
  readonly rule: string;
}

export const ROTATE: Permission = {
  path: "sys/rotate",
  rule: "sys/rotate",
  capabilities: ["update", "sudo"],
};

export const SNAPSHOT: Permission = {
  path: "sys/storage/raft/snapshot",
  rule: "sys/storage/raft/snapshot",
  capabilities: ["read"],
};

export const GENERATE_ROOT: Permission = {
  path: "sys/generate-root-token/attempt",
  rule: "sys/generate-root-token/*",
  capabilities: ["read", "update", "delete"],
};

/**
 * Returns true for OpenBao 2.6 and later, where `bao operator generate-root` requires a token in addition to
 * the key shares.
 */
export function generateRootNeedsToken(version: string): boolean {
  return isAtLeast(version, "2.6");
}

/**
 * Returns true if the token has the permission.
 * @param granted the token's capabilities on the permission's path
 */
export function isGranted({ capabilities }: Permission, granted: readonly string[]): boolean {
  return granted.includes("root") || capabilities.every((one) => granted.includes(one));
}

/** Returns instructions for granting a missing permission to this program's token. */
export function allowRemedy({ rule, capabilities }: Permission): readonly RemedyPart[] {
  const list = capabilities.map((one) => `"${one}"`).join(", ");
  return [
    "Add this rule to the token's policy:",
    { snippet: [`path "${rule}" { capabilities = [${list}] }`] },
    "The policy in the manual contains it. To install that policy:",
    baoCommand("policy", "write", "raft-migration", docsPath("openbao-policy.hcl")),
  ];
}

export async function hasPermission(bao: OpenBao, token: Credential, need: Permission): Promise<boolean> {
  const reply = await bao.request("POST", "/v1/sys/capabilities-self", {
    token,
    body: { paths: [need.path] },
  });
  if (reply.status === 403) return false;
  if (reply.status !== 200) throw unexpected(bao, "the token's capabilities", reply);
  return isGranted(need, textsAt(reply.body, "data", need.path));
}

export const LEASES_REMEDY: Remedy = [
  "OpenBao does not report which token a lease belongs to. Give each client that reads credentials with the root token a token of its own, and let it read new credentials. " +
    "If nothing that is in use came from the root token, allow its leases to be revoked. The leases of other tokens stay:",
  setConfig({ "harden.rootLeases": "revoke" }),
];

/** The maximum number of lease folders that are listed for one mount. */
const MAX_FOLDERS = 50;

/**
 * Returns the secrets engines that have leases, in all namespaces, formatted like `database/ (3)`. This
 * matters because revoking a token also revokes its leases, including the database users and certificates
 * that they represent.
 */
export async function leasingMounts(bao: OpenBao, token: Credential): Promise<string[]> {
  const found: string[] = [];
  for (const { path: namespace } of await listNamespaces(bao, token)) {
    const mounts = await bao.request("GET", "/v1/sys/mounts", { token, namespace });
    if (mounts.status !== 200) throw unexpected(bao, "the list of mounts", mounts);
    for (const mount of Object.keys(record(record(mounts.body)["data"]))) {
      const count = await countLeases(bao, { token, namespace }, mount);
      if (count !== "0") found.push(clean(`${namespace}${mount} (${count})`));
    }
  }
  return found;
}

/**
 * Returns the number of leases of a mount as text, such as "3". If the folder limit is reached, the text is
 * "3 or more" or "many".
 */
async function countLeases(
  bao: OpenBao,
  call: { token: Credential; namespace: string },
  mount: string,
): Promise<string> {
  const folders = [mount];
  let count = 0;
  for (const [listed, folder] of folders.entries()) {
    if (listed === MAX_FOLDERS) return count === 0 ? "many" : `${count} or more`;
    const reply = await bao.request("LIST", `/v1/sys/leases/lookup/${encodePath(folder)}`, call);
    if (reply.status === 404) continue;
    if (reply.status !== 200) throw unexpected(bao, "the list of leases", reply);
    const keys = record(record(reply.body)["data"])["keys"];
    for (const key of Array.isArray(keys) ? keys.map(String) : []) {
      if (key.endsWith("/")) folders.push(folder + key);
      else count++;
    }
  }
  return String(count);
}
