import assert from "node:assert/strict";
import { setImmediate as turn } from "node:timers/promises";
import { once } from "node:events";
import { PassThrough, type Duplex } from "node:stream";
import { OpenBaoUnreachable, openBaoOver } from "../../../components/openbao/openBaoClient.ts";
import { PodSocket, streamAgent } from "../../../components/cluster/podSocket.ts";

describe("a port-forward that fails before its caller listens for errors", () => {
  it("keeps the error for the caller, and does not crash the process (F11)", async () => {
    const socket = new PodSocket();
    socket.failures.write("error forwarding port 8200: connection refused");
    await turn();
    assert.match(String(socket.errored?.message), /connection refused/);
  });

  it("closes its WebSocket as soon as that is attached", async () => {
    const socket = new PodSocket();
    socket.failures.write("error forwarding port 8200: connection refused");
    await turn();
    let closed = 0;
    socket.attach({
      send: () => undefined,
      close: () => closed++,
      pause() {},
      resume() {},
      on: () => undefined,
    });
    assert.equal(closed, 1);
  });
});

describe("a port-forward that receives data faster than it is read", () => {
  it("pauses until the reader catches up, so that a snapshot does not pile up in memory", () => {
    const socket = new PodSocket();
    const calls: string[] = [];
    const call = (name: string) => () => void calls.push(name);
    socket.attach({ send() {}, close() {}, on() {}, pause: call("pause"), resume: call("resume") });
    socket.fromPod.write(Buffer.alloc(1024));
    assert.deepEqual(calls, []);
    socket.fromPod.write(Buffer.alloc(10 * 1024 * 1024));
    assert.deepEqual(calls, ["pause"]);
    while (socket.read() !== null);
    assert.equal(calls.at(-1), "resume");
  });
});

describe("port-forwards whose server has ended", () => {
  function server() {
    const open: (() => void)[] = [];
    const end = () => open.splice(0).forEach((close) => close());
    const agent = streamAgent("openbao-0:8200 in openbao", () => {
      const socket = new PodSocket();
      let isOpen = true;
      socket.attach({
        send(_data, sent) {
          sent(isOpen ? undefined : new Error("WebSocket is not open"));
          if (isOpen)
            setImmediate(() => socket.fromPod.write("HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n"));
        },
        on: (event, listener) => event === "close" && open.push(() => (isOpen = false), listener),
        close() {},
        pause() {},
        resume() {},
      });
      return Promise.resolve(socket);
    });
    return { bao: openBaoOver(agent, "openbao-0"), end };
  }

  it("are not reused, so that the first request after a restart is answered", async () => {
    const { bao, end } = server();
    await Promise.all(Array.from({ length: 64 }, () => bao.request("GET", "/v1/sys/health")));
    await turn();
    end();
    await turn();
    assert.equal((await bao.request("PUT", "/v1/sys/unseal")).status, 200);
    bao.close();
  });

  it("still deliver what arrived before the end", async () => {
    const socket = new PodSocket();
    socket.fromPod.write("the last bytes");
    const on = (event: string, listener: () => void) => event === "close" && listener();
    socket.attach({ send() {}, close() {}, pause() {}, resume() {}, on });
    await turn();
    assert.equal(String(await socket.toArray()), "the last bytes");
  });
});

describe("a port-forward that the API server refuses", () => {
  it("fails with a message that names the required permissions on pods/portforward (F59)", async () => {
    const refused = () => Promise.reject(new Error("Unexpected server response: 403"));
    const bao = openBaoOver(streamAgent("openbao-0:8200 in openbao", refused), "openbao-0");
    await assert.rejects(
      bao.request("GET", "/v1/sys/health"),
      /no connection to openbao-0:8200 in openbao \(HTTP 403: .*get and create on pods\/portforward/,
    );
  });
});

describe("an OpenBao client that is closed", () => {
  it("closes a port-forward that finishes opening afterwards, so that the process can exit (F11)", async () => {
    let open: (stream: Duplex) => void = () => undefined;
    const agent = streamAgent("openbao-0:8200", () => new Promise((resolve) => (open = resolve)));
    const bao = openBaoOver(agent, "openbao-0");
    const asked = bao.request("GET", "/v1/sys/health");
    await turn();
    bao.close();
    const late = new PassThrough();
    open(late);
    await Promise.all([once(late, "close"), assert.rejects(asked, /the client is closed/)]);
  });

  it('rejects a request as "closed", and not as an unreachable server, so that no wait retries it', async () => {
    const bao = openBaoOver(
      streamAgent("openbao-0:8200", () => new Promise(() => undefined)),
      "openbao-0",
    );
    bao.close();
    const failure: unknown = await bao.request("GET", "/v1/sys/health").catch((error: unknown) => error);
    assert.match(String(failure), /openbao-0: the client is closed/);
    assert.ok(!(failure instanceof OpenBaoUnreachable));
  });
});
