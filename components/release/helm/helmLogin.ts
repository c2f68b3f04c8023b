// Lets Helm log in through this process, which keeps its last Kubernetes credential. Helm alone would fail during an
// outage if the kubeconfig's credential plugin needs OpenBao. The credential travels through a Unix socket in a private
// folder, so it is in no argument, environment variable or file.
import { once } from "node:events";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { pluginCredential } from "../../cluster/credentialPlugin.ts";
import { kubeConfigFiles } from "../../cluster/kubeConfigFiles.ts";
import type { Credential, KubeConfig } from "../../cluster/kubernetesLibrary.ts";
import { loginExpiry } from "../../cluster/loginExpiry.ts";
import { record } from "../../openbao/openBaoStatus.ts";

const API_VERSION = "client.authentication.k8s.io/v1";
const PRINT_SOCKET = 'require("node:net").connect(process.argv[1]).pipe(process.stdout)';
/** How long a plugin that hangs may prolong the outage, if the kept credential states that it is still valid. */
const PATIENCE_MS = 5_000;

/** Calls `use` with the environment variables for Helm. There are none unless the user logs in with a plugin alone. */
export async function withHelmLogin<T>(
  config: KubeConfig,
  use: (env: NodeJS.ProcessEnv) => Promise<T>,
): Promise<T> {
  const name = config.getCurrentUser()?.name ?? "";
  const { exec, extensions: _unused, ...others } = record(config.writtenUsers.get(name));
  const isImpersonation = (key: string): boolean => /^as(?:-|$)/.test(key);
  if (!exec || Object.entries(others).some(([key, value]) => value && !isImpersonation(key))) return use({});
  let failure: unknown;
  const server = createServer((socket) => {
    socket.on("error", () => undefined);
    failure = undefined;
    credentialForHelm(config).then(
      (status) => socket.end(JSON.stringify({ apiVersion: API_VERSION, kind: "ExecCredential", status })),
      (error: unknown) => ((failure = error), socket.end()),
    );
  });
  using folder = mkdtempDisposableSync(join(tmpdir(), "openbao-raft-"));
  try {
    const [socket, file] = [join(folder.path, "login"), join(folder.path, "kubeconfig")];
    await once(server.listen(socket), "listening");
    const plugin = { command: process.execPath, args: ["--eval", PRINT_SOCKET, socket] };
    const user = { ...others, exec: { apiVersion: API_VERSION, interactiveMode: "Never", ...plugin } };
    writeFileSync(file, JSON.stringify({ apiVersion: "v1", kind: "Config", users: [{ name, user }] }), {
      mode: 0o600,
    });
    // Of several kubeconfig files, the first one that defines a user wins.
    return await use({ KUBECONFIG: [file, ...kubeConfigFiles()].join(delimiter) });
  } catch (error) {
    throw failure ?? error;
  } finally {
    server.close();
  }
}

/**
 * Runs the plugin, as Helm would at its start and whenever its credential has expired. Returns the kept credential if that fails.
 * @throws PluginError if there is none
 */
async function credentialForHelm(config: KubeConfig): Promise<Credential> {
  const renewal = config.pluginAuthenticator?.renew(config.getCurrentUser());
  await Promise.race([renewal, delay(PATIENCE_MS, undefined, { ref: false })]);
  const expiry = await loginExpiry(config);
  if (expiry === Infinity || expiry <= Date.now()) await renewal;
  const { expirationTimestamp, ...secret } = (await pluginCredential(config)) ?? {};
  // With an expiry time in the past, Helm would ask again for every request.
  return Date.parse(expirationTimestamp ?? "") > Date.now() ? { ...secret, expirationTimestamp } : secret;
}
