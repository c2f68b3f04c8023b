import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { scriptOf } from "../../../rehearsal/cluster/placeProgram";
import { Caller } from "../../../rehearsal/load/client/caller";
import { acknowledged, parseLoadLog } from "../../../rehearsal/load/loadLog";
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

  it("is one file without the mark of a secret, whose log has each write that it counts, and each lost one", async function () {
    this.timeout(60_000);
    const folder = tempFolder("client");
    const script = scriptOf(join(__dirname, "../../../rehearsal/load/client/main.ts"));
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
    assert.deepEqual([acknowledged(log).length, log.counted], [bodies.length, bodies.length]);
    assert.ok(log.attempts.some(({ op, why }) => op === "read" && why === "lost"));
  });
});
