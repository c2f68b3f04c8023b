// Lets Helm use the Kubernetes credential that this process has. Helm would run the kubeconfig's credential plugin again,
// which fails during an outage if that plugin needs OpenBao. The credential travels through a Unix socket in a private
// folder, so it is in no argument, environment variable or file.
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { pluginCredential } from "../../cluster/credentialPlugin";
import { kubeConfigFiles } from "../../cluster/kubeConfigFiles";
import type { KubeConfig } from "../../cluster/kubernetesLibrary";
import { record } from "../../openbao/openBaoStatus";

const API_VERSION = "client.authentication.k8s.io/v1";
const PRINT_SOCKET = 'require("node:net").connect(process.argv[1]).pipe(process.stdout)';

/**
 * Calls `use` with the environment variables for Helm. There are none unless the user logs in with a plugin alone.
 * @throws PluginError if there is no credential
 */
export async function withHelmLogin<T>(
  config: KubeConfig,
  use: (env: NodeJS.ProcessEnv) => Promise<T>,
): Promise<T> {
  const name = config.getCurrentUser()?.name ?? "";
  const { exec, extensions: _unused, ...others } = record(config.writtenUsers.get(name));
  const isImpersonation = (key: string): boolean => /^as(?:-|$)/.test(key);
  if (!exec || Object.entries(others).some(([key, value]) => value && !isImpersonation(key))) return use({});
  const { expirationTimestamp: _expiry, ...status } = (await pluginCredential(config)) ?? {};
  const server = createServer((socket) =>
    socket
      .on("error", () => undefined)
      .end(JSON.stringify({ apiVersion: API_VERSION, kind: "ExecCredential", status })),
  );
  const folder = mkdtempSync(join(tmpdir(), "openbao-raft-"));
  try {
    const [socket, file] = [join(folder, "login"), join(folder, "kubeconfig")];
    await once(server.listen(socket), "listening");
    const plugin = { command: process.execPath, args: ["--eval", PRINT_SOCKET, socket] };
    const user = { ...others, exec: { apiVersion: API_VERSION, interactiveMode: "Never", ...plugin } };
    writeFileSync(file, JSON.stringify({ apiVersion: "v1", kind: "Config", users: [{ name, user }] }), {
      mode: 0o600,
    });
    // Of several kubeconfig files, the first one that defines a user wins.
    return await use({ KUBECONFIG: [file, ...kubeConfigFiles()].join(delimiter) });
  } finally {
    server.close();
    rmSync(folder, { recursive: true, force: true });
  }
}
