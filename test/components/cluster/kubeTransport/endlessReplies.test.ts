import { type Server, createServer } from "node:http";
import { once } from "node:events";
import assert from "node:assert/strict";
import { type AddressInfo, connect } from "node:net";
import { KubeTransport } from "../../../../components/cluster/kubeTransport.ts";
import { streamAgent } from "../../../../components/cluster/podSocket.ts";
import { openBaoOver, OpenBaoUnreachable } from "../../../../components/openbao/openBaoClient.ts";
import { configOf } from "../../../support/fakes/apiServer.ts";
import { rejection } from "../../../support/refuses.ts";

const MIB = 1024 * 1024;

/** Starts a server whose replies never end. `sent` returns the number of bytes that it has sent. */
async function endless(): Promise<{ server: Server; sent: () => number }> {
  let sent = 0;
  const piece = Buffer.alloc(MIB, "x");
  const server = createServer((request, response) => {
    request.resume();
    const more = () => {
      while (!response.destroyed) {
        sent += piece.length;
        if (!response.write(piece)) return;
      }
    };
    response.on("drain", more);
    more();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { server, sent: () => sent };
}

describe("a reply that never ends (F63)", () => {
  let server: Server;
  let sent: () => number;
  beforeEach(async () => ({ server, sent } = await endless()));
  afterEach(() => {
    server.closeAllConnections();
    server.close();
  });

  it("is aborted at a size limit if it comes from the API server, so that it cannot fill the memory", async () => {
    const transport = new KubeTransport(configOf(server));
    await assert.rejects(transport.send({ method: "GET", path: "/api/v1/pods" }), { reason: "TooLarge" });
    assert.ok(sent() < 100 * MIB, `${sent()} bytes`);
  });

  it("is aborted at a size limit if it is a single line of a watch", async () => {
    const transport = new KubeTransport(configOf(server));
    const seen = transport.lines({ method: "GET", path: "/api/v1/pods" }, () => true);
    await assert.rejects(seen, { reason: "TooLarge" });
    assert.ok(sent() < 30 * MIB, `${sent()} bytes`);
  });

  it("is aborted at 64 MiB if it comes from OpenBao", async () => {
    const { port } = server.address() as AddressInfo;
    const agent = streamAgent("openbao-0", () => Promise.resolve(connect(port, "127.0.0.1")));
    const bao = openBaoOver(agent, "openbao-0");
    const error = await rejection(bao.request("GET", "/v1/sys/seal-status"));
    assert.ok(error instanceof OpenBaoUnreachable);
    assert.match(error.message, /reply over 64 MiB/);
    bao.close();
    assert.ok(sent() < 100 * MIB, `${sent()} bytes`);
  });
});
