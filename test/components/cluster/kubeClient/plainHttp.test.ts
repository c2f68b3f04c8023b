import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { kubeClient, loadKubeConfig } from "../../../../components/cluster/kubeClient.ts";
import { openPodSocket } from "../../../../components/cluster/podSocket.ts";
import { keepEnvironment } from "../../../support/keptEnvironment.ts";
import { tempFolder } from "../../../support/tempFolder.ts";
import { listen } from "../../../support/cleanUp.ts";

describe("a kubeconfig with a plain HTTP address", () => {
  let folder: string;
  keepEnvironment("KUBECONFIG", "HTTP_PROXY");
  let server: Server;
  const seen: (string | undefined)[] = [];
  beforeEach(async () => {
    folder = tempFolder("http");
    process.env["KUBECONFIG"] = join(folder, "config");
    seen.length = 0;
    server = createServer(({ headers }, response) => {
      seen.push(headers.authorization);
      response.end('{"kind":"Version"}');
    });
    server.on("upgrade", (_request, socket) => socket.end("HTTP/1.1 403 Forbidden\r\n\r\n"));
    await listen(server);
  });

  const write = (
    address: string,
    users = '[{ name: u, user: { exec: { command: "false" } } }]',
    proxy = "",
  ) =>
    writeFileSync(
      join(folder, "config"),
      `{ clusters: [{ name: c, cluster: { server: "${address}", proxy-url: "${proxy}" } }], users: ${users},
         contexts: [{ name: x, context: { cluster: c, user: u } }], current-context: x }`,
    );

  for (const scheme of ["http://localhost", "http://127.0.0.1", "localhost"])
    it(`works for ${scheme} on this machine, as with kubectl proxy, and no credentials are sent`, async () => {
      write(`${scheme}:${(server.address() as AddressInfo).port}`);
      const config = loadKubeConfig();
      const kube = kubeClient(config);
      assert.deepEqual(await kube.get("/version"), { kind: "Version" });
      kube.close();
      assert.deepEqual(seen, [undefined]);
      await assert.rejects(openPodSocket(config, "openbao", "openbao-0", 8200), {
        message: "Unexpected server response: 403",
      });
    });

  it("works on this machine if it defines no user", async () => {
    write(`http://localhost:${(server.address() as AddressInfo).port}`, "null");
    const kube = kubeClient(loadKubeConfig());
    assert.deepEqual(await kube.get("/version"), { kind: "Version" });
    kube.close();
  });

  it("is refused if a proxy would carry the unencrypted traffic to or from another machine", () => {
    process.env["HTTP_PROXY"] = "http://proxy.example";
    for (const [address, proxy] of [
      ["http://api.example", ""],
      ["http://api.example", "socks5://127.0.0.1:1080"],
      ["http://localhost", "http://proxy.example"],
    ] as const) {
      write(address, undefined, proxy);
      assert.throws(() => loadKubeConfig(), /without insecure-skip-tls-verify/);
    }
    write("http://localhost", undefined, "socks5://127.0.0.1:1080");
    assert.deepEqual(loadKubeConfig().getCurrentUser(), { name: "u" });
  });

  it("is refused for another machine, with a message that names insecure-skip-tls-verify as the way to allow it", () => {
    write("http://api.example:8080");
    assert.throws(
      () => loadKubeConfig(),
      /"c" has an http:\/\/ address without insecure-skip-tls-verify.*setting insecure-skip-tls-verify: true/,
    );
  });
});
