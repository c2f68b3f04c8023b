import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import { createServer as tlsServer } from "node:https";
import { connect, type AddressInfo } from "node:net";
import { join } from "node:path";
import type { TLSSocket } from "node:tls";
import { kubeClient } from "../../../../components/cluster/kubeClient.ts";
import { KubeTransport } from "../../../../components/cluster/kubeTransport.ts";
import { KubeConfig } from "../../../../components/cluster/kubernetesLibrary.ts";
import { openPodSocket } from "../../../../components/cluster/podSocket.ts";
import { configOf, serverOf } from "../../../support/fakes/apiServer.ts";
import { TestCertificates } from "../../../support/fixtures/testCertificates.ts";
import { listen } from "../../../support/cleanUp.ts";
import { tempFolder } from "../../../support/tempFolder.ts";

describe("the Kubernetes client with a proxy-url in the kubeconfig (F11)", () => {
  const through = (server: Server, proxyUrl: string): KubeConfig => {
    const config = configOf(server);
    return Object.assign(config, { clusters: config.clusters.map((one) => ({ ...one, proxyUrl })) });
  };
  const portOf = (server: Server) => (server.address() as AddressInfo).port;

  /** Starts a CONNECT proxy that records each requested address in `asked`. */
  async function proxyServer(asked: string[]): Promise<Server> {
    const proxy = createServer();
    proxy.on("connect", (request, socket) => {
      asked.push(request.url ?? "");
      const [host = "", port] = (request.url ?? "").split(":");
      const far = connect(Number(port), host, () => socket.write("HTTP/1.1 200 OK\r\n\r\n"));
      far.pipe(socket).pipe(far);
      for (const end of [far, socket]) end.on("error", () => undefined);
    });
    await listen(proxy);
    return proxy;
  }

  it("sends its requests through the proxy, as kubectl does", async () => {
    const asked: string[] = [];
    const proxy = await proxyServer(asked);
    const server = await serverOf([Buffer.from('{"kind":"List","items":[]}')]);
    const client = kubeClient(through(server, `http://127.0.0.1:${portOf(proxy)}`));
    assert.deepEqual(await client.list("/api/v1/pods"), []);
    assert.deepEqual(asked, [`127.0.0.1:${portOf(server)}`]);
    client.close();
  });

  it("uses TLS through the proxy, and trusts only the kubeconfig's CA, even if that is an intermediate CA", async () => {
    const root = new TestCertificates();
    const certificates = new TestCertificates(root);
    const asked: string[] = [];
    const proxy = await proxyServer(asked);
    const pair = certificates.signed("api", "IP:127.0.0.1");
    const server = tlsServer({ ...pair }, (_request, response) => response.end("{}"));
    await listen(server);
    const answer = (ca: string) => {
      const config = through(server, `http://127.0.0.1:${portOf(proxy)}`);
      const caData = Buffer.from(ca).toString("base64");
      const clusters = config.clusters.map(({ skipTLSVerify: _skip, ...one }) => ({
        ...one,
        server: `https://127.0.0.1:${portOf(server)}`,
        caData,
        skipTLSVerify: false,
      }));
      return new KubeTransport(Object.assign(config, { clusters })).send({
        method: "GET",
        path: "/version",
      });
    };
    assert.equal(await answer(certificates.ca), "{}");
    await assert.rejects(answer(certificates.signed("other", "IP:127.0.0.1").cert), { status: 0 });
    assert.equal(asked.length, 2);
  });

  it("presents a client certificate that was renewed on disk since the last request", async () => {
    const certificates = new TestCertificates();
    const proxy = await proxyServer([]);
    const options = { ...certificates.signed("api", "IP:127.0.0.1"), ca: certificates.ca, requestCert: true };
    const server = tlsServer(options, ({ socket }, response) =>
      response.end((socket as TLSSocket).getPeerCertificate().subject.CN),
    );
    await listen(server);
    const folder = tempFolder("certificate");
    const user = { name: "me", certFile: join(folder, "tls.crt"), keyFile: join(folder, "tls.key") };
    const cluster = {
      name: "far",
      server: `https://127.0.0.1:${portOf(server)}`,
      proxyUrl: `http://127.0.0.1:${portOf(proxy)}`,
      caData: Buffer.from(certificates.ca).toString("base64"),
      skipTLSVerify: false,
    };
    const config = new KubeConfig();
    config.loadFromClusterAndUser(cluster, user);
    const transport = new KubeTransport(config);
    for (const name of ["first", "renewed"]) {
      const { cert, key } = certificates.signed(name, "DNS:client.example.test");
      writeFileSync(user.certFile, cert);
      writeFileSync(user.keyFile, key);
      assert.equal(await transport.send({ method: "GET", path: "/version" }), name);
    }
  });

  it("tries a write and a port-forward again if their first connections are reset before anything is sent", async () => {
    const proxy = await proxyServer([]);
    let resets = 0;
    proxy.prependListener("connection", (socket) => void (resets-- > 0 && socket.resetAndDestroy()));
    const config = through(await serverOf([Buffer.from("{}")]), `http://127.0.0.1:${portOf(proxy)}`);
    resets = 5;
    assert.equal(await new KubeTransport(config).send({ method: "POST", path: "/one", body: {} }), "{}");
    resets = 5;
    await assert.rejects(openPodSocket(config, "openbao", "openbao-0", 8200), { message: /response: 200/ });
    resets = Infinity;
    await assert.rejects(new KubeTransport(config).send({ method: "POST", path: "/two" }), { status: 0 });
  });

  it("fails a request at its timeout if the proxy hangs, and at once if the client is closed", async () => {
    const proxy = createServer();
    proxy.on("connect", () => undefined);
    await listen(proxy);
    const server = await serverOf([Buffer.from("{}")]);
    const transport = new KubeTransport(through(server, `http://127.0.0.1:${portOf(proxy)}`));
    const sent = (timeoutMs: number) => transport.send({ method: "GET", path: "/version", timeoutMs });
    await assert.rejects(sent(300), { status: 0 });
    const hanging = sent(30_000);
    await once(proxy, "connect");
    transport.close();
    await assert.rejects(hanging, /the client is closed/);
  });

  it("fails, instead of connecting directly, if the proxy is down", async () => {
    const proxy = await proxyServer([]);
    const url = `http://127.0.0.1:${portOf(proxy)}`;
    proxy.close();
    await once(proxy, "close");
    const server = await serverOf([Buffer.from("{}")]);
    const sent = new KubeTransport(through(server, url)).send({ method: "GET", path: "/version" });
    await assert.rejects(sent, { name: "KubeError", status: 0 });
  });

  it("refuses an unsupported proxy scheme, and names the scheme without showing the proxy's password", async () => {
    const server = await serverOf([]);
    assert.throws(
      () => kubeClient(through(server, "ftp://user:hidden@proxy")),
      (error: Error) =>
        /cluster "c" has a "proxy-url" of scheme "ftp"/.test(error.message) && !/hidden/.test(error.message),
    );
  });
});
