import assert from "node:assert/strict";
import { setImmediate as turn } from "node:timers/promises";
import { once } from "node:events";
import { PassThrough, type Duplex } from "node:stream";
import { OpenBaoUnreachable, openBaoOver } from "../../../components/openbao/openBaoClient";
import { PodSocket, streamAgent } from "../../../components/cluster/podSocket";

describe("a port-forward that fails while nobody listens yet", () => {
  it("keeps its error for the one who opens it, and does not end the process (hazard F11)", async () => {
    const socket = new PodSocket();
    socket.failures.write("error forwarding port 8200: connection refused");
    await turn();
    assert.match(String(socket.errored?.message), /connection refused/);
  });

  it("is closed once it is handed over", async () => {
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

describe("a port-forward that brings more than its reader takes", () => {
  it("is held until the reader comes: a snapshot does not pile up in memory", () => {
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

  it("are not used again, so that the first request after a restart is answered", async () => {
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
  it("names the rights that it needs: a number says nothing to who has to grant them (F59)", async () => {
    const refused = () => Promise.reject(new Error("Unexpected server response: 403"));
    const bao = openBaoOver(streamAgent("openbao-0:8200 in openbao", refused), "openbao-0");
    await assert.rejects(
      bao.request("GET", "/v1/sys/health"),
      /no connection to openbao-0:8200 in openbao \(HTTP 403: .*get and create on pods\/portforward/,
    );
  });
});

describe("a client that is closed", () => {
  it("ends a port-forward that opens only then: nothing keeps the process alive (hazard F11)", async () => {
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

  it("refuses, and not as a node that is away: a wait beside the one that failed ends at once", async () => {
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
