// Runs a kubeconfig's credential plugin, such as `aws eks get-token`, the way kubectl does.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import type { Credential, KubeConfig, User, WrittenCluster } from "./kubernetesLibrary.ts";
import { clean } from "../text/text.ts";
import { readFileSync } from "node:fs";

/**
 * The environment variable that passes information about the caller and the cluster to a kubeconfig
 * credential plugin.
 */
const EXEC_INFO = "KUBERNETES_EXEC_INFO";
/**
 * The name of the extension, in a kubeconfig's cluster entry, that contains settings for the credential
 * plugin.
 */
const PLUGIN_EXTENSION = "client.authentication.k8s.io/exec";

/** How long an expired credential is used after its plugin has failed, before the plugin is run again. */
const RETRY_MS = 60_000;
const PLUGIN_TIMEOUT_MS = 120_000;

interface PluginRun {
  readonly credential: Promise<Credential>;
  /** When the plugin has to run again, in milliseconds since 1970. Undefined while requests wait for it. */
  renewAt?: number;
}

/**
 * A credential plugin returned no credential. The message never quotes the plugin's output, which may contain
 * a secret.
 */
export class PluginError extends Error {
  override readonly name = "PluginError";
}

/**
 * Makes the client get its credentials from `runPlugin`, and lets all requests share one run of the plugin
 * until its credential expires or is rejected, as in kubectl. By itself, the Kubernetes client library passes no cluster information to the
 * plugin, gives it no timeout, and starts it for every concurrent request. The preflight gate sends about forty
 * requests at once, and with that many plugin processes all of the requests failed.
 * @param timeoutMs the timeout for one run of the plugin, in milliseconds. @default 120000, because the user
 * may have to log in
 */
export function shareCredentialPlugin(config: KubeConfig, timeoutMs = PLUGIN_TIMEOUT_MS): void {
  const runs = new Map<string, PluginRun>();
  const start = ({ name, exec }: User): Promise<Credential> => {
    const last = runs.get(name);
    const fresh = runPlugin(name, exec as ExecConfig, config, timeoutMs);
    // The plugin may need the OpenBao that this run has stopped. Requests therefore do not wait for it while the old
    // credential is valid. If the plugin fails, the API server decides whether an expired one is still good.
    const run: PluginRun =
      last !== undefined && (last.renewAt ?? 0) > Date.now()
        ? { ...last }
        : { credential: fresh.catch((error: Error) => last?.credential ?? Promise.reject(error)) };
    runs.set(name, run);
    fresh.then(
      ({ expirationTimestamp: expiry }) =>
        Object.assign(run, { credential: fresh, renewAt: expiry ? Date.parse(expiry) : Infinity }),
      () =>
        last === undefined
          ? runs.delete(name)
          : (run.renewAt = Math.max(last.renewAt ?? 0, Date.now() + RETRY_MS)),
    );
    run.credential.catch(() => undefined);
    return fresh;
  };
  const credentialOf = (user: User): Promise<Credential> => {
    const last = runs.get(user.name);
    if (last === undefined || !((last.renewAt ?? Infinity) > Date.now())) void start(user);
    return runs.get(user.name)!.credential;
  };
  config.pluginAuthenticator = {
    isAuthProvider: (user) => Boolean(user.exec),
    credentialOf,
    renew: async (user) =>
      user?.exec
        ? start(user).then(
            () => undefined,
            (error: Error) => error,
          )
        : undefined,
    async applyAuthentication(user, options) {
      const { token, clientCertificateData, clientKeyData } = await credentialOf(user);
      if (clientCertificateData) options.cert = clientCertificateData;
      if (clientKeyData) options.key = clientKeyData;
      if (token) Object.assign((options.headers ??= {}), { Authorization: `Bearer ${token}` });
    },
    forgetCredentials() {
      // A plugin that is still running is kept, because its credential has not been rejected.
      for (const [user, { renewAt }] of runs) if (renewAt !== undefined) runs.delete(user);
    },
  };
}

/**
 * Returns the credential of the current user's plugin, or undefined if that user has no plugin.
 * @throws PluginError
 */
export async function pluginCredential(config: KubeConfig): Promise<Credential | undefined> {
  const user = config.getCurrentUser();
  return user?.exec ? config.pluginAuthenticator?.credentialOf(user) : undefined;
}

/**
 * Clears the cached credential, so that the next request runs the plugin again. Call this after the API
 * server has rejected the credential.
 */
export function forgetCredential(config: KubeConfig): void {
  config.pluginAuthenticator?.forgetCredentials();
}

/** @throws PluginError if the plugin returns no credential */
async function runPlugin(
  user: string,
  exec: ExecConfig,
  config: KubeConfig,
  timeoutMs: number,
): Promise<Credential> {
  const plugin = `the credential plugin "${exec.command}" of the kubeconfig's user "${user}"`;
  if (exec.interactiveMode === "Always") {
    throw new PluginError(
      `${plugin} needs a terminal to prompt you (interactiveMode: Always), but Pulumi does not provide a terminal. Set its interactiveMode ` +
        "to IfAvailable, and log in by using kubectl once",
    );
  }
  try {
    const { status } = JSON.parse(await readPluginOutput(exec, config, timeoutMs)) as { status?: Credential };
    if (!status) throw new Error("the plugin's output has no status");
    return status;
  } catch (error) {
    const { code, syscall } = error as NodeJS.ErrnoException;
    const missing = code === "ENOENT" && syscall?.startsWith("spawn");
    const install = clean(exec.installHint ?? "install it, or put its full path into the kubeconfig");
    throw new PluginError(
      missing
        ? `${plugin} was not found: ${install}`
        : `${plugin} failed. Any kubectl command with the same context shows why`,
    );
  }
}

/** Starts the plugin, and returns its standard output once it has succeeded. */
async function readPluginOutput(exec: ExecConfig, config: KubeConfig, timeoutMs: number): Promise<string> {
  const ownVariables = Object.fromEntries((exec.env ?? []).map(({ name, value }) => [name, value]));
  // The plugin gets no stdin and has a timeout, because nobody can answer a prompt here. A plugin that
  // prompts would otherwise wait for ever, possibly while OpenBao is stopped (F11).
  const child = spawn(exec.command ?? "", exec.args ?? [], {
    env: { ...process.env, ...ownVariables, [EXEC_INFO]: execInfo(exec, config) },
    stdio: ["ignore", "pipe", "ignore"],
  });
  let output = "";
  child.stdout.setEncoding("utf8").on("data", (chunk: string) => (output += chunk));
  try {
    const [code] = (await once(child, "close", { signal: AbortSignal.timeout(timeoutMs) })) as [
      number | null,
    ];
    if (code !== 0) throw new Error("the plugin failed");
    return output;
  } finally {
    child.kill("SIGKILL");
    // One of the plugin's own child processes may still have the pipe open.
    child.stdout.destroy();
  }
}

/**
 * Waits until the kubeconfig's credentials are available, so that a slow login does not use up the timeout of
 * the requests that follow. It never throws: if the credentials cannot be loaded, the first request reports
 * why.
 */
export async function awaitCredentials(config: KubeConfig, timeoutMs = 60_000): Promise<void> {
  const applied = config.applyToHTTPSOptions({}).catch(() => undefined);
  await Promise.race([applied, delay(timeoutMs, undefined, { ref: false })]);
}

/** The `exec` section of a kubeconfig user, which configures a credential plugin. */
export interface ExecConfig {
  readonly apiVersion?: string;
  readonly command?: string;
  readonly args?: readonly string[] | null;
  readonly env?: readonly { readonly name: string; readonly value: string }[] | null;
  readonly interactiveMode?: "Never" | "IfAvailable" | "Always";
  readonly provideClusterInfo?: boolean;
  readonly installHint?: string;
}

/** Returns the value that kubectl gives KUBERNETES_EXEC_INFO when its standard input is not a terminal. */
function execInfo(exec: ExecConfig, config: KubeConfig): string {
  const written = config.writtenClusters.get(config.getCurrentCluster()?.name ?? "");
  const cluster = exec.provideClusterInfo && written ? { cluster: clusterInfo(written) } : {};
  return JSON.stringify({
    kind: "ExecCredential",
    apiVersion: exec.apiVersion ?? "client.authentication.k8s.io/v1",
    spec: { ...cluster, interactive: false },
  });
}

function clusterInfo(written: WrittenCluster): Record<string, unknown> {
  const keys = ["server", "tls-server-name", "insecure-skip-tls-verify", "proxy-url", "disable-compression"];
  const authority = written["certificate-authority"];
  const data =
    written["certificate-authority-data"] ??
    (typeof authority === "string" && authority !== "" ? readFileSync(authority, "base64") : undefined);
  const plugin = written.extensions?.find(({ name }) => name === PLUGIN_EXTENSION);
  return {
    ...Object.fromEntries(keys.filter((key) => written[key]).map((key) => [key, written[key]])),
    ...(data !== undefined && { "certificate-authority-data": data }),
    config: plugin?.extension ?? null,
  };
}
