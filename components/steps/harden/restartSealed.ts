// Before: the store has the new seal or the new key shares.
// After: each node has been restarted once more, and was unsealed without the old key.
import type { ContextOf, Facts, Step } from "../../run/step.ts";
import { restartStep } from "../restartStep.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "restart-sealed": { file: "restartSealed"; facts: Restart };
  }
}

const restart = restartStep("restart-sealed");
const READS = [...restart.reads, "harden"] as const;
type Context = ContextOf<typeof READS>;

export const restartSealed: Step<"restart-sealed", typeof READS, Facts<"restart-sealed">> = {
  ...restart,
  reads: READS,
  act: (ctx) => restart.act(withNewUnseal(ctx)),
  verify: (ctx, facts) => restart.verify(withNewUnseal(ctx), facts),
};

/**
 * Once step harden-shares has replaced the stored key with key shares, the key holders unseal the servers. The config
 * key `unseal` only describes the time before that step.
 */
function withNewUnseal(ctx: Context): Context {
  return ctx.input.harden?.shares === undefined ? ctx : { ...ctx, input: { ...ctx.input, unseal: "people" } };
}
