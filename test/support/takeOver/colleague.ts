// A colleague who takes a migration over on another machine, without any file of the first operator.
import { readKeys, readToken } from "../../../components/openbao/keys/keySource.ts";
import type { AnyContext } from "../../../components/run/step.ts";
import { keyFileWith } from "../fixtures/keyFiles.ts";
import type { Input } from "../fixtures/stepContext.ts";

export const MISSING_FILE = "/nonexistent/of-the-first-operator";

/** The settings of a colleague who has no valid token. */
export const WITHOUT_TOKEN: Readonly<Record<string, () => { tokenFile?: string }>> = {
  "no token": () => ({}),
  "a missing token file": () => ({ tokenFile: MISSING_FILE }),
  "an expired token": () => ({ tokenFile: keyFileWith("s.expiredExpiredExpired0001") }),
};

/** Returns a context that reads the key and the token from where these settings say, as a real step does. */
export function asColleague(ctx: AnyContext, settings: Input = {}): AnyContext {
  const input = { ...ctx.input, ...settings };
  return { ...ctx, input, keys: () => readKeys(ctx.kube, input), token: () => readToken(ctx.kube, input) };
}
