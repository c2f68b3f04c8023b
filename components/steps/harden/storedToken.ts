import { NoKey, readRootToken } from "../../openbao/keys/keySecret.ts";
import type { StepContext } from "../../run/step.ts";
import type { Concealed } from "../../openbao/keys/concealed.ts";

/**
 * Returns the root token in the key Secret, or undefined if there is none. It has far more permissions than
 * the token of `tokenFile`.
 */
export async function readStoredRootToken({ kube, input }: StepContext): Promise<Concealed | undefined> {
  try {
    return await readRootToken(kube, input.namespace, input.keySecret);
  } catch (error) {
    if (error instanceof NoKey) return undefined;
    throw error;
  }
}
