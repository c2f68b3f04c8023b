// Before: a new key unseals the servers, but the data is still encrypted with the old encryption key. The old
// file storage and every older backup contain that encryption key, and the old unseal key decrypts it there.
// After: OpenBao encrypts all new writes with a new encryption key.
import { numberAt } from "../../cluster/fields.ts";
import { hasPermission, ROTATE, allowRemedy } from "../../openbao/hardenNeeds.ts";
import { mutatingOpenBao, type OpenBao } from "../../openbao/openBaoClient.ts";
import { unexpected } from "../../openbao/openBaoStatus.ts";
import { Refused, type Step, type StepContext, type Facts, type Observation } from "../../run/step.ts";
import { requireLeader } from "../../server/leader.ts";
import { readStoredRootToken } from "./storedToken.ts";
import { bao as baoCommand } from "../../config/commands.ts";
import type { Concealed } from "../../openbao/keys/concealed.ts";
import { resultOf, readState } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "rotate-key": { file: "rotateKey"; facts: { term: number } };
  }
}

const ID = "rotate-key";

export const rotateKey: Step<"rotate-key"> = {
  id: ID,
  reads: [],

  async observe(ctx): Promise<Observation<"rotate-key">> {
    // Until that restart has succeeded, the old unseal key might also decrypt the new encryption key.
    if ((await resultOf(ctx, "restart-sealed")) === undefined) {
      const why = "no restart has proved yet that the servers can be unsealed without the old key";
      return { state: "refuse", hazard: "F72", why };
    }
    const term = await readKeyTerm(ctx);
    return { state: term > ((await oldTerm(ctx)) ?? term) ? "done" : "todo", observed: { term } };
  },

  async act(ctx) {
    const bao = ctx.bao(await requireLeader(ctx));
    const token = await findTokenForRotation(ctx, bao);
    const reply = await mutatingOpenBao("POST /v1/sys/rotate", () =>
      bao.request("POST", "/v1/sys/rotate", { token }),
    );
    if (reply.status !== 204 && reply.status !== 200) throw unexpected(bao, "the new encryption key", reply);
  },

  async verify(ctx): Promise<Facts<"rotate-key">> {
    const term = await readKeyTerm(ctx);
    if (term > ((await oldTerm(ctx)) ?? term)) return { term };
    throw new Error(`OpenBao still encrypts with its key number ${term} after sys/rotate`);
  },
};

/** Returns the term (the sequence number) of the encryption key with which OpenBao currently writes. */
async function readKeyTerm(ctx: StepContext): Promise<number> {
  const bao = ctx.bao(await requireLeader(ctx));
  const reply = await bao.request("GET", "/v1/sys/key-status", { token: await ctx.token() });
  const term = numberAt(reply.body, "data", "term");
  if (reply.status !== 200 || term === undefined) throw unexpected(bao, "the encryption key's status", reply);
  return term;
}

/**
 * Returns the encryption key's term as the first run of this step found it. A later run cannot use the
 * current term, because an interrupted run may already have rotated the key.
 */
async function oldTerm(ctx: StepContext): Promise<number | undefined> {
  const first = (await readState(ctx)).step(ID).starts[0];
  return first?.observed.term;
}

/**
 * Returns a token that may rotate the encryption key: the program's token, or else the root token in the key
 * Secret.
 * @throws Refused if neither has the permission
 */
async function findTokenForRotation(ctx: StepContext, bao: OpenBao): Promise<Concealed> {
  for (const token of [await ctx.token(), await readStoredRootToken(ctx)]) {
    if (token !== undefined && (await hasPermission(bao, token, ROTATE))) return token;
  }
  throw new Refused("the token lacks the permission to rotate the encryption key", "F27", [
    "Rotate the key yourself, with a token that has this permission:",
    baoCommand("operator", "rotate"),
    "Or give the program's token that permission.",
    ...allowRemedy(ROTATE),
  ]);
}
