import { setTimeout as delay } from "node:timers/promises";
import type { KubeClient } from "../cluster/kubeClient.ts";
import { describeExpiry, loginExpiry } from "../cluster/loginExpiry.ts";
import { Refused, type StepContext } from "./step.ts";

/** A login with less time left may not outlast even an ordinary outage. */
const SHORTEST_MS = 120_000;
/** A plugin may compare whole seconds. */
const ROUNDING_MS = 1_000;

/**
 * Runs the credential plugin once more, so that the outage begins with a fresh credential. The old one stays in use if
 * that fails. Some plugins, such as kubelogin, return the same token until it has expired, so this waits for the end of
 * a token that is about to expire. Call it after any slow check, and before the checks that must directly precede
 * the stop.
 * @throws Refused if OpenBao is available, and the login expires soon and was not renewed (F11)
 */
export async function renewLogin(
  { kube: { config }, log }: Pick<StepContext, "log"> & { readonly kube: Pick<KubeClient, "config"> },
  isAvailable: () => Promise<boolean>,
): Promise<void> {
  const user = config.getCurrentUser();
  const old = await loginExpiry(config);
  let failure = await config.pluginAuthenticator?.renew(user);
  // Both tests below use this time, so that a login cannot pass the first and fail the second.
  const shortUntil = Date.now() + SHORTEST_MS;
  const isEnding = (await loginExpiry(config)) <= old && old <= shortUntil;
  if (isEnding && failure === undefined && (user?.exec ?? user?.authProvider) && (await isAvailable())) {
    log(`${describeExpiry(old)}. The server keeps running until that login has expired and is renewed`);
    await delay(Math.max(0, old - Date.now()) + ROUNDING_MS);
    failure = await config.pluginAuthenticator?.renew(user);
  }
  const expiry = await loginExpiry(config);
  const expires = describeExpiry(expiry);
  if (expires === undefined || !(await isAvailable())) return;
  if (failure === undefined && expiry > (expiry > old ? Date.now() : shortUntil)) return log(expires);
  throw new Refused(
    `the server was not stopped, because ${expires}, and ${failure?.message ?? "was not renewed"}`,
    "F11",
    "Log in to Kubernetes again.",
  );
}
