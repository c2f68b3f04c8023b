import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { KubeConfig } from "../../../components/cluster/kubernetesLibrary.ts";
import { listen } from "../cleanUp.ts";

/** A server that sends `pieces` one by one, each in a chunk of its own. */
export async function serverOf(pieces: readonly Buffer[]): Promise<Server> {
  const server = createServer((request, response) => {
    const send = (at: number): void => {
      const piece = pieces[at];
      if (piece === undefined) response.end();
      else response.write(piece, () => setTimeout(send, 20, at + 1));
    };
    request.resume();
    send(0);
  });
  await listen(server);
  return server;
}

/** A kubeconfig whose one cluster is `server`. */
export function configOf(server: Server, prefix = ""): KubeConfig {
  const config = new KubeConfig();
  const { port } = server.address() as AddressInfo;
  config.loadFromOptions({
    clusters: [{ name: "c", server: `http://127.0.0.1:${port}${prefix}`, skipTLSVerify: true }],
    users: [{ name: "u" }],
    contexts: [{ name: "x", cluster: "c", user: "u" }],
    currentContext: "x",
  });
  return config;
}
