import { setTimeout as delay } from "node:timers/promises";
import type { KubeClient } from "../cluster/kubeClient";
import { describeExpiry, loginExpiry } from "../cluster/loginExpiry";
import { Refused, type StepContext } from "./step";

/** A login with less time left may not outlast even an ordinary outage. */
const SHORTEST_MS = 120_000;
/** A plugin may compare whole seconds. */
const ROUNDING_MS = 1_000;

/**
 * Runs the credential plugin once more, so that the outage begins with a fresh credential. The old one stays in use if
 * that fails. Some plugins, such as kubelogin, return the same token until it has expired, so this waits for the end of
 * a token that is about to expire.
 * @throws Refused if OpenBao is available, and the login expires soon and was not renewed (F11)
 */
export async function renewLogin(
  { kube: { config }, log }: Pick<StepContext, "log"> & { readonly kube: Pick<KubeClient, "config"> },
  isAvailable: () => Promise<boolean>,
): Promise<void> {
  const user = config.getCurrentUser();
  const old = await loginExpiry(config);
  let failure = await config.pluginAuthenticator?.renew(user);
  const isRenewed = async (): Promise<boolean> => (await loginExpiry(config)) > Math.max(old, Date.now());
  const expires = describeExpiry(old);
  if (expires === undefined || (await isRenewed()) || !(await isAvailable())) return;
  if (failure === undefined && old - Date.now() > SHORTEST_MS) return log(expires);
  if (failure === undefined && (user?.exec ?? user?.authProvider)) {
    log(`${expires}. The server keeps running until that login has expired and is renewed`);
    await delay(Math.max(0, old - Date.now()) + ROUNDING_MS);
    failure = await config.pluginAuthenticator?.renew(user);
    if (await isRenewed()) return;
  }
  throw new Refused(
    `the server was not stopped, because ${expires}, and ${failure?.message ?? "was not renewed"}`,
    "F11",
    "Log in to Kubernetes again.",
  );
}
