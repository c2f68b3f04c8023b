import assert from "node:assert/strict";
import { createServer } from "node:https";
import type { Socket } from "node:net";
import { kubeClient } from "../../../../components/cluster/kubeClient.ts";
import { KubeConfig } from "../../../../components/cluster/kubernetesLibrary.ts";
import { openPodSocket } from "../../../../components/cluster/podSocket.ts";
import { until } from "../../../../components/run/until.ts";
import { startSlowLink } from "../../../../rehearsal/cluster/slowLink.ts";
import { afterTests, listen } from "../../../support/cleanUp.ts";
import { TestCertificates } from "../../../support/fixtures/testCertificates.ts";

const ROUND_TRIP_MS = 100;

const eventually = (what: string, isTrue: () => boolean) =>
  until(what, 20, () => Promise.resolve(isTrue() ? { value: true } : { seen: "not yet" }), 10);

/**
 * Starts a distant API server, sends it one read, and waits until the spare connections are open.
 * @param slow with "handshakes", whatever the server writes later reaches the client's socket at once
 */
async function distantServer(slow: "link" | "handshakes" = "link") {
  const certificates = new TestCertificates();
  const [opened, used]: [Socket[], Socket[]] = [[], []];
  const options = {
    ...certificates.signed("api", "DNS:api.test"),
    SNICallback: (_name: string, done: (error: null) => void) =>
      void setTimeout(done, slow === "link" ? 0 : ROUND_TRIP_MS, null),
  };
  const server = createServer(options, (request, response) => {
    used.push(request.socket);
    if (request.url?.startsWith("/unanswered")) request.socket.destroy();
    else response.end("{}");
  }).on("secureConnection", (socket) => opened.push(socket));
  const own = await listen(server);
  const port = slow === "link" ? await startSlowLink("127.0.0.1", own, ROUND_TRIP_MS) : own;
  const clientOf = (ca: string) => {
    const config = new KubeConfig();
    const cluster = {
      name: "c",
      server: `https://127.0.0.1:${port}`,
      tlsServerName: "api.test",
      skipTLSVerify: false,
    };
    config.loadFromClusterAndUser({ ...cluster, caData: btoa(ca) }, { name: "u" });
    const client = kubeClient(config);
    afterTests(() => client.close());
    return client;
  };
  const kube = clientOf(certificates.ca);
  await kube.get("/first");
  await eventually("eight spares", () => opened.length === 9);
  return { kube, clientOf, used, spares: opened.filter((one) => !used.includes(one)) };
}

describe("the spare connections to an API server with high latency", () => {
  it("are open before a write or a port-forward needs them, and each is used only once", async () => {
    const { kube, used, spares } = await distantServer();
    // During this read, the spares receive their session tickets. A spare with an unread ticket would be replaced.
    await kube.get("/second");
    await kube.create("/one", {});
    await kube.remove("/two");
    await assert.rejects(openPodSocket(kube.config, "openbao", "openbao-0", 8200));
    assert.equal(spares.filter((one) => used.includes(one)).length, 3);
    assert.ok(kube.roundTripMs! > 0.9 * ROUND_TRIP_MS);
  });

  for (const notice of ["", "HTTP/1.1 408 Request Timeout\r\n\r\n"])
    it(`are not used after the server has closed them ${notice ? "with" : "without"} an HTTP 408 response`, async () => {
      const { kube, spares } = await distantServer();
      for (const spare of spares) spare.end(notice);
      await kube.get("/later");
      assert.deepEqual(await kube.create("/one", {}), {});
    });

  // A TLS handshake and its session tickets also leave unread bytes, but their moment cannot be chosen.
  it("are replaced for a write if they have bytes that this process has not read yet", async () => {
    const { kube, used, spares } = await distantServer("handshakes");
    for (const spare of spares) spare.write("unread");
    assert.deepEqual(await kube.create("/one", {}), {});
    assert.equal(used.length, 2);
  });

  it("are replaced for a port-forward if they have bytes that this process has not read yet", async () => {
    const { kube, spares } = await distantServer("handshakes");
    for (const spare of spares) spare.write("unread");
    await assert.rejects(openPodSocket(kube.config, "openbao", "openbao-0", 8200), {
      message: /response: 200/,
    });
  });

  it("do not cause a second attempt of a write that the server has received", async () => {
    const { kube, used, spares } = await distantServer();
    // During this read, the spares receive their session tickets, so that the write can use one of them.
    await kube.get("/second");
    await assert.rejects(kube.create("/unanswered", {}), { status: 0 });
    assert.deepEqual(
      used.slice(2).map((one) => spares.includes(one)),
      [true],
    );
  });

  it("are not given to a client that trusts another CA", async () => {
    const { clientOf, used } = await distantServer();
    await assert.rejects(clientOf(new TestCertificates().ca).create("/one", {}), /certificate/);
    assert.equal(used.length, 1);
  });

  it("are closed if no request uses them", async () => {
    const { spares } = await distantServer();
    await eventually("the spares to close", () => spares.every((one) => one.destroyed));
  });
});
