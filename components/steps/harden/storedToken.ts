import { NoKey, readRootToken } from "../../openbao/keys/keySecret";
import type { StepContext } from "../../run/step";

/** The root token of the key Secret, which may do far more than that of `tokenFile`; undefined where it has none. */
export async function storedToken({ kube, input }: StepContext): Promise<string | undefined> {
  try {
    return await readRootToken(kube, input.namespace, input.keySecret);
  } catch (error) {
    if (error instanceof NoKey) return undefined;
    throw error;
  }
}
