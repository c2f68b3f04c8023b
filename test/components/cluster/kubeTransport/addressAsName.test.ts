import assert from "node:assert/strict";
import * as http from "node:http";
import * as https from "node:https";
import { connect } from "node:net";
import { pipeline } from "node:stream";
import { KubeConfig } from "../../../../components/cluster/kubernetesLibrary.ts";
import { KubeTransport } from "../../../../components/cluster/kubeTransport.ts";
import { openPodSocket } from "../../../../components/cluster/podSocket.ts";
import { listen } from "../../../support/cleanUp.ts";
import { TestCertificates } from "../../../support/fixtures/testCertificates.ts";

describe("an IP address that a certificate must contain", () => {
  const certificates = new TestCertificates();

  function configFor(port: number, tlsServerName: string, proxyUrl?: string): KubeConfig {
    const cluster = { name: "c", server: `https://127.0.0.1:${port}`, caData: btoa(certificates.ca) };
    const config = new KubeConfig();
    config.loadFromClusterAndUser(
      { ...cluster, ...(proxyUrl && { proxyUrl }), tlsServerName, skipTLSVerify: false },
      { name: "u" },
    );
    return config;
  }

  /** Returns an API server whose certificate is only for 10.96.0.1. */
  const apiServer = () =>
    https.createServer(certificates.signed("api", "IP:10.96.0.1"), (_request, response) =>
      response.end("{}"),
    );

  /** Starts that server, and returns a config that reaches it on the loopback. */
  async function configWith(tlsServerName: string, proxy?: http.Server): Promise<KubeConfig> {
    const port = await listen(apiServer());
    proxy?.on("connect", (_request, socket) => {
      socket.write("HTTP/1.1 200 OK\r\n\r\n");
      pipeline(socket, connect(port, "127.0.0.1"), socket, () => undefined);
    });
    const scheme = proxy instanceof https.Server ? "https" : "http";
    return configFor(port, tlsServerName, proxy && `${scheme}://127.0.0.1:${await listen(proxy)}`);
  }

  const write = (config: KubeConfig) => new KubeTransport(config).send({ method: "POST", path: "/one" });
  const httpsProxy = (address: string) => https.createServer(certificates.signed("proxy", `IP:${address}`));

  for (const [route, proxy] of [
    ["directly", () => undefined],
    ["through an HTTP proxy", () => http.createServer()],
    ["through an HTTPS proxy that also has only an IP address", () => httpsProxy("127.0.0.1")],
  ] as const) {
    it(`can be the kubeconfig's tls-server-name, for requests and port-forwards that go ${route}`, async () => {
      const config = await configWith("10.96.0.1", proxy());
      assert.equal(await write(config), "{}");
      await assert.rejects(openPodSocket(config, "openbao", "openbao-0", 8200), { message: /response: 200/ });
    });

    it(`is missed in the API server's certificate by requests and port-forwards that go ${route}`, async () => {
      const config = await configWith("10.96.0.2", proxy());
      const message = /IP: 10.96.0.2 is not in the cert's list/;
      await assert.rejects(write(config), { message });
      await assert.rejects(openPodSocket(config, "openbao", "openbao-0", 8200), { message });
    });
  }

  it("does not keep reads from sharing one connection", async () => {
    const used = new Set();
    const server = apiServer().on("request", ({ socket }) => used.add(socket));
    const transport = new KubeTransport(configFor(await listen(server), "10.96.0.1"));
    for (let read = 0; read < 5; read++) await transport.send({ method: "GET", path: "/one" });
    transport.close();
    assert.equal(used.size, 1);
  });

  it("is checked anew for a second kubeconfig that names the same server and another address", async () => {
    const port = await listen(apiServer());
    assert.equal(await write(configFor(port, "10.96.0.1")), "{}");
    await assert.rejects(write(configFor(port, "10.96.0.2")), /IP: 10.96.0.2 is not in the cert's list/);
  });

  it("is missed in the certificate of an HTTPS proxy", async () => {
    const config = await configWith("10.96.0.1", httpsProxy("192.0.2.1"));
    await assert.rejects(write(config), /IP: 127.0.0.1 is not in the cert's list/);
  });
});
