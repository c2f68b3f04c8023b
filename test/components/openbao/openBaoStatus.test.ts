import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type AddressInfo, type Socket } from "node:net";
import { PassThrough } from "node:stream";
import {
  isBusy,
  openBaoAt,
  openBaoOver,
  OpenBaoUnreachable,
  type StreamingOpenBao,
} from "../../../components/openbao/openBaoClient.ts";
import { sealStatusIfUp, settledStatus } from "../../../components/openbao/openBaoStatus.ts";
import { until } from "../../../components/run/until.ts";
import { PodSocket, streamAgent } from "../../../components/cluster/podSocket.ts";
import { fakeServer } from "../../support/fakes/fakeOpenBao.ts";
import { rejection } from "../../support/refuses.ts";

async function failureAt(port: number): Promise<OpenBaoUnreachable> {
  const bao = openBaoAt(`http://127.0.0.1:${port}`);
  try {
    await bao.request("GET", "/v1/sys/seal-status", { timeoutMs: 100 });
  } catch (error) {
    assert.ok(error instanceof OpenBaoUnreachable);
    return error;
  } finally {
    bao.close();
  }
  throw new Error("the call succeeded");
}

describe("a node that gives no answer (hazard I3)", () => {
  it("counts as busy if it accepts the connection and stays silent, but not if nothing listens", async () => {
    const sockets = new Set<Socket>();
    const server = createServer((socket) => sockets.add(socket)).listen(0, "127.0.0.1");
    await once(server, "listening");
    const { port } = server.address() as AddressInfo;
    assert.equal(isBusy(await failureAt(port)), true);
    for (const socket of sockets) socket.destroy();
    server.close();
    await once(server, "close");
    assert.equal(isBusy(await failureAt(port)), false);
  });

  const calls: Record<string, (bao: StreamingOpenBao) => Promise<unknown>> = {
    "a request": (bao) => bao.request("GET", "/v1/sys/seal-status", { timeoutMs: 100 }),
    "a transfer": (bao) => bao.stream("GET", "/v1/sys/storage/raft/snapshot", { token: "t", timeoutMs: 100 }),
  };
  for (const [title, call] of Object.entries(calls))
    it(`counts as busy if its port-forward never opens, once ${title} reaches its time limit`, async () => {
      const agent = streamAgent("openbao-0:8200", () => new Promise(() => undefined));
      const error: unknown = await call(openBaoOver(agent, "openbao-0")).catch((thrown: unknown) => thrown);
      assert.ok(error instanceof OpenBaoUnreachable && isBusy(error), String(error));
    }).timeout(5_000);
});

describe("a node that answers its seal status with an error, as 2.6 does for a moment while it joins", () => {
  const { seal } = fakeServer("raft", "t");
  const failing = (times: number) => ({
    where: "openbao-1",
    close: () => undefined,
    request: () => Promise.resolve(times-- > 0 ? { status: 500, body: {} } : { status: 200, body: seal }),
  });

  it("is polled until it gives a valid status", async () => {
    assert.equal((await settledStatus(failing(1), 5))?.initialized, true);
    const look = async () => ({ value: await sealStatusIfUp(bao) });
    const bao = failing(1);
    assert.equal((await until("its status", 5, look))?.initialized, true);
  });

  it("is reported with that error after the time limit, and is not treated as absent", () =>
    assert.rejects(settledStatus(failing(Infinity), 0), /openbao-1: seal-status answered HTTP 500/));
});

describe("a reply that is cut off in the middle, despite status 200 (F14)", () => {
  const half = '{"initialized":true';
  const replies: Record<string, string> = {
    "with a Content-Length": `content-length: 100\r\n\r\n${half}`,
    "in chunks": `transfer-encoding: chunked\r\n\r\n${half.length.toString(16)}\r\n${half}\r\n`,
  };
  const calls: Record<string, (bao: StreamingOpenBao) => Promise<unknown>> = {
    "a request": (bao) => bao.request("PUT", "/v1/sys/init", { timeoutMs: 5000 }),
    "a transfer": (bao) =>
      bao.stream("GET", "/v1/sys/storage/raft/snapshot", { token: "t", timeoutMs: 5000 }),
  };
  for (const [kind, reply] of Object.entries(replies))
    for (const [title, call] of Object.entries(calls))
      it(`makes ${title} fail as unreachable, if it is sent ${kind}`, async () => {
        const server = createServer((socket) =>
          socket.once("data", () => socket.end(`HTTP/1.1 200 OK\r\n${reply}`)),
        ).listen(0, "127.0.0.1");
        await once(server, "listening");
        const bao = openBaoAt(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
        try {
          const error = await rejection(call(bao));
          assert.ok(error instanceof OpenBaoUnreachable && !isBusy(error), String(error));
        } finally {
          bao.close();
          server.close();
        }
      });
});

describe("a snapshot download that stops in the middle (F14)", () => {
  for (const [how, says] of [
    ["goes silent", /not done within 300 ms/],
    ["loses its port-forward", /lost connection to pod/],
  ] as const)
    it(`fails with OpenBaoUnreachable instead of crashing the process, if the node ${how}`, async () => {
      const stream = new PodSocket();
      const sent: Buffer[] = [];
      stream.attach({
        close() {},
        pause() {},
        resume() {},
        on() {},
        send: (data, done) => {
          sent.push(data);
          done();
          stream.fromPod.write(Buffer.from("HTTP/1.1 200 OK\r\ncontent-length: 100\r\n\r\nhalf"));
          if (how !== "goes silent") setTimeout(() => stream.failures.write("lost connection to pod"), 50);
        },
      });
      const bao = openBaoOver(
        streamAgent("openbao-0:8200", () => Promise.resolve(stream)),
        "openbao-0",
      );
      const taken = new PassThrough().resume();
      const call = { token: "t", timeoutMs: 300, sink: taken };
      const error = await rejection(bao.stream("GET", "/v1/sys/storage/raft/snapshot", call));
      assert.ok(error instanceof OpenBaoUnreachable, String(error));
      assert.match(error.message, says);
      assert.equal(sent.length > 0, true);
    });
});

describe("the error of a connection that is cut", () => {
  const told: Record<string, string> = {
    "/v1/sys/policies/acl/canary": "/v1/sys/policies/...",
    "/v1/sys/mounts/canary/tune": "/v1/sys/mounts/...",
    "/v1/secret/metadata/canary?list=true": "/v1/secret/...",
    "/v1/sys/storage/raft/snapshot": "/v1/sys/storage/raft/snapshot",
    "/v1/sys/seal-status": "/v1/sys/seal-status",
  };
  for (const [path, shown] of Object.entries(told))
    it(`shows the path as ${shown}, without the name of a policy, a mount or a secret`, async () => {
      const agent = streamAgent("openbao-0:8200", () => Promise.reject(new Error("cut")));
      await assert.rejects(openBaoOver(agent, "openbao-0").request("LIST", path), ({ message }: Error) =>
        message.startsWith(`openbao-0: LIST ${shown}: `),
      );
    });
});
