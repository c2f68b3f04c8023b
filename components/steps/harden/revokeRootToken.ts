// Before: the whole stage has run with the token of `tokenFile`, which shows that the root token is no longer
// needed.
// After: the root token is revoked and removed from the key Secret. Its leases are revoked, too. Tokens that
// were created with it stay valid, except for batch tokens.
import {
  GENERATE_ROOT,
  generateRootNeedsToken,
  leasingMounts,
  hasPermission,
  allowRemedy,
  LEASES_REMEDY,
} from "../../openbao/hardenNeeds.ts";
import { findKeySecret, initOutputIn } from "../../openbao/keys/keySecret.ts";
import { removeToken } from "../../openbao/keys/keySecretWriter.ts";
import type { OpenBao } from "../../openbao/openBaoClient.ts";
import { lookUpToken, raftPeers, record, sealStatus, unexpected } from "../../openbao/openBaoStatus.ts";
import type { Observation, Step, StepContext, Facts } from "../../run/step.ts";
import { requireLeader } from "../../server/leader.ts";
import { readStoredRootToken } from "./storedToken.ts";
import { setConfig, docsPath } from "../../config/commands.ts";
import type { Remedy } from "../../config/remedy.ts";
import { reveal, type Credential } from "../../openbao/keys/concealed.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "revoke-root-token": {
      file: "revokeRootToken";
      facts: { voters: number; revoked: boolean; found: string };
    };
  }
}

const READS = ["harden"] as const;

export const revokeRootToken: Step<"revoke-root-token", typeof READS> = {
  id: "revoke-root-token",
  reads: READS,

  async observe(ctx): Promise<Observation<"revoke-root-token">> {
    const { tokenFile, harden } = ctx.input;
    const root = await readStoredRootToken(ctx);
    if (root === undefined) return withoutToken(ctx);
    const bao = ctx.bao(await requireLeader(ctx));
    const programToken = await ctx.token();
    if (tokenFile === undefined || programToken.equals(root))
      return refuse(
        `the program itself uses the root token. Create another token with the policy in ${docsPath("openbao-policy.hcl")}, and name its file in openbao-migration:tokenFile`,
      );
    if ((await readTokenPolicies(bao, programToken))?.includes("root") !== false)
      return refuse(
        `the token in "${tokenFile}" is not known to OpenBao, or is a root token itself. Create one with the policy in ${docsPath("openbao-policy.hcl")}`,
      );
    // An interrupted run may already have revoked the root token. The two checks below are then pointless.
    const isAlive = (await readTokenPolicies(bao, root)) !== undefined;
    if (
      isAlive &&
      generateRootNeedsToken((await sealStatus(bao)).version) &&
      !(await hasPermission(bao, programToken, GENERATE_ROOT))
    )
      return refuse(
        `the token in "${tokenFile}" lacks the permission to generate a new root token, so you could not get one later, not even with all key shares. The root token was not revoked`,
        allowRemedy(GENERATE_ROOT),
      );
    const leases = isAlive && harden?.rootLeases === undefined ? await leasingMounts(bao, root) : [];
    if (leases.length > 0)
      return refuse(
        `there are leases in ${leases.slice(0, 8).join(", ")}. Revoking the root token also revokes the leases that it created: OpenBao would drop their database users and revoke their certificates. The root token was not revoked`,
        LEASES_REMEDY,
        "F103",
      );
    // Reading the Raft peers shows that the program's own token has the permissions that it needs.
    const voters = (await raftPeers(bao, programToken)).length;
    return { state: "todo", observed: { voters } };
  },

  async act(ctx) {
    const root = await readStoredRootToken(ctx);
    if (root === undefined) return;
    const bao = ctx.bao(await requireLeader(ctx));
    // An interrupted run may already have revoked the root token.
    if ((await readTokenPolicies(bao, root)) !== undefined) await revoke(bao, root);
    const { kube, input } = ctx;
    await removeToken(kube, input.namespace, input.keySecret);
    ctx.log(
      `the root token is revoked. Before you revoke the program's token, make sure that you can generate a new root token: ${docsPath("seals.md#the-root-token")}`,
    );
  },

  async verify(ctx): Promise<Facts<"revoke-root-token">> {
    if ((await readStoredRootToken(ctx)) !== undefined)
      throw new Error("somebody has put a token back into the key Secret");
    await raftPeers(ctx.bao(await requireLeader(ctx)), await ctx.token());
    return { revoked: true };
  },
};

function refuse(why: string, remedy: Remedy = [], hazard = "I44"): Observation<"revoke-root-token"> {
  return { state: "refuse", hazard, why, remedy };
}

/**
 * Handles a key Secret that has no token under the configured key. The step is then done, unless another key
 * of the Secret contains a root token.
 */
async function withoutToken({ kube, input }: StepContext): Promise<Observation<"revoke-root-token">> {
  const { name } = input.keySecret;
  const key = initOutputIn(await findKeySecret(kube, input.namespace, name));
  if (key === undefined) return { state: "done", observed: { found: `no token in Secret "${name}"` } };
  return refuse(`key "${key}" of Secret "${name}" contains a root token, but the config names another key`, [
    "Name that key in the config:",
    setConfig({ "keySecret.rootToken": key }),
  ]);
}

/** Returns the policies of a token, or undefined if OpenBao does not know the token. */
async function readTokenPolicies(bao: OpenBao, token: Credential): Promise<readonly unknown[] | undefined> {
  const reply = await lookUpToken(bao, { token });
  if (reply.status === 403) return undefined;
  if (reply.status !== 200) throw unexpected(bao, "the token", reply);
  const policies = record(record(reply.body)["data"])["policies"];
  return Array.isArray(policies) ? policies : [];
}

/**
 * Revokes a token with `revoke-orphan`. `revoke-self` would also revoke every token that was created with it,
 * so clients would lose their tokens.
 */
async function revoke(bao: OpenBao, token: Credential): Promise<void> {
  const call = { token, body: { token: reveal(token) } };
  const reply = await bao.request("POST", "/v1/auth/token/revoke-orphan", call);
  if (reply.status !== 204 && reply.status !== 200)
    throw unexpected(bao, "the revocation of the root token", reply);
}
