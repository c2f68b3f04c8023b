import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { createSecureContext } from "node:tls";
import { scriptText } from "../../../rehearsal/tools/ownPrograms.ts";
import { Caller } from "../../../rehearsal/load/client/caller.ts";
import { withRetries } from "../../../rehearsal/load/client/retries.ts";
import { acknowledgedSequences, parseLoadLog, type LoadLog } from "../../../rehearsal/load/loadLog.ts";
import { CANARY } from "../../../rehearsal/source/content.ts";
import { newCertificate } from "../../../rehearsal/source/sourceTls.ts";
import { tempFolder } from "../../support/tempFolder.ts";

async function withServer<T>(listener: RequestListener, work: (address: string) => Promise<T>): Promise<T> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  try {
    return await work(`127.0.0.1:${(server.address() as AddressInfo).port}`);
  } finally {
    server.close().closeAllConnections();
  }
}

/** Runs the client's script against a server, and ends it once it has printed a line with this text. */
async function runClient(listener: RequestListener, lastText: string, ...flags: string[]): Promise<LoadLog> {
  const folder = tempFolder("client");
  writeFileSync(join(folder, "main.cjs"), scriptText("load/client/main"));
  writeFileSync(join(folder, "token"), "example\n");
  return withServer(listener, async (address) => {
    const all = [
      "--address=ADDRESS",
      "--prefix=secret/data/a",
      "--interval-ms=5",
      "--timeout-ms=20000",
      ...flags,
    ];
    const args = ["main.cjs", "--token-file=token", ...all.map((flag) => flag.replace("ADDRESS", address))];
    const child = spawn(process.execPath, args, { cwd: folder, timeout: 30_000 });
    const printed: string[] = [];
    for await (const line of createInterface({ input: child.stdout })) {
      printed.push(line);
      if (line.includes(lastText) && !child.killed) child.kill("SIGTERM");
    }
    return parseLoadLog(printed);
  });
}

describe("the rehearsal's load client", () => {
  it("keeps its connection open, unless it is told to open one for each call", async () => {
    const connections = async (newConnections: boolean): Promise<number> => {
      const sockets = new Set<unknown>();
      const counting: RequestListener = (request, response) =>
        void (sockets.add(request.socket), response.end());
      await withServer(counting, async (address) => {
        const caller = new Caller(address, { token: "t", timeoutMs: 20_000, newConnections });
        for (let calls = 0; calls < 3; calls++)
          assert.equal((await caller.call("POST", "/", "{}")).code, 200);
      });
      return sockets.size;
    };
    assert.deepEqual([await connections(false), await connections(true)], [1, 3]);
  });

  it("verifies the server's certificate against the host name that it calls, and does not retry if that fails", async () => {
    const files = await newCertificate("openbao", ["DNS:localhost"]);
    const server = createTlsServer({ cert: files["tls.crt"], key: files["tls.key"] }, (_, to) => to.end());
    await once(server.listen(0, "127.0.0.1"), "listening");
    try {
      const { port } = server.address() as AddressInfo;
      const trust = createSecureContext({ ca: files["ca.crt"] });
      const caller = new Caller(`localhost:${port}`, { token: "t", timeoutMs: 20_000, trust });
      assert.equal((await caller.call("GET", "/")).code, 200);
      const redirected = () => caller.call("GET", "/", "", `127.0.0.1:${port}`);
      assert.equal((await withRetries(redirected, () => assert.fail("retried"))).why, "certificate");
    } finally {
      server.close().closeAllConnections();
    }
  });

  it("reconnects until it reaches a standby, also after that standby restarts, and reads its own write there", async function () {
    this.timeout(60_000);
    // Every third connection that asks for the role has a standby. The first standby ends before its first write,
    // and the second one lacks each secret.
    const roles = new Map<unknown, number>();
    const service: RequestListener = ({ socket, url = "", method }, response) => {
      if (url === "/v1/sys/health") {
        if (!roles.has(socket)) roles.set(socket, roles.size + 1);
        const role = roles.get(socket)!;
        response.writeHead(role % 3 === 0 ? 429 : 200, role === 3 ? { connection: "close" } : {}).end();
      } else if (method === "GET" && roles.get(socket) === 6) response.writeHead(404).end();
      else response.end(`{"seq":${url.split("/").at(-1)},}`);
    };
    const { attempts } = await runClient(service, '"lost"');
    const stale = attempts.filter(({ why }) => why === "lost");
    assert.ok(stale.length > 0 && stale.every((read) => read.onStandby && read.expects === read.sequence));
  });

  it("sends its requests through the Go clients in turn, without retries of its own, and tells them to quit at the end", async function () {
    this.timeout(60_000);
    let quits = 0;
    const proxy: RequestListener = ({ url = "" }, response) => {
      if (url === "/proxy/v1/quit") quits++;
      response.writeHead(url.includes("secret") ? 500 : 200).end();
    };
    const { attempts } = await runClient(proxy, '"n":4', "--go-client=a=ADDRESS", "--go-client=b=ADDRESS");
    assert.ok(attempts.length >= 4);
    assert.ok(attempts.every((one) => one.try === 1 && one.client === ["a", "b"][one.sequence % 2]));
    assert.equal(quits, 2);
  });

  it("writes to a single secret with --overwrite, and accepts a read that returns a newer value", async () => {
    const paths = new Set<string>();
    const server: RequestListener = ({ url = "" }, response) => {
      if (url.includes("secret")) paths.add(url);
      response.end(`{"seq":99999,"value":"${CANARY}load-1"}`);
    };
    const { attempts } = await runClient(server, '"o":"R"', "--overwrite");
    assert.deepEqual([...paths], ["/v1/secret/data/a/only"]);
    assert.equal(attempts.find(({ op }) => op === "read")?.ok, true);
  });

  it("distinguishes an error status, a broken connection, a timeout and a refused connection", async () => {
    const call = (address: string, timeoutMs = 20_000) =>
      new Caller(address, { token: "t", timeoutMs }).call("GET", "/");
    assert.deepEqual(await withServer((_, to) => to.writeHead(503).end("sealed"), call), {
      code: 503,
      body: "sealed",
      why: "status",
    });
    assert.equal((await withServer((_, to) => to.destroy(), call)).why, "cut");
    assert.equal(
      (
        await withServer(
          () => undefined,
          (address) => call(address, 50),
        )
      ).why,
      "timeout",
    );
    assert.equal(
      (
        await call(
          await withServer(
            () => undefined,
            async (address) => address,
          ),
        )
      ).why,
      "refused",
    );
  });

  it("retries like OpenBao's Go client: twice within 3 to 4.5 s, not after a 403, and twice more after following one redirect", async () => {
    const tried = async (...codes: number[]) => {
      const asked: string[] = [];
      let pausedMs = 0;
      const attempt = (address = "service") => {
        const code = codes[asked.push(address) - 1]!;
        return Promise.resolve({ code, body: "", ...(code === 307 && { redirect: "leader" }) });
      };
      const { code } = await withRetries(attempt, (ms) => Promise.resolve((pausedMs += ms) > 0));
      return { seen: `${code} after ${asked.join()}`, pausedMs };
    };
    const { seen, pausedMs } = await tried(0, 503, 500, 200);
    assert.equal(seen, "500 after service,service,service");
    assert.ok(pausedMs >= 3000 && pausedMs <= 4500);
    assert.equal((await tried(403, 200)).seen, "403 after service");
    assert.equal(
      (await tried(0, 0, 307, 0, 0, 200)).seen,
      "200 after service,service,service,leader,leader,leader",
    );
    assert.equal((await tried(307, 307, 200)).seen, "307 after service,leader");
    const standby: RequestListener = (_, to) =>
      to.writeHead(307, { location: "http://10.0.0.7:8200/v1/a" }).end();
    const call = (address: string) => new Caller(address, { token: "t", timeoutMs: 20_000 }).call("GET", "/");
    assert.equal((await withServer(standby, call)).redirect, "10.0.0.7:8200");
  });

  it("is one script without the canary marker, and logs each acknowledged write and each read that finds a write lost", async function () {
    this.timeout(60_000);
    assert.ok(!scriptText("load/client/main").includes(CANARY));
    const bodies: string[] = [];
    const forgetful: RequestListener = (request, response) => {
      request.on("data", (chunk: Buffer) => bodies.push(chunk.toString()));
      const isTaken = request.method === "POST" && request.headers["x-vault-token"] === "example";
      request.on("end", () => response.writeHead(isTaken ? 200 : 404).end());
    };
    const log = await runClient(forgetful, '"lost"');
    assert.equal(log.prefix, "secret/data/a");
    assert.ok(bodies.length > 0 && bodies.every((body) => body.includes(CANARY)));
    assert.deepEqual([acknowledgedSequences(log).length, log.counted], [bodies.length, bodies.length]);
    assert.ok(log.attempts.some(({ op, why }) => op === "read" && why === "lost"));
  });
});
