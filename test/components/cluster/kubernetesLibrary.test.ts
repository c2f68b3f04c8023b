import assert from "node:assert/strict";
import { createServer } from "node:https";
import { kubeClient } from "../../../components/cluster/kubeClient.ts";
import { KubeConfig } from "../../../components/cluster/kubernetesLibrary.ts";
import { openPodSocket } from "../../../components/cluster/podSocket.ts";
import { configOf } from "../../support/fakes/apiServer.ts";
import { TestCertificates } from "../../support/fixtures/testCertificates.ts";
import { listen } from "../../support/cleanUp.ts";

describe("the Kubernetes library that the steps load", () => {
  it("reads a kubeconfig", () => {
    const config = new KubeConfig();
    config.loadFromString(
      '{"clusters":[{"name":"c","cluster":{"server":"https://127.0.0.1:6443"}}],"contexts":[{"name":"x","context":{"cluster":"c","user":"u"}}],"users":[],"current-context":"x"}',
    );
    assert.equal(config.getCurrentCluster()?.server, "https://127.0.0.1:6443");
  });
});

describe("an API server whose certificate is from an intermediate CA", () => {
  it("is trusted for requests and port-forwards if the kubeconfig has only that intermediate CA, as with kubectl (F11)", async () => {
    const root = new TestCertificates();
    const issuing = new TestCertificates(root);
    const server = createServer(issuing.signed("api", "IP:127.0.0.1"), (_request, response) =>
      response.end('{"kind":"Version"}'),
    );
    server.on("upgrade", (_request, socket) => socket.end("HTTP/1.1 403 Forbidden\r\n\r\n"));
    await listen(server);
    const config = configOf(server);
    const clusters = config.clusters.map((one) => ({
      ...one,
      server: one.server.replace("http:", "https:"),
      skipTLSVerify: false,
      caData: Buffer.from(issuing.ca).toString("base64"),
    }));
    const kube = kubeClient(Object.assign(config, { clusters }));
    try {
      assert.deepEqual(await kube.get("/version"), { kind: "Version" });
      await assert.rejects(openPodSocket(config, "openbao", "openbao-0", 8200), {
        message: "Unexpected server response: 403",
      });
    } finally {
      kube.close();
    }
  });
});
