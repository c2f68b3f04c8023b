// Gives each unused KV v2 mount its first write, which must not be left to a client on Raft (openbao/differences/kvSalt.ts).
import { docsPath } from "../config/commands.ts";
import { listAffectedMounts } from "../openbao/differences/affectedMounts.ts";
import { writeFirstSecret } from "../openbao/differences/kvSalt.ts";
import { Refused, type StepContext } from "../run/step.ts";
import { UNUSED_KV_CHECK } from "../run/stepInput.ts";
import { clean } from "../text/text.ts";

/** @throws Refused if a mount does not take the write, and the user has not waived that (F118) */
export async function makeFirstWrites(ctx: StepContext, pod: string): Promise<void> {
  const [bao, token] = [ctx.bao(pod), await ctx.token()];
  const unused = (await listAffectedMounts(bao, token, { only: ["empty-kv"] })).get("empty-kv") ?? [];
  for (const mount of unused)
    await writeFirstSecret(bao, token, mount).catch((error: unknown) => {
      if (ctx.input.unusedKvWaived === true) return;
      throw new Refused(
        `the unused KV v2 mount ${clean(mount)} did not take a first write, without which it can lose secrets on Raft: ${(error as Error).message}`,
        "F118",
        `Write one secret to that mount and leave it there, or give the token the rules for KV v2 in ${docsPath("openbao-policy.hcl")}. If the mount takes no write at all, waive the check ${UNUSED_KV_CHECK}.`,
      );
    });
}
