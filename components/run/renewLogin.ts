import type { KubeConfig } from "../cluster/kubernetesLibrary";
import { loginMinutes, SOON_MINUTES } from "../cluster/loginExpiry";
import { Refused } from "./step";

/**
 * Runs the credential plugin once more, so that the outage begins with a fresh credential. The old one stays in use if
 * that fails.
 * @throws Refused if the plugin fails while OpenBao is available, and the old credential expires soon (F11)
 */
export async function renewLogin(config: KubeConfig, isAvailable: () => Promise<boolean>): Promise<void> {
  const failure = await config.pluginAuthenticator?.renew(config.getCurrentUser());
  if (failure === undefined) return;
  const minutes = await loginMinutes(config);
  if (minutes !== undefined && minutes < SOON_MINUTES && (await isAvailable()))
    throw new Refused(
      `the server was not stopped, because your Kubernetes login expires within ${minutes + 1} min, and ${failure.message}`,
      "F11",
      "Log in to Kubernetes again.",
    );
}
