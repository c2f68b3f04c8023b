import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { scriptText } from "../../../rehearsal/tools/ownPrograms";
import { Caller } from "../../../rehearsal/load/client/caller";
import { withRetries } from "../../../rehearsal/load/client/retries";
import { acknowledgedSequences, parseLoadLog } from "../../../rehearsal/load/loadLog";
import { CANARY } from "../../../rehearsal/source/content";
import { tempFolder } from "../../support/tempFolder";

async function withServer<T>(listener: RequestListener, work: (address: string) => Promise<T>): Promise<T> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  try {
    return await work(`127.0.0.1:${(server.address() as AddressInfo).port}`);
  } finally {
    server.close().closeAllConnections();
  }
}

describe("the writing client", () => {
  it("tells an answer from a refusal, a cut and a silence", async () => {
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

  it("retries as the Go client does: twice, after 3 to 4.5 s in all, and anew after one redirect", async () => {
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

  it("is one file without the mark of a secret, whose log has each write that it counts, and each lost one", async function () {
    this.timeout(60_000);
    const folder = tempFolder("client");
    const script = scriptText("load/client/main");
    assert.ok(!script.includes(CANARY));
    writeFileSync(join(folder, "main.cjs"), script);
    writeFileSync(join(folder, "token"), "example\n");
    const bodies: string[] = [];
    const forgetful: RequestListener = (request, response) => {
      request.on("data", (chunk: Buffer) => bodies.push(chunk.toString()));
      const isTaken = request.method === "POST" && request.headers["x-vault-token"] === "example";
      request.on("end", () => response.writeHead(isTaken ? 200 : 404).end());
    };
    const lines = await withServer(forgetful, async (address) => {
      const flags = [
        `--address=${address}`,
        "--prefix=secret/data/a",
        "--interval-ms=5",
        "--timeout-ms=20000",
      ];
      const child = spawn(process.execPath, ["main.cjs", ...flags, "--token-file=token"], { cwd: folder });
      const printed: string[] = [];
      for await (const line of createInterface({ input: child.stdout })) {
        printed.push(line);
        if (line.includes('"lost"') && !child.killed) child.kill("SIGTERM");
      }
      return printed;
    });
    const log = parseLoadLog(lines);
    assert.equal(log.prefix, "secret/data/a");
    assert.ok(bodies.length > 0 && bodies.every((body) => body.includes(CANARY)));
    assert.deepEqual([acknowledgedSequences(log).length, log.counted], [bodies.length, bodies.length]);
    assert.ok(log.attempts.some(({ op, why }) => op === "read" && why === "lost"));
  });
});
