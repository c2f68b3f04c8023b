// Simulates the distance between an operator's machine and the throw-away cluster's API server.
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { readFileSync, writeFileSync } from "node:fs";
import { API_PORT, API_URL, HOST_ADDRESS } from "./layout.ts";

/**
 * Returns a kubeconfig that adds this round trip time, for as long as this process runs. The file is written beside
 * the original, and is therefore removed with the cluster.
 * @param kubeconfig a kubeconfig of the throw-away cluster
 */
export async function distantKubeconfig(kubeconfig: string, roundTripMs = 0): Promise<string> {
  if (roundTripMs === 0) return kubeconfig;
  const text = readFileSync(kubeconfig, "utf8");
  if (!text.includes(API_URL))
    throw new Error("--round-trip works only on the cluster that the rehearsal builds; leave it out");
  const port = await startSlowLink(HOST_ADDRESS, API_PORT, roundTripMs);
  const file = `${kubeconfig}.distant`;
  writeFileSync(file, text.replace(API_URL, `https://127.0.0.1:${port}`), { mode: 0o600 });
  return file;
}

/**
 * Starts a TCP relay on loopback that delays each direction by half of the round trip time. It does not limit the
 * bandwidth, and it ends with this process.
 * @returns its port
 */
export async function startSlowLink(host: string, port: number, roundTripMs: number): Promise<number> {
  const later = (action: () => void): void => void setTimeout(action, roundTripMs / 2);
  const relay = (from: Socket, to: Socket): void => {
    from.on("data", (chunk) => later(() => to.write(chunk)));
    from.on("end", () => later(() => to.end()));
    from.on("close", () => later(() => to.destroySoon()));
  };
  // An error closes its socket, and that is relayed.
  const quiet = (socket: Socket): Socket => socket.on("error", () => undefined).unref();
  const options = { allowHalfOpen: true, noDelay: true };
  const server = createServer(options, (client) => {
    quiet(client);
    // The handshake of TCP costs one round trip.
    setTimeout(() => {
      if (!client.readable) return void client.destroy();
      const target = quiet(connect({ host, port, ...options }));
      relay(client, target);
      relay(target, client);
    }, roundTripMs);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return (server.unref().address() as AddressInfo).port;
}
