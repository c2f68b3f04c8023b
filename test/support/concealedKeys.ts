import { conceal, reveal } from "../../components/openbao/keys/concealed";
import type { InitKeys } from "../../components/openbao/keys/keySecret";

export function concealedKeys(keys: { readonly unsealKey: string; readonly rootToken: string }): InitKeys {
  return { unsealKey: conceal(keys.unsealKey), rootToken: conceal(keys.rootToken) };
}

/**
 * Reveals each value in a list, and in the lists inside it. Compare the result, never concealed values:
 * `assert.deepEqual` cannot see their content, and takes any two of them for equal.
 */
export function revealed(values: readonly unknown[]): unknown[] {
  return values.map((value) => (Array.isArray(value) ? revealed(value) : reveal(value)));
}
